package runindex

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"volant/controller/server/model"
)

func TestReadersOfAStaleFleetHearOfOneMoreChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &History{}
		h.fleet.until = time.Now().Add(time.Second)
		h.fleet.byGroup, _ = simplelru.NewLRU[fleetKey, *Fleet](1, nil)
		h.fleet.byGroup.Add(fleetKey{model.PermissionsFrom(t.Context()).Key(), ""}, &Fleet{})
		h.Changes.Add()
		for range 1000 {
			if _, err := h.cachedFleet(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute) // the cached result expires
		if n, _ := h.Changes.Value(); n != 2 {
			t.Errorf("expected 2 changes, got %d", n)
		}
	})
}

func TestExpireFleetDropsOnlyAStaleResult(t *testing.T) {
	h := &History{}
	h.fleet.until = time.Now().Add(time.Hour)
	h.fleet.byGroup, _ = simplelru.NewLRU[fleetKey, *Fleet](1, nil)
	h.ExpireFleet()
	if h.fleet.byGroup == nil {
		t.Fatal("expected a current result to stay")
	}

	h.Changes.count()
	h.ExpireFleet()
	if h.fleet.byGroup != nil {
		t.Error("expected no cached result after a change")
	}
}

func TestStalledComputationDoesNotFreezeTheFleet(t *testing.T) {
	if got := staleFor(time.Minute); got != maxStale {
		t.Errorf("expected a stale result to last %v, got %v", maxStale, got)
	}
}
