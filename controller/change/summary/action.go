// Package summary formats the results of an undo for the terminal and the server's pages.
package summary

import (
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/wire"
)

// Actions besides those of wire.UndoAction.
const (
	restored  = "restored"
	removed   = "removed"
	repeated  = "repeated"
	kept      = "kept"
	mounted   = "mounted"
	unmounted = "unmounted"
)

// previews has the words of a preview for each action that has other ones.
var previews = map[string]string{
	restored: "would restore", removed: "would remove", repeated: "would repeat", kept: "would keep",
	string(wire.UndoOverwritten): "would overwrite",
	mounted:                      "would mount", unmounted: "would unmount", string(wire.UndoLocked): "would lock",
	string(wire.UndoStarted): "would start", string(wire.UndoStopped): "would stop", string(wire.UndoPurged): "would purge",
	string(wire.UndoRestarted): "would restart", string(wire.UndoNotRestarted): "would not restart",
	string(wire.UndoReloaded): "would reload", string(wire.UndoNotReloaded): "would not reload",
}

// Words returns an action as a report shows it. check is whether the undo is only a preview.
func Words(action string, check bool) string {
	if check && previews[action] != "" {
		return previews[action]
	}
	return action
}

// Action says what an undo did with an item, such as "stopped".
func Action(it wire.UndoItem) string {
	own := string(it.Action)
	switch {
	case it.Status == wire.UndoFailed:
	case it.Action == wire.UndoReapplied, it.Action == wire.UndoKept:
		return own
	case it.Action == wire.UndoOverwritten && it.Status == wire.UndoRestored && reversal(it.Change) == removed:
		return removed // "overwritten" would suggest that the file stays
	case previews[own] != "" && isOmission(own) != (it.Status == wire.UndoRestored):
		return own
	case record.Harmless(it):
		return kept
	case it.Status == wire.UndoRestored:
		return reversal(it.Change)
	case it.Change.Kind == wire.ChangeRestart:
		return string(wire.UndoNotRestarted)
	case it.Change.Kind == wire.ChangeReload:
		return string(wire.UndoNotReloaded)
	}
	return strings.ReplaceAll(string(it.Status), "_", " ")
}

// isOmission reports whether an action says that a restart or reload was not repeated.
func isOmission(action string) bool {
	return action == string(wire.UndoNotRestarted) || action == string(wire.UndoNotReloaded)
}

// reversal says what reversing a change amounts to.
func reversal(c wire.Change) string {
	before, after := c.States()
	switch c.Kind {
	case wire.ChangeRestart:
		return string(wire.UndoRestarted)
	case wire.ChangeReload:
		return string(wire.UndoReloaded)
	case wire.ChangeProgram:
		return repeated
	case wire.ChangeUnit:
		if before.Running {
			return string(wire.UndoStarted)
		} else if after.Running {
			return string(wire.UndoStopped)
		}
	case wire.ChangeFile, wire.ChangeUser, wire.ChangeGroup, wire.ChangeCrontab, wire.ChangePackage:
		if before.Absent && (c.Before != "" || c.After != "") {
			return removed
		}
	default:
	}
	return restored
}

// Noun says what kind of thing an item is about.
func Noun(it wire.UndoItem) string {
	kind := it.Change.Kind
	repeats := kind == wire.ChangeRestart || kind == wire.ChangeReload
	switch {
	case repeats && it.Status == wire.UndoFailed:
		return string(kind) + " of"
	case record.ReloadsUnits(it.Change):
		return "the units of"
	case existing(it.Change).Directory:
		return "directory"
	case existing(it.Change).LinkTarget != "":
		return "link"
	case isService(it.Change):
		return "service"
	case kind == wire.ChangeExternal && it.Change.Name == record.UndoData:
		return ""
	case kind == wire.ChangePassword:
		return passwordNoun(it.Change)
	}
	return string(kind)
}

// existing returns the state before a change, or the one after it if the change made the resource.
func existing(c wire.Change) wire.ResourceState {
	before, after := c.States()
	if before.Absent {
		return after
	}
	return before
}

func isService(c wire.Change) bool {
	return c.Kind == wire.ChangeUnit || c.Kind == wire.ChangeRestart || (c.Kind == wire.ChangeReload && !record.ReloadsUnits(c))
}

// passwordNoun names the expiry date of an account, which is part of its password's state.
func passwordNoun(c wire.Change) string {
	switch before, after := c.States(); {
	case before.Expiry == after.Expiry, before.Absent, after.Absent:
		return "password"
	case before.NoPassword && after.NoPassword:
		return "expiry date of"
	}
	return "password and expiry date of"
}

// ReversedNothing reports whether a host is record.HostPartlyUndone although all changes stay.
func ReversedNothing(u *record.Undone) bool {
	asBefore := func(it wire.UndoItem) bool {
		return record.Succeeded(it) && it.Change.Kind != wire.ChangeRestart && it.Change.Kind != wire.ChangeReload
	}
	listsChanges := u.State == record.HostPartlyUndone && len(u.Items) > 0
	return listsChanges && !Acts(u) && !slices.ContainsFunc(u.Items, asBefore)
}

// State is the result of a host in words. check is whether the undo is only a preview.
func State(u *record.Undone, check bool) string {
	text := strings.ReplaceAll(string(u.State), "_", " ")
	switch {
	case u.NotReached && check:
		return "would not be reached"
	case u.NotReached:
		return "not reached"
	case ReversedNothing(u) && check:
		return "would not be undone"
	case ReversedNothing(u):
		return "not undone"
	case check && u.State == record.HostConflict:
		return "would have a conflict"
	case check && (u.State == record.HostUndone || u.State == record.HostPartlyUndone || u.State == record.HostLeftAlone):
		return "would be " + text
	}
	return text
}
