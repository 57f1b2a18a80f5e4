package summary

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/report/record"
	"volant/wire"
)

func TestPreviewOfAMixedHostShowsWhatMatters(t *testing.T) {
	const done, left, directory = wire.UndoRestored, wire.UndoNotReversed, "0755 root:root, directory"
	program := item(left, wire.ChangeProgram, "sh", "", "")
	program.Change.Note, program.Change.Untracked = "effects outside tracked directories are unknown", true
	parent := with(item(left, wire.ChangeFile, "/srv/releases/2", "", directory), "", "it contains /srv/releases/2/env, which stays")
	parent.Detail = wire.DetailHoldsKept
	u := &record.Undone{
		State:    record.HostConflict,
		Commands: []record.UndoneCommand{{Task: "T", Program: "sh", Text: "./migrate up\n"}},
		Items: []wire.UndoItem{
			item(done, wire.ChangeFile, "/srv/current", `root:root, link to "releases/1"`, `root:root, link to "releases/2"`),
			item(done, wire.ChangeMount, "/data", wire.SummaryNotMounted, "tmpfs (rw)"),
			with(item(done, wire.ChangeUser, "bob", "", "uid 1000"), wire.UndoLocked, "its login is disabled"),
			item(done, wire.ChangeRestart, "app", "running", "running"),
			program,
			with(item(wire.UndoConflict, wire.ChangeFile, "/srv/releases/2/env", "", "new"), "", "it changed"),
			parent,
		},
	}
	for i := range 35 {
		u.Items = append(u.Items, with(item(left, wire.ChangeFile, fmt.Sprintf("/srv/releases/2/%d/f", i), "", "new"), "", "it is served"))
	}

	const want = `would restore link /srv/current -> releases/1 (instead of releases/2)
would unmount file system /data
would lock user bob: its login is disabled
would restart service app
Commands ran whose effects are unknown:
  not reversed command ` + "`./migrate up`" + ` [task: T]
These changes remain:
  conflict file /srv/releases/2/env: it changed [task: T]
  not reversed 35 files in /srv/releases/2: it is served
Would restart or reload on top of what stays: app
Add -v to list every file.
`
	if diff := cmp.Diff(want, Text(u, Style{Check: true, Format: "%s %s"})); diff != "" {
		t.Errorf("the preview differs (-want +got):\n%s", diff)
	}
}

func TestReverseCommandHasTheOptionsThatItNeeds(t *testing.T) {
	const id = "20260101-000000-abcd"
	const command = "volant undo " + id
	for want, it := range map[string]wire.UndoItem{
		"":                                 with(item(wire.UndoNotReversed, wire.ChangeFile, "/etc/motd", "a", "b"), wire.UndoReapplied, ""),
		command:                            item(wire.UndoRestored, wire.ChangeFile, "/etc/motd", "a", "b"),
		command + " --restore-credentials": item(wire.UndoRestored, wire.ChangeFile, "/etc/app.htpasswd", "a", "b"),
		command + " --override":            item(wire.UndoRestored, wire.ChangePackage, "nginx", "", "1"),
		command + " --run-handlers":        item(wire.UndoRestored, wire.ChangeProgram, "sh", "", ""),
	} {
		if got := ReverseCommand(id, []*record.Undone{{Items: []wire.UndoItem{it}}}); got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
}

func TestOnlyRemovedPackagesAreNotInstalledAgain(t *testing.T) {
	for before, want := range map[string]bool{"": true, "configuration files only": true, "7.0": false} {
		results := []*record.Undone{{Items: []wire.UndoItem{item(wire.UndoRestored, wire.ChangePackage, "redis", before, "7.0, held")}}}
		if got := ReverseLimit(results); (got != "") != want {
			t.Errorf("expected a hint to be %t for a package that was %q, got %q", want, before, got)
		}
	}
}

func TestLinksOfARemovedPackageAreOneNote(t *testing.T) {
	u := &record.Undone{}
	note := func(kind wire.ChangeKind, name, state, reason string) {
		it := with(item(wire.UndoNotReversed, kind, name, "", state), "", reason)
		it.Harmless = true
		u.Items = append(u.Items, it)
	}
	for level := range 7 {
		note(wire.ChangeFile, fmt.Sprintf("/etc/rc%d.d/S01app", level), `root:root, link to "../init.d/app"`, "it remains")
	}
	note(wire.ChangeFile, "/etc/app.conf", "new", "it remains")
	note(wire.ChangeExternal, "package records", "", "the package manager keeps its own files in /var/lib/dpkg")
	u.Items[len(u.Items)-1].Detail = wire.DetailPackageRecords

	const want = `Notes:
  kept 7 files in /etc: it remains
  kept file /etc/app.conf: it remains
  kept external package records: the package manager keeps its own files
Add -v to list every file.
`
	if diff := cmp.Diff(want, Text(u, Style{Format: "%s %s"})); diff != "" {
		t.Errorf("the notes differ (-want +got):\n%s", diff)
	}
}

func TestPreviewWarnsThatMixedHostsMayDependOnExactOnes(t *testing.T) {
	exact := &record.Undone{State: record.HostUndone, Items: []wire.UndoItem{{Status: wire.UndoRestored}}}
	unchanged := &record.Undone{State: record.HostUndone}
	mixed := &record.Undone{State: record.HostLeftAlone}
	for name, c := range map[string]struct {
		results []*record.Undone
		warns   bool
	}{
		"exact and mixed":     {[]*record.Undone{exact, mixed}, true},
		"only exact":          {[]*record.Undone{exact, unchanged}, false},
		"unchanged and mixed": {[]*record.Undone{unchanged, mixed}, false},
	} {
		if got := DependencyWarning(c.results); (got != "") != c.warns {
			t.Errorf("%s: expected a warning to be %t, got %q", name, c.warns, got)
		}
	}
}
