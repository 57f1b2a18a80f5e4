package undocmd

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/events"
	"volant/controller/record"
	"volant/wire"
)

func TestPreviewSaysWhatItRemoves(t *testing.T) {
	item := func(kind wire.ChangeKind, name, before string) wire.UndoItem {
		return wire.UndoItem{Status: wire.UndoRestored, Change: wire.Change{Kind: kind, Name: name, Before: before, After: "new", Reversal: wire.ReversalExact}}
	}
	packaged := item(wire.ChangeFile, "/etc/nginx", "")
	packaged.Status, packaged.Change.Reversal, packaged.Change.Observed = wire.UndoUnchanged, wire.ReversalNone, true
	kept := packaged
	kept.Status, kept.Reason, kept.Change.Name = wire.UndoNotReversed, "it stays", "/etc/kept"
	got := details(&events.Display{}, &record.Undone{Items: []wire.UndoItem{
		item(wire.ChangeUser, "app", ""), item(wire.ChangePackage, "nginx", ""), packaged, kept,
		item(wire.ChangeFile, "/etc/conf", "older"), item(wire.ChangeFile, "/etc/conf", "old"), item(wire.ChangeFile, "/etc/conf", ""),
		item(wire.ChangeRestart, "ssh", ""),
	}}, true)
	const want = `  would remove  user app
  would remove  package nginx
  not reversed  file /etc/kept (observed): it stays
  would restore file /etc/conf
  would remove  file /etc/conf
  would repeat  restart ssh
  Observed files that are removed with their packages: 1 (-v lists them)
`
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("the preview differs (-want +got):\n%s", d)
	}
}
