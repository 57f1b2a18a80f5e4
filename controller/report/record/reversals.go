package record

import (
	"cmp"
	"maps"
	"slices"

	"volant/wire"
)

// reversals is the part of a report about undo and the lockout timer.
type reversals struct {
	// Undone has the results of volant undo.
	Undone []*Undone
	// Untested has the hosts of each warning about settings that no login has tested.
	Untested map[string][]string
	lockouts map[[2]string]*Lockout // the last line, by run and host
}

func (b *Builder) reversal(line Line) {
	var items []wire.UndoItem
	switch l := line.(type) {
	case *Undone:
		l.Classify()
		b.out.Undone, items = append(b.out.Undone, l), l.Items
		b.weigh(200, l.Host, l.Reason)
		b.weigh(0, l.OmittedIn...)
		for _, c := range l.Commands {
			b.weigh(50, c.Task, c.Program, c.Text)
		}
	case *Lockout:
		if b.out.lockouts == nil {
			b.out.lockouts = map[[2]string]*Lockout{}
		}
		b.out.lockouts[[2]string{l.Run, l.Host}], items = l, l.Items
		b.addUntested(l)
		b.weigh(200, l.Host, l.Reason)
	}
	for _, it := range items {
		b.weigh(250, it.Task, it.Reason, string(it.Action), it.Change.Name, it.Change.Before, it.Change.After, it.Change.Note)
	}
}

func (b *Builder) addUntested(l *Lockout) {
	for _, text := range l.Warnings {
		if b.out.Untested == nil {
			b.out.Untested = map[string][]string{}
		}
		b.out.Untested[text] = append(b.out.Untested[text], l.Host)
		b.weigh(50, l.Host, text)
	}
}

// Lockouts returns the last state of each timer, by run and host, without the disarmed ones of
// this run. While the run is in progress, its armed timers are left out too.
func (r *Report) Lockouts() []*Lockout {
	list := slices.DeleteFunc(slices.Collect(maps.Values(r.lockouts)), func(l *Lockout) bool {
		return l.Run == r.ID && (l.State == LockoutDisarmed || l.State == LockoutArmed && r.State == StateRunning)
	})
	if len(list) > 0 {
		disarmed := r.DisarmedLater()
		list = slices.DeleteFunc(list, func(l *Lockout) bool {
			_, found := slices.BinarySearch(disarmed, l.Host)
			return found && l.Run == r.ID && !l.State.Ended()
		})
	}
	slices.SortFunc(list, func(a, b *Lockout) int { return cmp.Or(cmp.Compare(a.Run, b.Run), cmp.Compare(a.Host, b.Host)) })
	return list
}

// Recaps are how the hosts did: as the end of the run says, or as far as it went. A host whose
// timer was not disarmed, that was not fully undone, or that is still drained has not succeeded.
func (r *Report) Recaps() []*HostRecap {
	recaps, bad := r.markLost(r.recaps()), map[string]bool{}
	for _, l := range r.Lockouts() {
		bad[l.Host] = bad[l.Host] || l.Run == r.ID
	}
	for _, u := range r.Undone {
		bad[u.Host] = bad[u.Host] || u.Incomplete()
	}
	for _, host := range StillDrained(r.Health) {
		bad[host] = bad[host] || r.State != StateRunning
	}
	if len(bad) == 0 {
		return recaps
	}
	recaps = slices.Clone(recaps)
	for i, h := range recaps {
		if bad[h.Host] && h.Failed+h.Unreachable == 0 {
			recaps[i] = new(*h)
			recaps[i].Failed = 1
		}
	}
	return recaps
}

// UndoResult returns the UndoResult of the run.
func (r *Report) UndoResult() UndoState {
	var states []UndoState
	for _, u := range r.Undone {
		states = append(states, u.State)
	}
	return UndoResult(r.State, states)
}
