package summary

import (
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/wire"
)

// PartStays reports whether a host was examined, and keeps changes or effects of the run.
func PartStays(u *record.Undone) bool {
	return u.State == record.HostLeftAlone || u.State == record.HostPartlyUndone || u.State == record.HostConflict || u.HasEffects()
}

// LeftAlone returns the sorted names of the hosts that an undo left alone, for a cause or as mixed.
func LeftAlone(results []*record.Undone) []string {
	return hostsWith(results, func(u *record.Undone) bool { return u.State == record.HostLeftAlone })
}

// CutOff returns the sorted names of the hosts on which an undo closed a port that had clients.
func CutOff(results []*record.Undone) []string {
	return hostsWith(results, func(u *record.Undone) bool { return u.CutsOffClients() && u.State != record.HostLeftAlone })
}

func hostsWith(results []*record.Undone, matches func(*record.Undone) bool) (names []string) {
	for _, u := range results {
		if matches(u) {
			names = append(names, u.Host)
		}
	}
	slices.Sort(names)
	return names
}

// Acts reports whether the undo of a preview would change anything on its host.
func Acts(u *record.Undone) bool {
	acts := func(it wire.UndoItem) bool {
		return it.Status == wire.UndoRestored || it.Detail == wire.DetailWouldStop
	}
	return u.State != record.HostLeftAlone && (u.Omitted > 0 || slices.ContainsFunc(u.Items, acts))
}

// Restarts returns the services that an undo starts, restarts or reloads on a host, and the
// handlers that it repeats.
func Restarts(u *record.Undone) (names []string) {
	for _, it := range u.Items {
		switch Action(it) {
		case string(wire.UndoStarted), string(wire.UndoRestarted), string(wire.UndoReloaded):
			if isService(it.Change) && it.Change.Name != "" {
				names = append(names, it.Change.Name)
			} else if it.Change.Name == "" { // no_log
				names = append(names, "the service of "+it.Task)
			}
		case repeated:
			names = append(names, "the handler "+it.Task)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func anyItem(results []*record.Undone, matches func(wire.UndoItem) bool) bool {
	return slices.ContainsFunc(results, func(u *record.Undone) bool { return slices.ContainsFunc(u.Items, matches) })
}

// RollbackAdvice returns the advice for a run that upgraded or removed packages or had unknown
// commands, or else "".
func RollbackAdvice(results []*record.Undone) string {
	packageStays := func(it wire.UndoItem) bool {
		return it.Change.Kind == wire.ChangePackage && it.Change.Before != "" && sectionOf(it) == Remains
	}
	isRemoval := func(it wire.UndoItem) bool {
		_, after := it.Change.States()
		return after.Absent
	}

	var staying []string
	if anyItem(results, func(it wire.UndoItem) bool { return packageStays(it) && !isRemoval(it) }) {
		staying = append(staying, "upgrades")
	}
	if anyItem(results, func(it wire.UndoItem) bool { return packageStays(it) && isRemoval(it) }) {
		staying = append(staying, "package removals")
	}
	if anyItem(results, record.Unknown) {
		staying = append(staying, "the effects of commands")
	}
	if len(staying) == 0 {
		return ""
	}

	const advice = " A rollback may be the better tool: run the earlier revision of the playbook, or for a server's job, volant rollback."
	subjects := strings.Replace(strings.Join(staying, " and "), " and ", ", ", max(len(staying)-2, 0))
	return strings.ToUpper(subjects[:1]) + subjects[1:] + " stay." + advice
}

// DependencyWarning returns the warning for an undo or preview in which exact hosts change while a
// part of the run stays on others, or else "".
func DependencyWarning(results []*record.Undone) string {
	changes := func(u *record.Undone) bool { return u.Exact() && Acts(u) }
	if !slices.ContainsFunc(results, changes) || !slices.ContainsFunc(results, PartStays) {
		return ""
	}
	return "Each host is examined alone. What stays on the other hosts may depend on the run's changes to the exact ones."
}

func anyDone(results []*record.Undone, matches func(wire.UndoItem) bool) bool {
	return slices.ContainsFunc(results, func(u *record.Undone) bool { return slices.ContainsFunc(u.Done(), matches) })
}

// ReverseCommand returns the command that reverses the undo with this ID and these results, or ""
// if it changed nothing. The caller adds the options that reach the hosts.
func ReverseCommand(id string, results []*record.Undone) string {
	if !record.IsID(id) || !anyDone(results, func(it wire.UndoItem) bool { return it.Status == wire.UndoRestored }) {
		return ""
	}

	command := "volant undo " + id
	unlisted := slices.ContainsFunc(results, func(u *record.Undone) bool { return u.Omitted > 0 && Acts(u) })
	if unlisted || anyDone(results, mayRevoke) {
		command += " --restore-credentials"
	}
	if anyDone(results, stopsReversal) {
		command += " --override"
	}
	if anyDone(results, func(it wire.UndoItem) bool { return Action(it) == repeated }) {
		command += " --run-handlers"
	}
	if slices.ContainsFunc(results, func(u *record.Undone) bool { return u.FailedBefore && Acts(u) }) {
		command += " --no-verify" // or the state that failed would be replaced again
	}
	return command
}

// mayRevoke reports whether undoing a change may have revoked a login. In doubt it has: the option
// brings back only what the host had before the undo. Passwords in other files do not stop the
// reversal of an undo.
func mayRevoke(it wire.UndoItem) bool {
	c := it.Change
	inName := func(part string) bool { return strings.Contains(c.Name, part) }
	mayListLogins := c.Name == "" || slices.ContainsFunc([]string{"ssh", "key", "htpasswd", record.Hidden}, inName)
	account := c.Kind == wire.ChangeUser || c.Kind == wire.ChangePassword
	isCredential := account || it.Cause == wire.CauseCredential || (c.Kind == wire.ChangeFile && mayListLogins)
	return it.Status == wire.UndoRestored && isCredential
}

// stopsReversal reports whether the reversal of an undo may find a cause in an item although
// nothing has changed since. The removal of a package cannot be reversed, and where one place has
// newer data or users, the other one may have them too.
func stopsReversal(it wire.UndoItem) bool {
	wasInUse := it.Cause == wire.CauseNewerData || it.Cause == wire.CauseDependency
	return removesPackage(it) || (wasInUse && it.Status == wire.UndoRestored)
}

func removesPackage(it wire.UndoItem) bool {
	action := Action(it)
	unnamed := it.Change.Name == "" && action == restored // no_log also hides its states
	return it.Change.Kind == wire.ChangePackage && (action == removed || action == string(wire.UndoPurged) || unnamed)
}

// ReverseLimit says what ReverseCommand does not bring back, or returns "".
func ReverseLimit(results []*record.Undone) string {
	if !anyDone(results, removesPackage) {
		return ""
	}
	return "That does not install the removed packages again; run the playbook for those."
}
