package runindex_test

import (
	"slices"
	"testing"
)

// TestGroupsOfTwoInventories: a host in two inventories has the groups of both.
func TestGroupsOfTwoInventories(t *testing.T) {
	f := newFixture(t)
	has := func(when string, want ...string) {
		t.Helper()
		h, err := f.Host(t.Context(), "web1")
		if err != nil || !slices.Equal(h.Groups, want) {
			t.Errorf("%s: %+v, %v, want %v", when, h, err, want)
		}
	}
	first := site([]string{"web1", "web2"}, nil)
	first.Groups = map[string][]string{"web": {"web1", "web2"}}
	f.run(first)
	second := site([]string{"web1"}, nil)
	second.Inventory, second.Groups = "enrolled.yml", map[string][]string{"laptops": {"web1"}}
	f.run(second)
	has("with both", "laptops", "web")
	second.Groups = map[string][]string{"old": {"web1"}}
	f.run(second)
	has("after the second has changed", "old", "web")
}

func TestHostsNamed(t *testing.T) {
	f := newFixture(t)
	run := site([]string{"db", "db2", "web1", "web2"}, nil)
	run.Groups = map[string][]string{"db": {"db", "db2"}, "web": {"web1", "web2"}}
	f.run(run)

	for _, c := range []struct{ names, want []string }{
		{[]string{"web1", "unknown"}, []string{"web1"}},
		{[]string{"web", "db2"}, []string{"db2", "web1", "web2"}},
		{[]string{"all"}, []string{"db", "db2", "web1", "web2"}},
		{[]string{"db"}, []string{"db", "db2"}}, // a host and a group have this name
	} {
		hosts, err := f.HostsNamed(t.Context(), c.names)
		slices.Sort(hosts)
		if hosts = slices.Compact(hosts); err != nil || !slices.Equal(hosts, c.want) {
			t.Errorf("%v: expected %v, got %v, %v", c.names, c.want, hosts, err)
		}
	}
}
