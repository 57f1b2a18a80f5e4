package sample

import (
	"volant/controller/report/record"
	"volant/wire"
)

// LeftAlone returns the result of an undo on a host whose file /etc/app.conf has changed since.
func LeftAlone(run, host string) *record.Undone {
	item := wire.UndoItem{
		Task: "Write", Change: wire.Change{Kind: wire.ChangeFile, Name: "/etc/app.conf", Before: "file 0644", After: "file 0644"},
		Status: wire.UndoRestored, Action: wire.UndoOverwritten, Cause: wire.CauseChangedSince, Reason: "its content was edited",
	}
	return &record.Undone{
		Run: run, Host: host, State: record.HostLeftAlone, ChangesRemain: true, Causes: []wire.UndoCause{item.Cause}, Items: []wire.UndoItem{item},
	}
}
