// Package summary formats the results of an undo for the terminal and the server's pages.
package summary

import (
	"cmp"
	"slices"
	"strings"

	"volant/controller/record"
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
	negative := strings.HasPrefix(own, "not ")
	switch {
	case it.Status == wire.UndoFailed:
	case it.Action == wire.UndoReapplied, it.Action == wire.UndoKept:
		return own
	case previews[own] != "" && negative != (it.Status == wire.UndoRestored):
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

// reversal says what reversing a change amounts to.
func reversal(c wire.Change) string {
	switch c.Kind {
	case wire.ChangeRestart:
		return string(wire.UndoRestarted)
	case wire.ChangeReload:
		return string(wire.UndoReloaded)
	case wire.ChangeProgram:
		return repeated
	case wire.ChangeUnit:
		if c.Before == "running" {
			return string(wire.UndoStarted)
		} else if c.After == "running" {
			return string(wire.UndoStopped)
		}
	case wire.ChangeFile, wire.ChangeUser, wire.ChangeGroup, wire.ChangeCrontab, wire.ChangePackage:
		if c.Before == "" && c.After != "" || c.Kind == wire.ChangePackage && c.Before == "configuration files only" {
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
	case kind == wire.ChangeReload && strings.TrimPrefix(it.Change.Name, "user/") == "systemd":
		return "the units of"
	case kind == wire.ChangeFile && strings.HasSuffix(cmp.Or(it.Change.Before, it.Change.After), ", directory"):
		return "directory"
	case kind == wire.ChangeFile && linkTarget(cmp.Or(it.Change.Before, it.Change.After)) != "":
		return "link"
	case repeats, kind == wire.ChangeUnit:
		return "service"
	case kind == wire.ChangeExternal && it.Change.Name == record.UndoData:
		return ""
	case kind == wire.ChangePassword:
		return passwordNoun(it.Change)
	}
	return string(kind)
}

// passwordNoun names the expiry date of an account, which is part of its password's state.
func passwordNoun(c wire.Change) string {
	oldPassword, oldExpiry, _ := strings.Cut(c.Before, ", account expires ")
	password, expiry, _ := strings.Cut(c.After, ", account expires ")
	switch {
	case oldExpiry == expiry, c.Before == "", c.After == "":
		return "password"
	case oldPassword == "none" && password == "none":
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
