package record

import (
	"strings"

	"volant/wire"
)

// Releases up to 0.5.0 recorded some facts only as sentences. The texts here are theirs, and do not
// change with the messages of this release.

// upgrade sets the fields of a line that has just been read from those sentences.
func upgrade(line Line) {
	switch l := line.(type) {
	case *Changes:
		l.OffHost = l.OffHost || wasOffHost(l.NotUndoable)
		for i := range l.Changes {
			upgradeChange(&l.Changes[i])
		}
	case *Logins:
		l.OffHost = l.OffHost || wasOffHost(l.NotUndoable)
	case *Undone:
		upgradeItems(l.Items)
	case *Lockout:
		upgradeItems(l.Items)
	}
}

func wasOffHost(notUndoable string) bool {
	return notUndoable == "the task ran on the controller" || notUndoable == "an action plugin made the change without the agent"
}

func upgradeChange(c *wire.Change) {
	c.Untracked = c.Untracked || c.Note == "effects outside tracked directories are unknown"
}

func upgradeItems(items []wire.UndoItem) {
	for i := range items {
		it := &items[i]
		upgradeChange(&it.Change)
		switch {
		case it.Detail != "":
		case strings.HasPrefix(it.Reason, "it contains ") && strings.HasSuffix(it.Reason, ", which stays"):
			it.Detail = wire.DetailHoldsKept
		case strings.HasPrefix(it.Reason, "the package manager keeps its own files"):
			it.Detail = wire.DetailPackageRecords
		case strings.HasSuffix(it.Reason, "the undo would stop it"):
			it.Detail = wire.DetailWouldStop
		case strings.HasPrefix(it.Reason, "the host has no undo data of this change"):
			it.Detail = wire.DetailNoUndoData
		}
	}
}
