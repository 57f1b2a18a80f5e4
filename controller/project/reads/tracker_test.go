package reads

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

func results(t *Tracker) []Result {
	t.Join(nil, t.opt.Hosts)
	return slices.Collect(t.Results())
}

func TestNamesBeyondTheBoundsCountAsEverything(t *testing.T) {
	tracker := New(Options{Hosts: []string{"long", "many"}})
	tracker.Host("long").Add(Group, strings.Repeat("x", maxNameLength+1))
	for i := range 2 * maxNames {
		tracker.Host("many").Add(Variable, strconv.Itoa(i))
	}
	got := results(tracker)
	if !slices.Equal(got[0].Inputs, []Input{{Group, Everything}}) {
		t.Errorf("a long name gave %v, want all groups", got[0].Inputs)
	}
	if n := len(got[1].Inputs); n > maxNames || !slices.Contains(got[1].Inputs, Input{Variable, Everything}) {
		t.Errorf("%d inputs, want at most %d that include all variables", n, maxNames)
	}
}

func TestCheckDoesNotClaimEverythingBesideAnUnevaluatedRead(t *testing.T) {
	for _, c := range []struct {
		evaluated, unevaluated []string
		want                   []Input
	}{
		{[]string{Everything, "a", "b"}, []string{"b"}, []Input{{Variable, "a"}}},
		{[]string{"a"}, []string{Everything}, nil},
	} {
		tracker := New(Options{Hosts: []string{"h"}, Check: true})
		for unevaluated, names := range map[bool][]string{false: c.evaluated, true: c.unevaluated} {
			task := tracker.Begin("h")
			for _, name := range names {
				task.Add(Variable, name)
			}
			tracker.End(task, Task{Unevaluated: unevaluated})
		}
		if got := results(tracker)[0].Inputs; !slices.Equal(got, c.want) {
			t.Errorf("%v without %v is %v, want %v", c.evaluated, c.unevaluated, got, c.want)
		}
	}
}

func TestHostWithSeveralMachinesHasNone(t *testing.T) {
	tracker := New(Options{Hosts: []string{"same", "several"}})
	for _, id := range []string{"1", "", "2", "1"} {
		tracker.Machine("same", "1")
		tracker.Machine("several", id)
	}
	if got := results(tracker); got[0].Machine != "1" || got[1].Machine != "" {
		t.Errorf("machines %q and %q, want 1 and none", got[0].Machine, got[1].Machine)
	}
}
