package undo

import (
	"testing"

	"volant/controller/report/record"
)

func TestSharesInventory(t *testing.T) {
	runWith := func(dir, source string) *record.Summary {
		return &record.Summary{Run: &record.Run{Dir: dir}, Hosts: &record.Hosts{Inventory: []string{source}}}
	}
	for source, want := range map[string]bool{"/shop/hosts": true, "../shop/hosts": true, "hosts": false, "/shop/staging": false} {
		if got := sharesInventory(runWith("/shop", "hosts"), runWith("/blog", source)); got != want {
			t.Errorf("%s: got %v", source, got)
		}
	}
}
