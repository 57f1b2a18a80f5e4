package runindex

import (
	"context"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/change/summary"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/wire"
)

// RunChanges is what a run changed. It is shared and must not be modified.
type RunChanges struct {
	*change.Listing
	Groups []*ChangeGroup
	// Affected are the sorted hosts that the run has changed or may have changed.
	Affected []string

	size  int64
	state record.State
}

// ChangeGroup is a change that one task made on some hosts. Without a Kind, it stands for a task
// whose changes are not listed, and Note says why.
type ChangeGroup struct {
	wire.Change
	Task, Path string
	Status     wire.UndoStatus // only for the items of an undo, whose reason is in Note
	Result                     // only for the items of an undo
	Varied     bool            // Before and After are those of the first host, and others differ
	Hosts      []string
}

// Result describes what an undo did with a change.
type Result struct {
	Did      string // see summary.Action
	Noun     string // the word for Kind, or the number of files in the directory Name
	Files    int    // see summary.Line
	Harmless bool
	Command  string         // see summary.Line
	Cause    wire.UndoCause // for which the item stops its host, or would without an override
	Override string         // on a host that a cause leaves alone, what an override would do
}

// LeftAlone is Result.Did on a host that a cause leaves alone.
const LeftAlone = "left alone"

const keptChanges = 3

// ChangesOf returns the changes of a run that the caller may view.
func (h *History) ChangesOf(ctx context.Context, id string) (*RunChanges, error) {
	_, s, err := h.Summary(ctx, id)
	if err != nil {
		return nil, err
	}
	if c, ok := h.changes.Get(id); ok && c.size == s.Size && c.state == s.State {
		return c, nil
	}
	listing, err := change.List(s.Path)
	if err != nil {
		return nil, err
	}
	c := &RunChanges{Listing: listing, Groups: groupChanges(listing.Hosts), Affected: affected(listing, s.End), size: s.Size, state: s.State}
	h.changes.Add(id, c)
	return c, nil
}

// affected also has the hosts whose tasks changed another one, by delegate_to.
func affected(l *change.Listing, end *record.End) (hosts []string) {
	for _, h := range l.Hosts {
		if len(h.Steps) > 0 || l.Incomplete != "" {
			hosts = append(hosts, h.Name)
		}
	}
	if end != nil {
		for _, h := range end.Hosts {
			if h.HasChanges() {
				hosts = append(hosts, h.Host)
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// On returns the groups of one host or, for "", of all.
func (c *RunChanges) On(host string) []*ChangeGroup {
	if host == "" {
		return c.Groups
	}
	return groupChanges(slices.DeleteFunc(slices.Clone(c.Hosts), func(h *change.Host) bool { return h.Name != host }))
}

// grouper merges changes that differ only in their host and their states.
type grouper struct {
	byKey map[groupKey]*ChangeGroup
	list  []*ChangeGroup
}

type groupKey struct {
	wire.Change
	task, path string
	status     wire.UndoStatus
	result     Result
}

func (g *grouper) add(host string, k groupKey) {
	c := k.Change
	k.Before, k.After = "", ""
	group := g.byKey[k]
	if group == nil {
		group = &ChangeGroup{Change: c, Task: k.task, Path: k.path, Status: k.status, Result: k.result}
		g.byKey[k], g.list = group, append(g.list, group)
	}
	if n := len(group.Hosts); n > 0 && group.Hosts[n-1] == host { // a loop has changed it again
		if n == 1 {
			group.Change = record.Fold(group.Change, c)
		}
		return
	}
	group.Varied, group.Hosts = group.Varied || group.Change != c, append(group.Hosts, host)
}

func groupChanges(hosts []*change.Host) []*ChangeGroup {
	g := &grouper{byKey: map[groupKey]*ChangeGroup{}}
	for _, h := range hosts {
		for _, s := range h.Steps {
			add := func(c wire.Change) { g.add(h.Name, groupKey{Change: c, task: s.Task, path: s.Path}) }
			for _, c := range s.Changes {
				add(c)
			}
			if s.NotUndoable != "" {
				add(wire.Change{Reversal: wire.ReversalNone, Note: s.NotUndoable})
			}
			if s.Omitted > 0 {
				add(wire.Change{Note: "more changes than a record lists; the host's store has them"})
			}
		}
	}
	return g.list
}

// UndoItems groups the items of an undo, and of the lockout reverts that a run reports.
func UndoItems(r *record.Report) []*ChangeGroup {
	return groupItems(r, func(u *record.Undone) (lines []summary.Line) {
		commands := summary.CommandsOf(u)
		for _, it := range u.Items {
			lines = append(lines, summary.Line{UndoItem: it, Did: summary.Action(it), Command: strings.Join(commands.Take(it), "\n")})
		}
		return lines
	})
}

// UndoLines is UndoItems with one line for each resource. Unless all is set, files are summarized by directory.
func UndoLines(r *record.Report, all bool) []*ChangeGroup {
	return groupItems(r, func(u *record.Undone) []summary.Line { return summary.HostLines(u, all) })
}

func groupItems(r *record.Report, lines func(*record.Undone) []summary.Line) []*ChangeGroup {
	g := &grouper{byKey: map[groupKey]*ChangeGroup{}}
	add := func(u *record.Undone) {
		for _, l := range lines(u) {
			l.Change.Note = l.Reason
			key := groupKey{Change: l.Change, task: l.Task, status: l.Status}
			key.result = Result{Did: l.Did, Noun: l.Noun(), Files: l.Files, Harmless: record.Harmless(l.UndoItem), Command: l.Command, Cause: l.Cause}
			if u.Refused() && l.Status != wire.UndoUnchanged { // its items say what an override would do
				key.status = wire.UndoNotReversed
				key.result.Did = LeftAlone
				key.result.Override = l.Did
			}
			g.add(u.Host, key)
		}
	}
	byHost := func(a, b *record.Undone) int { return strings.Compare(a.Host, b.Host) }
	for _, u := range slices.SortedStableFunc(slices.Values(r.Undone), byHost) { // not as they finished
		reason := groupKey{Change: wire.Change{Note: u.Reason}, status: wire.UndoNotReversed}
		if u.NotReached {
			reason.result.Did = "not reached"
		}
		if u.Reason != "" {
			g.add(u.Host, reason)
		}
		add(u)
		if u.Omitted > 0 {
			g.add(u.Host, groupKey{Change: wire.Change{Note: "more items than a record lists: " + summary.Omitted(u)}})
		}
	}
	for _, l := range r.Lockouts() {
		add(&record.Undone{Host: l.Host, Items: l.Items})
	}
	return g.list
}

// StateOf returns the state of a run. One with a host that was reverted or not fully undone has not succeeded.
// A check that leaves all its hosts in sync has, even if a run would reload a service.
func StateOf(r *record.Report) record.State {
	if (r.State == record.StateOK || r.State == record.StateChanged) && slices.ContainsFunc(ReversalsOf(r), func(v model.Reversal) bool {
		if v.Lockout {
			return v.Target == r.ID
		}
		return v.State != string(record.HostUndone) && v.State != string(record.HostDeparted)
	}) {
		return record.StateSomeFailed
	}
	if findsNoDifference(r) {
		return record.StateOK
	}
	return r.State
}
