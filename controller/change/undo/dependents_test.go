package undo

import (
	"fmt"
	"testing"

	"volant/controller/inventory"
	"volant/controller/record"
)

func runWithInventory(dir, source string) *record.Summary {
	return &record.Summary{Run: &record.Run{Dir: dir}, Hosts: &record.Hosts{Inventory: []string{source}}}
}

func TestSharesInventory(t *testing.T) {
	for source, want := range map[string]bool{"/shop/hosts": true, "../shop/hosts": true, "hosts": false, "/shop/staging": false} {
		if got := sharesInventory(runWithInventory("/shop", "hosts"), runWithInventory("/blog", source)); got != want {
			t.Errorf("%s: got %v", source, got)
		}
	}
}

func TestDependentsAreBoundedAndWithinTheLimit(t *testing.T) {
	s := runWithInventory("/shop", "hosts")
	u := &undoing{plan: &Plan{Summary: s}, added: map[string]bool{"h1": true}}
	var hosts []*inventory.Host
	for i := range 2 * maxDependents {
		name := fmt.Sprint("h", i)
		hosts = append(hosts, &inventory.Host{Name: name})
		u.plan.dependents = append(u.plan.dependents, dependent{&hostPlan{name: name}, &Plan{Summary: s}})
	}

	u.selectDependents(hosts[1:])
	if len(u.unchecked) != maxDependents-2 {
		t.Errorf("expected the other hosts within the limit to be reported, got %q", u.unchecked)
	}
	for i, h := range hosts {
		want := i >= 2 && i < 2+maxDependents
		if _, got := u.dependents[h.Name]; got != want {
			t.Errorf("%s: selected is %v", h.Name, got)
		}
	}
}
