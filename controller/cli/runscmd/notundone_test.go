package runscmd

import (
	"testing"

	"volant/controller/report/record"
)

func TestUndoThatReversedNothingIsNotPartlyUndone(t *testing.T) {
	u := laterUndo{Run: "r", Hosts: map[record.UndoState]int{record.HostPartlyUndone: 3}, untouched: 2}
	if got, want := u.String(), "r (1 partly undone, 2 not undone)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	r := runReport{UndoResult: record.HostPartlyUndone, reversedNothing: true}
	if got := r.shownState(true); got != "not undone" {
		t.Errorf("got the state %q, want not undone", got)
	}
}
