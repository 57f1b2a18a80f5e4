package summary

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/report/record"
	"volant/wire"
)

func item(status wire.UndoStatus, kind wire.ChangeKind, name, before, after string) wire.UndoItem {
	return wire.UndoItem{Status: status, Task: "T", Change: wire.Change{Kind: kind, Name: name, Before: before, After: after, Reversal: wire.ReversalExact}}
}

func with(it wire.UndoItem, action wire.UndoAction, reason string) wire.UndoItem {
	it.Action, it.Reason = action, reason
	return it
}

func TestEachLineSaysWhatHappened(t *testing.T) {
	const done, left = wire.UndoRestored, wire.UndoNotReversed
	account := with(item(left, wire.ChangeUser, "postfix", "", "uid 100"), "", "a package created it")
	account.Harmless = true
	packaged := item(wire.UndoUnchanged, wire.ChangeFile, "/etc/old", "", "new")
	packaged.Change.Reversal = wire.ReversalNone
	u := &record.Undone{Items: []wire.UndoItem{
		with(item(wire.UndoConflict, wire.ChangeFile, "/etc/edited", "b", "c"), "", "it changed\x1b"),
		with(item(wire.UndoConflict, wire.ChangeFile, "/etc/edited", "a", "b"), "", "it changed\x1b"),
		with(item(left, wire.ChangeProgram, "shell", "", ""), "", "unknown"),
		account,
		item(done, wire.ChangeUnit, "app", "stopped", "running"),
		item(done, wire.ChangeUnit, "db", "running", "stopped"),
		item(done, wire.ChangePackage, "postfix", "", "3"),
		with(item(done, wire.ChangePackage, "old", "", "3"), wire.UndoPurged, ""),
		packaged,
		item(done, wire.ChangeFile, "/srv/app", "", "0755 root:root, directory"),
		item(done, wire.ChangeFile, "/etc/conf", "old", "new"),
		item(done, wire.ChangeFile, "/etc/conf", "", "old"),
		item(done, wire.ChangeRestart, "postfix", "running", "running"),
		item(done, wire.ChangeRestart, "ssh", "running", "running"),
		with(item(wire.UndoUnchanged, wire.ChangeReload, "nginx", "", ""), wire.UndoNotReloaded, "no file was restored"),
		with(item(wire.UndoFailed, wire.ChangeRestart, "web", "", ""), wire.UndoRestarted, "exit status 1"),
	}}
	const want = `stopped: service app
started: service db
removed: package postfix
purged: package old
removed: file /etc/old
removed: directory /srv/app
removed: file /etc/conf
not restarted: service postfix: the undo stopped or removed it
restarted: service ssh
not reloaded: service nginx: no file was restored
Notes:
  kept: user postfix: a package created it
Commands ran whose effects are unknown:
  not reversed: program shell: unknown [task: T]
These changes remain:
  conflict: file /etc/edited: ESCAPED [task: T]
  failed: restart of web: exit status 1 [task: T]
`
	if diff := cmp.Diff(strings.Replace(want, "ESCAPED", record.Cell("it changed\x1b"), 1), Text(u, Style{Format: "%s: %s"})); diff != "" {
		t.Errorf("the report differs (-want +got):\n%s", diff)
	}
	preview := Text(u, Style{Check: true, Format: "%s %s"})
	for _, want := range []string{"would stop service app", "would purge package old", "would not reload service nginx: no file", "would keep user postfix"} {
		if !strings.Contains(preview, want) {
			t.Errorf("expected %q in the preview:\n%s", want, preview)
		}
	}
}

func TestOnlyFilesWithoutProblemsAreSummarized(t *testing.T) {
	u := &record.Undone{Omitted: 7, OmittedIn: []string{"/srv/big"}}
	for i := range 30 {
		u.Items = append(u.Items,
			item(wire.UndoRestored, wire.ChangeFile, fmt.Sprint("/etc/nginx/", i), "", "new"),
			with(item(wire.UndoConflict, wire.ChangeFile, fmt.Sprint("/etc/edited/", i), "", "new"), "", "it changed"),
			item(wire.UndoRestored, wire.ChangeUser, fmt.Sprint("u", i), "", "new"))
	}
	u.Items = append(u.Items, item(wire.UndoRestored, wire.ChangeFile, "/etc/nginx/nginx.conf", "old", "new"), item(wire.UndoRestored, wire.ChangeFile, "/etc/motd", "", "new"))
	text := Text(u, Style{Format: "%s %s"})
	for part, want := range map[string]int{
		"removed 30 files in /etc/nginx\n": 1, "removed file /etc/motd\n": 1, "restored file /etc/nginx/nginx.conf\n": 1, "removed user ": 30, "conflict file ": 30,
		"7 more, in /srv/big": 1, "Add -v": 1, "\n": 66,
	} {
		if got := strings.Count(text, part); got != want {
			t.Errorf("expected %q %d times, got %d:\n%s", part, want, got, text)
		}
	}
	if all := Text(u, Style{All: true, Format: "%s %s"}); strings.Count(all, "removed file /etc/nginx/") != 30 {
		t.Errorf("expected every file with All:\n%s", all)
	}
}

func TestKeptFilesAreSummarized(t *testing.T) {
	var items []wire.UndoItem
	for i := range 30 {
		change := wire.Change{Kind: wire.ChangeFile, Name: fmt.Sprintf("/srv/img/%d.jpg", i), Before: "0644", After: "0700"}
		items = append(items, wire.UndoItem{Change: change, Status: wire.UndoNotReversed, Action: wire.UndoKept, Reason: "it is kept"})
	}
	items[0].Action, items[0].Reason = "", "it was not saved"

	lines := Lines(items, false)
	if len(lines) != 2 || lines[0].Change.Name != "/srv/img/0.jpg" || lines[1].Files != 29 {
		t.Errorf("expected the unsaved file and a summary of the others, got %+v", lines)
	}
}
