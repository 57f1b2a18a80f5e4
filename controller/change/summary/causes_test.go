package summary

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/report/record"
	"volant/wire"
)

func because(cause wire.UndoCause, it wire.UndoItem) wire.UndoItem {
	it.Cause = cause
	return it
}

func edited(name string) wire.UndoItem {
	it := item(wire.UndoRestored, wire.ChangeFile, name, "old", "new")
	return because(wire.CauseChangedSince, with(it, wire.UndoOverwritten, "it was edited"))
}

func refused(host string, items ...wire.UndoItem) *record.Undone {
	u := &record.Undone{Host: host, State: record.HostLeftAlone, Items: items}
	for _, it := range items {
		if it.Cause != "" && it.Action != wire.UndoKept && !u.Stops(it) {
			u.Causes = append(u.Causes, it.Cause)
		}
	}
	return u
}

func TestRefusalSaysWhyAndWhatAnOverrideDoes(t *testing.T) {
	const left = wire.UndoNotReversed
	u := refused("h1",
		edited("/etc/app.conf"), edited("/etc/app.conf"),
		item(wire.UndoRestored, wire.ChangeFile, "/etc/new", "", "new"),
		because(wire.CauseChangedSince, with(item(left, wire.ChangeFile, "/etc/hosts", "a", "b"), wire.UndoKept, "")),
		because(wire.CauseIrreversible, with(item(left, wire.ChangePackage, "nginx", "1", "2"), "", "it was upgraded")),
	)

	const want = `changed since: file /etc/app.conf: it was edited [task: T]
cannot be reversed: package nginx: it was upgraded [task: T]
An override would do this:
  would overwrite file /etc/app.conf
  would remove file /etc/new
  These changes would remain:
    would keep file /etc/hosts [task: T]
    not reversed package nginx [task: T]
`
	if diff := cmp.Diff(want, Text(u, Style{Format: "%s %s"})); diff != "" {
		t.Errorf("the report differs (-want +got):\n%s", diff)
	}
	if Acts(u) || u.Mixed() || ReverseCommand("20260101-000000-abcd", []*record.Undone{u}) != "" {
		t.Error("expected a refused host to count as unchanged and not as mixed")
	}
}

func TestManyFilesWithOneCauseAreSummarized(t *testing.T) {
	var items []wire.UndoItem
	for i := range maxFiles + 5 {
		items = append(items, edited(fmt.Sprint("/srv/app/", i)))
	}

	u := refused("h1", items...)
	if lines := Causes(u, false); len(lines) != maxFiles+1 || lines[maxFiles].Subject() != "5 files in /srv/app" {
		t.Errorf("expected one line for the last five files, got %+v", lines)
	}
	if lines := Causes(u, true); len(lines) != len(items) {
		t.Errorf("expected every file, got %+v", lines)
	}
}

func TestOverridesFitTheirHosts(t *testing.T) {
	key := because(wire.CauseCredential, item(wire.UndoNotReversed, wire.ChangePassword, "ann", "set", "locked"))
	kept := with(item(wire.UndoNotReversed, wire.ChangeFile, "/etc/hosts", "a", "b"), wire.UndoKept, "")
	other := item(wire.UndoRestored, wire.ChangeFile, "/etc/other", "a", "b")
	private := edited("/etc/secret-name")
	private.Private = true
	results := []*record.Undone{
		refused("h1", edited("/etc/my app"), kept, other), refused("h2", key), refused("h3", private, other),
		{Host: "h4", State: record.HostLeftAlone},
		{Host: "h5", State: record.HostUndone},
	}

	var got []string
	for _, s := range Overrides(Request{Run: "ID", Options: []string{"--purge"}, Keep: []string{"/etc/hosts"}}, results) {
		got = append(got, s.Command)
	}
	want := []string{
		"volant undo ID --override --keep /etc/hosts --limit h1,h2,h3 --purge",
		"volant undo ID --restore-credentials --limit h2 --purge",
		"volant undo ID --keep /etc/hosts --keep '/etc/my app' --limit h1 --purge",
		"volant undo ID --limit h4 --purge",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the commands differ (-want +got):\n%s", diff)
	}
}

func TestOverrideRemovesAnEditedFileThatTheRunCreated(t *testing.T) {
	it := with(item(wire.UndoRestored, wire.ChangeFile, "/etc/new", "", "new"), wire.UndoOverwritten, "it was edited")
	if got := Words(Action(it), true); got != "would remove" {
		t.Errorf("expected the words of a removal, got %q", got)
	}
}
