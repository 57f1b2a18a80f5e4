package inputs

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// world is an inventory with secrets. Its digests are the values themselves.
type world struct {
	groups    map[string][]string          // members
	variables map[string]map[string]string // by name and host
	secret    string
	hidden    []string
}

func newWorld() *world {
	return &world{
		groups:    map[string][]string{"lb": {"lb"}, "web": {"a", "b"}, "db": {"db"}},
		variables: map[string]map[string]string{"port": {"a": "80", "b": "80"}, "tag": {"a": "x"}, record.AddressVariable: {"a": "10.0.0.1"}},
		secret:    "one",
	}
}

func (w *world) listing() (l record.Listing, ranges func(hosts ...string) string) {
	l = record.Listing{Groups: map[string]string{}, Values: record.Values{}}
	l.Hosts = slices.Compact(slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Values(w.groups))...))))
	slices.Reverse(l.Hosts) // inventories are in no order
	ranges = func(hosts ...string) string {
		var places []int
		for _, host := range hosts {
			if i := slices.Index(l.Hosts, host); i >= 0 {
				places = append(places, i)
			}
		}
		return record.Ranges(places)
	}

	for group, members := range w.groups {
		l.Groups[group] = ranges(members...)
	}
	for name, byHost := range w.variables {
		byValue := map[string][]string{}
		for host, value := range byHost {
			byValue[value] = append(byValue[value], host)
		}
		l.Values[name] = map[string]string{}
		for value, hosts := range byValue {
			l.Values[name][value] = ranges(hosts...)
		}
	}
	return l, ranges
}

// report returns a run on lb, a and b. The load balancer reads the ports of the web hosts, and
// those read their port, a variable that no inventory defines and, with readsSecret, the secret.
func (w *world) report(check, readsSecret bool) *record.Report {
	l, ranges := w.listing()
	reads := &record.Reads{
		Variables: map[string]string{"port": ranges("lb", "a", "b"), "workers": ranges("a", "b")},
		Groups:    map[string]string{"web": ranges("lb")},
		Peers:     map[string]string{"a": ranges("lb"), "b": ranges("lb")},
		Values:    record.Values{"port": l.Values["port"], record.AddressVariable: l.Values[record.AddressVariable]},
		Secrets:   map[string]string{VariableKey("password", "db password"): w.secret, EnvironmentKey("TOKEN", "cloud"): w.secret},
		Hidden:    ranges(w.hidden...),
	}
	if readsSecret {
		reads.Variables["password"] = ranges("a", "b")
	}

	end := &record.End{Hosts: []*record.HostRecap{{Host: "lb", OK: 1}, {Host: "a", OK: 1}, {Host: "b", OK: 1}}}
	hosts := &record.Hosts{Hosts: l.Hosts, Groups: l.Groups, Check: check}
	return &record.Report{Summary: &record.Summary{Run: &record.Run{}, Hosts: hosts, End: end, State: record.StateOK}, Reads: reads}
}

