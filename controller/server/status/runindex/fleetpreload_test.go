package runindex

import (
	"path/filepath"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/internal/testkit/storetest"
)

func TestSlowFleetIsPreloadedAfterChanges(t *testing.T) {
	dir := t.TempDir()
	db, err := storetest.Open(t, filepath.Join(dir, "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	h := New(db, record.Dir(dir))
	h.fleet.slow.add(fleetKey{}, nil)

	now := time.Now()
	expect := func(when string, want bool) {
		t.Helper()
		h.fleet.loaded = nil
		if err := h.PreloadFleets(t.Context(), now); err != nil {
			t.Fatal(err)
		}
		if loaded := h.fleet.loaded != nil; loaded != want {
			t.Errorf("%s: expected a load: %t, got %t", when, want, loaded)
		}
	}
	h.Changes.Add()
	expect("after a change", true)
	h.Changes.Add()
	expect("during the rest", false)
	now = now.Add(time.Hour)
	expect("after the rest", true)
	now = now.Add(time.Hour)
	expect("without a change", false)
}
