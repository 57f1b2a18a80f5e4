package record

import (
	"strings"

	"volant/wire"
)

// UndoAction says what an undo did with a change, such as "removed", or with check what it would do.
func UndoAction(c wire.Change, status wire.UndoStatus, check bool) string {
	if status != wire.UndoRestored {
		return strings.ReplaceAll(string(status), "_", " ")
	}
	done, would := "restored", "would restore"
	switch c.Kind {
	case wire.ChangeRestart, wire.ChangeReload, wire.ChangeProgram:
		done, would = "repeated", "would repeat"
	case wire.ChangeFile, wire.ChangeUser, wire.ChangeGroup, wire.ChangeCrontab, wire.ChangePackage:
		if c.Before == "" && c.After != "" {
			done, would = "removed", "would remove"
		}
	default:
	}
	if check {
		return would
	}
	return done
}
