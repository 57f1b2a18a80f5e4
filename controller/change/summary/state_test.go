package summary

import (
	"testing"

	"volant/controller/report/record"
	"volant/wire"
)

func TestHostIsPartlyUndoneOnlyIfAPartIsAsBefore(t *testing.T) {
	for _, c := range []struct {
		kind   wire.ChangeKind
		status wire.UndoStatus
		want   string
	}{
		{wire.ChangeFile, wire.UndoRestored, "partly undone"},
		{wire.ChangeFile, wire.UndoUnchanged, "partly undone"},
		{wire.ChangeFile, wire.UndoNotReversed, "not undone"},
		{wire.ChangeRestart, wire.UndoUnchanged, "not undone"},
	} {
		items := []wire.UndoItem{{Status: wire.UndoNotReversed}, {Change: wire.Change{Kind: c.kind}, Status: c.status}}
		if got := State(&record.Undone{State: record.HostPartlyUndone, Items: items}, false); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
