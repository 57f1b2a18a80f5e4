package summary

import (
	"volant/controller/record"
	"volant/wire"
)

const (
	restartNotice = "A restart discards whatever was set only in the running service."
	conflictSteps = "To resolve a conflict, undo the later run or reverse the change that it names, and undo again. " +
		"To keep that change, or newer data, apply the earlier settings with a playbook."
)

// Notices returns what a user should know besides the results: what the restarts of a preview
// would lose, and how to go on after a conflict.
func Notices(results []*record.Undone, preview bool) (notices []string) {
	restarts := func(it wire.UndoItem) bool { return Action(it) == string(wire.UndoRestarted) }
	if preview && anyItem(results, restarts) {
		notices = append(notices, restartNotice)
	}
	if anyItem(results, func(it wire.UndoItem) bool { return it.Status == wire.UndoConflict }) {
		notices = append(notices, conflictSteps)
	}
	return notices
}
