package summary

import (
	"testing"

	"volant/controller/record"
)

func TestHeadingWithoutUndoData(t *testing.T) {
	got := heading(&record.Undone{State: record.HostNotUndoable}, Remains)
	if want := "These changes cannot be reversed:"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
