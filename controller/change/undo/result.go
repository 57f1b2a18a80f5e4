package undo

import (
	"fmt"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/change"
	"volant/controller/report/record"
	"volant/wire"
)

// result grades the undo of a host. err is what stopped it, if anything.
func (u *hostUndo) result(err error) *record.Undone {
	out := &record.Undone{Run: u.run, Host: u.name, Items: u.items, Omitted: u.omitted, Ports: u.ports}
	out.Cover(u.omittedFiles())
	if err != nil {
		out.State, out.Reason = record.HostUndoFailed, err.Error()
		return out
	}
	recorded, lacking := u.unreversed()
	out.Items = append(out.Items, recorded...)
	u.excuseCacheUpdates(out.Items)
	out.Commands = u.explainPrograms(out.Items)
	u.noteGap(u.lost)
	u.noteUnhealthy(out.Items)
	out.Reason = strings.Join(slices.Concat(u.gaps, u.notes), "; ")
	has := func(status wire.UndoStatus) bool {
		return slices.ContainsFunc(out.Items, func(it wire.UndoItem) bool { return it.Status == status })
	}
	switch {
	case u.leftAlone:
		u.refuse(out)
	case has(wire.UndoFailed):
		out.State = record.HostUndoFailed
	case len(u.stores) == 0 && (lacking || out.Reason != ""):
		out.State = record.HostNotUndoable
	case out.Reason != "" || slices.ContainsFunc(out.Items, func(it wire.UndoItem) bool { return !record.Succeeded(it) && !record.Harmless(it) }):
		out.State = record.HostPartlyUndone
	default:
		out.State = record.HostUndone
	}
	return out
}

// itemKey identifies a change in the record and in a store.
type itemKey struct {
	kind       wire.ChangeKind
	name, task string
	missing    bool // its store is gone, so what another store did to the same resource does not reverse it
}

func keyOf(c wire.Change, task string) itemKey {
	if c.Kind != wire.ChangeProgram && c.Kind != wire.ChangeExternal {
		task = ""
	}
	return itemKey{kind: c.Kind, name: c.Name, task: task}
}

// unreversed returns the changes of the record that no store has reported. lacking says that
// some of them should have had undo data.
func (u *hostUndo) unreversed() (items []wire.UndoItem, lacking bool) {
	seen, unnamed := map[itemKey]bool{}, map[itemKey]bool{}
	for _, it := range u.items {
		seen[keyOf(it.Change, it.Task)] = true
		if it.Change.Reversal == wire.ReversalNone || !record.Succeeded(it) {
			unnamed[itemKey{kind: it.Change.Kind, task: it.Task}] = true
		}
	}
	add := func(it wire.UndoItem) {
		key := keyOf(it.Change, it.Task)
		key.missing = it.Change.Reversal != wire.ReversalNone
		if !seen[key] {
			seen[key] = true
			items = append(items, it)
		}
	}
	expected, stored := 0, 0
	for _, s := range slices.Backward(u.steps) {
		kept := u.hasStore(s)
		reversible := s.Omitted > 0
		for _, c := range slices.Backward(s.Changes) {
			switch {
			case c.Reversal != wire.ReversalNone:
				reversible = true
				if !kept {
					it := u.staying(s, c, u.whyNoData(s), true)
					if u.unread == nil {
						it.Detail = wire.DetailNoUndoData
					}
					add(it)
				}
			case c.Observed && kept && u.omitted > 0: // the store has judged it, and omits problems last
			case (!s.Private && !strings.Contains(c.Name, record.Hidden)) || !unnamed[itemKey{kind: c.Kind, task: s.Task}]:
				add(u.staying(s, c, c.Note, isLost(c, kept)))
			}
		}
		if s.NotUndoable != "" {
			task := wire.Change{Kind: wire.ChangeExternal, Name: "task", Reversal: wire.ReversalNone}
			add(u.staying(s, task, s.NotUndoable, !s.OffHost))
		}
		if s.Omitted > 0 && !kept && !slices.Contains(u.awaited, s.User) {
			u.noteGap(u.whyNoData(s))
		}
		if reversible && kept {
			expected++
		}
		lacking = lacking || s.NotUndoable != "" || reversible && !kept
	}
	for _, s := range u.stores {
		stored += len(s.times)
	}
	if stored < expected {
		u.noteGap(fmt.Sprintf("the record has changes of %d tasks, but the host has undo data of only %d", expected, stored))
	}
	for _, l := range u.hostPlan.logins {
		if u.unsure && !l.OffHost {
			u.noteGap(l.NotUndoable)
		} else if u.unsure {
			u.note(l.NotUndoable)
		}
	}
	return items, lacking
}

