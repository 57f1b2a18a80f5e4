package summary

import (
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/wire"
)

func TestHeadingWithoutUndoData(t *testing.T) {
	got := heading(&record.Undone{State: record.HostNotUndoable}, Remains)
	if want := "These changes cannot be reversed:"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestChangeWithoutUndoDataIsUnknown(t *testing.T) {
	it := wire.UndoItem{Change: wire.Change{Kind: wire.ChangeFile, Name: "/etc/a"}, Status: wire.UndoNotReversed, Reason: record.NoUndoData, Detail: wire.DetailNoUndoData}
	got := Text(&record.Undone{State: record.HostNotUndoable, Items: []wire.UndoItem{it}}, Style{Format: "%s %s"})
	if !strings.Contains(got, "state unknown file /etc/a") {
		t.Errorf("got %q", got)
	}
}