func (w *world) run(t *testing.T, check, readsSecret bool) *Snapshot {
	t.Helper()
	s, err := Decode(Encode(w.report(check, readsSecret)))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func (w *world) state() State {
	l, _ := w.listing()
	return State{
		Inventory: NewInventory(l, []string{"port", "workers", "password", "tag"}), Hidden: w.hidden,
		Secrets: map[string]string{"db password": w.secret, "cloud": w.secret}, Enrolled: func(string) bool { return false },
	}
}

func TestChangesConcernOnlyTheHostsThatReadThem(t *testing.T) {
	const rotated = "The secret db password changed"
	for name, c := range map[string]struct {
		edit func(*world)
		want map[string]string
	}{
		"nothing":            {func(*world) {}, nil},
		"an unread variable": {func(w *world) { w.variables["tag"]["a"] = "y" }, nil},
		"an unread group":    {func(w *world) { w.groups["db"] = []string{"db", "db2"} }, nil},
		"a secret":           {func(w *world) { w.secret = "two" }, map[string]string{"a": rotated, "b": rotated}},
		"an arrival":         {func(w *world) { w.groups["web"] = []string{"a", "b", "c"} }, map[string]string{"lb": "Group web gained c"}},
		"a hidden arrival":   {func(w *world) { w.groups["web"], w.hidden = []string{"a", "b", "c"}, []string{"c"} }, nil},
		"a departure":        {func(w *world) { w.groups["web"] = []string{"a"} }, map[string]string{"lb": "Group web lost b"}},
		"a move": {
			func(w *world) { w.groups["web"], w.groups["db"] = []string{"a"}, []string{"b", "db"} },
			map[string]string{"lb": "Group web lost b", "b": "The host joined the group db and left the group web"},
		},
		"a variable": {
			func(w *world) { w.variables["port"]["b"] = "81" },
			map[string]string{"lb": "The inventory variable port of b changed", "b": "The inventory variable port changed"},
		},
		"a variable that had its default": {
			func(w *world) { w.variables["workers"] = map[string]string{"a": "4"} }, map[string]string{"a": "The inventory variable workers changed"},
		},
		"an address": {
			func(w *world) { w.variables[record.AddressVariable]["a"] = "10.0.0.2" }, map[string]string{"a": "The inventory variable ansible_host changed"},
		},
	} {
		w := newWorld()
		applied := w.run(t, false, true)
		c.edit(w)

		comparison := applied.Compare(w.state())
		for _, host := range []string{"lb", "a", "b", "db"} {
			if got := describe(comparison.Changes(host)); got != c.want[host] {
				t.Errorf("%s: expected the cause %q on %s, got %q", name, c.want[host], host, got)
			}
		}
	}
}

func TestUnknownInputsAreNoChanges(t *testing.T) {
	if changes := newWorld().run(t, false, true).Compare(State{}).Changes("a"); changes != nil {
		t.Errorf("expected no change, got %v", changes)
	}
}

func TestEmptiedGroupIsNamed(t *testing.T) {
	w := newWorld()
	applied := w.run(t, false, true)
	w.hidden = []string{"a", "b"}
	if changes := applied.Compare(w.state()).Changes("lb"); len(changes) != 1 || changes[0].Emptied != "web" {
		t.Errorf("expected the group web to be empty, got %+v", changes)
	}
}

func TestGroupIsUnreadyIfAllItsHostsAreHidden(t *testing.T) {
	if got := newWorld().state().Inventory.GroupsWithin([]string{"a", "db"}); !slices.Equal(got, []string{"db"}) {
		t.Errorf("expected only the group db, got %v", got)
	}
}

func TestCheckClearsOnlyTheChangesThatItHasRead(t *testing.T) {
	w := newWorld()
	applied := w.run(t, false, true)
	w.secret = "two"
	reading, skipping := w.run(t, true, true), w.run(t, true, false)

	for _, c := range []struct {
		name, secret string
		check        *Snapshot
		want         int
	}{
		{"a check with the new value", "two", reading, 0},
		{"a check that skipped the task", "two", skipping, 1},
		{"another change after the check", "three", reading, 1},
		{"a return to the applied value", "one", reading, 0},
	} {
		w.secret = c.secret
		if got := Outstanding("a", applied.Compare(w.state()), c.check.Compare(w.state())); len(got) != c.want {
			t.Errorf("%s: expected %d changes, got %+v", c.name, c.want, got)
		}
	}
}

func TestSnapshotListsTheVisibleMembersOfTheGroupsThatItRead(t *testing.T) {
	w := newWorld()
	w.groups["web"], w.hidden = []string{"a", "b", "c"}, []string{"c"}
	s := w.run(t, false, true)
	w.groups["web"], w.groups["db"] = []string{"a", "c"}, []string{"b", "db"}

	for host, want := range map[string]bool{"a": true, "b": false, "c": false, "db": false, "lb": false} {
		if got := s.Lists(host, w.state().Inventory); got != want {
			t.Errorf("expected Lists(%s) to be %t", host, want)
		}
	}
}

func TestSnapshotOfFormat1OpensWhole(t *testing.T) {
	stored, err := os.ReadFile("testdata/snapshot-1.json")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Decode(string(stored)); err != nil {
		t.Fatal(err)
	}

	// The key in_sync repeats the facts of the hosts, so it is no longer written.
	want := strings.Replace(strings.TrimSpace(string(stored)), `"in_sync":"0-2",`, "", 1)
	if text := Encode(newWorld().report(true, true)); text != want {
		t.Errorf("expected the stored text, without the host db, got %s", text)
	}
}

func TestPrivateCausesNameOnlyTheHostsOfTheRun(t *testing.T) {
	w := newWorld()
	applied := w.run(t, false, true)
	w.groups["web"] = []string{"a", "c"}
	now := w.state()
	now.Private = true
	if got := describe(applied.Compare(now).Changes("lb")); got != "Group web gained 1 other host and lost b" {
		t.Errorf("expected only b to be named, got %q", got)
	}
}

// describe returns the text of some changes, or "" for none.
func describe(changes []Change) string {
	if len(changes) == 0 {
		return ""
	}
	return model.DescribeInputs(Summary(changes))
}
