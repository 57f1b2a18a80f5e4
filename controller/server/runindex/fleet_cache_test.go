package runindex

import (
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/server/model"
)

func TestReadersOfAStaleFleetHearOfOneMoreChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &History{}
		h.fleet.until, h.fleet.byGroup = time.Now().Add(time.Second), map[fleetKey]*Fleet{{model.PermissionsFrom(t.Context()).Key(), ""}: {}}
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