// staying returns the item of a change that no store reverses. irreversible is false for an effect.
func (u *hostUndo) staying(s change.Step, c wire.Change, reason string, irreversible bool) wire.UndoItem {
	it := wire.UndoItem{Change: c, Task: s.Task, Status: wire.UndoNotReversed, Reason: reason}
	if !irreversible || slices.Contains(u.awaited, s.User) {
		return it
	}

	it.Cause = wire.CauseIrreversible
	if wire.Keeps(u.opt.Keep, c) {
		it.Action = wire.UndoKept
	}
	return it
}

// isLost reports whether a change without a reversal is more than an effect, and no store judges
// it.
func isLost(c wire.Change, hasStore bool) bool {
	if c.Kind == wire.ChangeExternal {
		return strings.HasPrefix(c.Name, wire.HomeRemoval)
	}
	return c.Kind != wire.ChangeProgram && !hasStore
}

// whyNoData says why no store has the changes of a step. A store reports expired data itself.
func (u *hostUndo) whyNoData(s change.Step) string {
	i := slices.IndexFunc(u.logins, func(via *login) bool { return via.BecomeUser == s.User && via.account != "" })
	var then, now string
	if i >= 0 && s.User == "" && !strings.Contains(u.logins[i].User, record.Hidden) {
		then, now = u.logins[i].User, u.logins[i].account
	}

	switch {
	case u.unread != nil:
		return "its undo data cannot be read"
	case then == "root" && now != then:
		return record.NoUndoData + " for " + now + "; it belongs to root, so add --become"
	case then != "" && now != then:
		return record.NoUndoData + " for " + now + "; it belongs to the login " + then + ", so add -e ansible_user=" + then
	case len(u.gaps)+len(u.awaited) > 0:
		return record.NoUndoData
	}
	return record.NoUndoData + ": it was removed, or this is another machine; if it belongs to root or another user, add --become"
}

// omittedFiles returns the files of the record that the stores had no room to report.
func (u *hostUndo) omittedFiles() (files []string) {
	if u.omitted == 0 {
		return nil
	}
	seen := map[string]bool{"": true}
	for _, it := range u.items {
		seen[it.Change.Name] = true
	}
	for _, s := range u.steps {
		for _, c := range s.Changes {
			if c.Kind == wire.ChangeFile && !seen[c.Name] {
				files = append(files, c.Name)
			}
		}
	}
	return files
}

// excuseCacheUpdates marks the items of apt tasks that only updated the package lists or cleaned the cache.
// Agents report any other apt task by its packages, and not as a program.
func (u *hostUndo) excuseCacheUpdates(items []wire.UndoItem) {
	isApt := map[string]bool{} // by the name of a task, which others may share
	for _, s := range u.steps {
		if slices.ContainsFunc(s.Changes, runsApt) {
			earlier, known := isApt[s.Task]
			isApt[s.Task] = (earlier || !known) && slices.Contains([]string{"apt", "package"}, actions.Short(s.Action))
		}
	}
	for i, it := range items {
		if it.Status == wire.UndoNotReversed && isApt[it.Task] && runsApt(it.Change) {
			items[i].Harmless, items[i].Reason = true, "it only updated the package lists or the cache"
		}
	}
}

// runsApt reports whether a change is a run of apt that has ended.
func runsApt(c wire.Change) bool {
	named := (c.Name == "apt-get" || c.Name == "apt") && c.Untracked
	return c.Kind == wire.ChangeProgram && named
}

// hasStore reports whether the user who ran a step still has undo data of the run.
func (u *hostUndo) hasStore(step change.Step) bool {
	reaches := func(l *login) bool {
		hasSameOwner := func(via *login) bool { return via.BecomeUser == step.User && via.owner() == l.owner() }
		return (l.standsIn && step.User == "") || slices.ContainsFunc(u.logins, hasSameOwner)
	}
	return slices.ContainsFunc(u.stores, func(s *store) bool { return slices.ContainsFunc(s.logins, reaches) })
}
