package runscmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/change"
	"volant/wire"
)

func TestChangesAreSummarizedByDirectory(t *testing.T) {
	var steps []change.Step
	add := func(kind wire.ChangeKind, name, before, after string) {
		steps = append(steps, change.Step{Task: "Loop", Changes: []wire.Change{{Kind: kind, Name: name, Before: before, After: after, Reversal: wire.ReversalExact}}})
	}
	for i := range 40 {
		add(wire.ChangeFile, fmt.Sprint("/etc/app/", i), "", "new")
		add(wire.ChangeFile, "/etc/app/conf", fmt.Sprint(i, " bytes"), fmt.Sprint(i+1, " bytes"))
	}
	add(wire.ChangeUser, "app", "", "uid 1000")
	report := &changesReport{Run: "R", Recorded: true, Groups: []*change.Group{{Hosts: []string{"h"}, Steps: steps}}}
	const want = `  Loop
    reversible      user app: absent -> uid 1000
    reversible      40 files in /etc/app: created
    reversible      file /etc/app/conf: 0 bytes -> 40 bytes

Add -v to list every change.
`
	_, got, _ := strings.Cut(report.text(false), "not reversible\n")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the summary differs (-want +got):\n%s", diff)
	}
	if all := report.text(true); strings.Count(all, "file /etc/app/") != 80 {
		t.Errorf("expected every change with -v:\n%s", all)
	}
}
