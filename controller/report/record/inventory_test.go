package record

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestReadersMergeTheInventoryLines(t *testing.T) {
	dir := Dir(t.TempDir())
	r := New(Run{ID: "run", Begun: time.Now()}, nil)
	noError(t, r.Open(string(dir)))
	groups := map[string]string{"web1": "web", "web2": "web", "balancer": "lb"}
	r.Describe(func(hosts []string) *Inventory {
		group, known := groups[hosts[0]]
		if !known {
			return nil
		}
		delete(groups, hosts[0])
		return &Inventory{Hosts: hosts, Groups: map[string]string{group: "0"}, HostVariables: map[string]string{"of " + group: "0"}}
	})
	r.Line(&Hosts{Hosts: []string{}, InventorySize: 1000})
	r.Line(&Play{Hosts: []string{"web2"}})
	r.Line(&Logins{Hosts: []string{"balancer"}})
	r.Line(&Changes{Host: "added"})
	r.Line(&Play{Hosts: []string{"web1"}})
	r.Line(&Hosts{Hosts: []string{}, InventorySize: 1000}) // the run is resumed
	r.Line(&Inventory{Hosts: []string{"web2"}, Groups: map[string]string{"later": "0"}})
	noError(t, r.Close(0, nil, nil, ""))

	want := &Hosts{Hosts: []string{"web2", "balancer", "web1"}, Groups: map[string]string{"web": "0,2", "lb": "1"}, InventorySize: 1000}
	s, err := dir.Summary("run")
	noError(t, err)
	if diff := cmp.Diff(want, s.Hosts); diff != "" || !s.IsPartial() {
		t.Error(diff)
	}
	if e := storedEntryOf(t, dir, "run"); !e.Host("balancer").Listed || e.Host("added").Listed {
		t.Error("the entry must list only the hosts of the inventory")
	}

	want.HostVariables = map[string]string{"of web": "0,2", "of lb": "1"}
	report, err := dir.Read("run")
	noError(t, err)
	if diff := cmp.Diff(want, report.Hosts); diff != "" {
		t.Error(diff)
	}
}
