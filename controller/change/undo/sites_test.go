package undo

import (
	"testing"

	"volant/controller/record"
	"volant/wire"
)

func TestHostWithFailingSiteIsNotUndone(t *testing.T) {
	failing := []wire.UndoItem{{Change: wire.Change{Kind: wire.ChangeUnit, Name: "http://shop/"}, Status: wire.UndoNotReversed}}
	for state, want := range map[record.UndoState]record.UndoState{
		record.HostUndone:    record.HostPartlyUndone,
		record.HostConflict:  record.HostConflict,
		record.HostLeftAlone: record.HostLeftAlone,
	} {
		done := &record.Undone{State: state}
		addFailingSites(done, failing)
		addFailingSites(done, failing)
		if done.State != want || len(done.Items) != 1 {
			t.Errorf("%s: expected %s with one item, got %+v", state, want, done)
		}
	}
}
