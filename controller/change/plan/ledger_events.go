package plan

import (
	"slices"

	"volant/controller/report/record"
)

// Start notes that a task starts.
func (h *HostLedger) Start(task string) { h.running = task }

// Failed notes that the running task has failed. partly says that it may have made a part of its change.
func (h *HostLedger) Failed(partly bool) {
	for _, f := range h.possible {
		if partly && f.Task == h.running && h.find(f.Task) == nil {
			h.followUps = append(h.followUps, &followUp{FollowUp: f, reached: true})
		}
	}
	h.running = ""
}

// Inherits reports whether an earlier run has left handlers due.
func (h *HostLedger) Inherits() bool {
	return slices.ContainsFunc(h.followUps, func(f *followUp) bool { return f.earlier && len(f.Handlers) > 0 })
}

// Changed notes a change and the work that it causes. by is the handler that made it, or "".
func (h *HostLedger) Changed(change record.FollowUp, by string) {
	for _, f := range h.followUps { // by does not run again, so its handlers take its place
		if f.reached && slices.Contains(f.Handlers, by) {
			f.Handlers = union(f.Handlers, change.Handlers)
		}
	}
	f := h.find(change.Task)
	if f == nil {
		f = &followUp{}
		h.followUps = append(h.followUps, f)
	}
	change.Handlers, change.Run = union(f.Handlers, change.Handlers), f.Run
	f.FollowUp = change
	h.reach(f, change.Task)
	if h.ledger.unplanned { // with a plan, the record has had the change from the start
		h.ledger.progressed = append(h.ledger.progressed, h.name)
	}
}

// Replay is what an earlier run has left undone for a task.
type Replay struct {
	Handlers []string
	// Changed says that the registered result counts as changed, for the items that the plan lists.
	// AllItems extends that to the others.
	Changed, AllItems bool
}

// Replay notes that a task has ended without failing, and returns what is due for it.
func (h *HostLedger) Replay(t record.FollowUp, skipped, loop bool) (r Replay) {
	h.running = ""
	for _, f := range h.followUps {
		same := f.Task == t.Task
		if f.Run != "" {
			same = f.Play == t.Play && f.Name == t.Name
		}
		if !same || !f.earlier {
			continue
		}
		h.reach(f, t.Task)
		f.Uncertain = f.Uncertain && !f.planned
		r.Handlers = union(r.Handlers, f.Handlers)
		if f.Registered && (!skipped || !f.Uncertain) {
			r.Changed, r.AllItems = true, r.AllItems || f.Run != "" || skipped && !loop
		}
	}
	return r
}

// Replayed notes that the handler with this ID is notified because it was due.
func (h *HostLedger) Replayed(id string) { h.replayed[id] = true }

// Read notes that a task has completed. After the last task that tests a result, that result no
// longer counts as changed in later runs.
func (h *HostLedger) Read(task string) {
	for _, f := range h.followUps {
		i := slices.Index(f.readers, task)
		if i < 0 {
			continue
		}
		if f.readers = slices.Delete(f.readers, i, i+1); len(f.readers) == 0 {
			f.Registered = false
			h.ledger.progressed = append(h.ledger.progressed, h.name)
		}
	}
}

// Expect notes a task of a new plan and the work that it may cause. uses are the words in its
// conditions, and sets the variables that it sets.
func (h *HostLedger) Expect(t record.FollowUp, uses, sets []string) {
	var sources []int
	for _, word := range uses {
		sources = append(sources, h.sources[word]...)
	}
	if t.Registered || len(t.Handlers) > 0 {
		i := slices.IndexFunc(h.expected, func(e record.FollowUp) bool { return e.Task == t.Task })
		if i < 0 {
			i, h.expected = len(h.expected), append(h.expected, t)
		}
		h.expected[i].Handlers = union(h.expected[i].Handlers, t.Handlers)
		sources = append(sources, i)
	}
	slices.Sort(sources)
	sources = slices.Compact(sources)
	for _, i := range sources {
		if e := &h.expected[i]; e.Task != t.Task && !slices.Contains(e.Readers, t.Task) {
			e.Readers = append(e.Readers, t.Task)
		}
	}
	for _, name := range sets {
		h.sources[name] = sources
	}
}

// Ran notes that a handler has completed.
func (h *HostLedger) Ran(play, handler string) {
	h.ran[[2]string{play, handler}] = true
	for _, f := range h.followUps {
		if f.reached && f.Play == play {
			f.Handlers = slices.DeleteFunc(f.Handlers, func(name string) bool { return name == handler })
		}
	}
	h.ledger.progressed = append(h.ledger.progressed, h.name)
}

// Overdue returns the handlers of a play that an earlier run left due and this run has not run.
// It is for the end of the play, since the run may never reach the tasks that notified them.
func (h *HostLedger) Overdue(play string) (handlers []string) {
	for _, f := range h.followUps {
		if f.earlier && f.Play == play {
			f.Handlers = h.notRun(f)
			f.reached = true
			handlers = union(handlers, f.Handlers)
		}
	}
	return handlers
}

func (h *HostLedger) notRun(f *followUp) []string {
	if f.Handler && f.Uncertain && !f.reached { // nothing has notified that handler
		return nil
	}
	return slices.DeleteFunc(slices.Clone(f.Handlers), func(name string) bool { return h.ran[[2]string{f.Play, name}] })
}

// Complete notes that the host has run all plays without failing, so that nothing remains due. It
// returns the due handlers that the plays did not have. fatal says that the host must fail for that.
func (h *HostLedger) Complete() (lost []string, fatal bool) {
	for _, f := range h.followUps {
		if names := h.notRun(f); f.earlier && len(names) > 0 {
			lost, fatal = union(lost, names), fatal || h.ledger.Write != nil && f.Run == "" && (f.planned || !f.Uncertain)
		}
	}
	h.followUps = nil
	for _, f := range h.possible {
		h.followUps = append(h.followUps, &followUp{FollowUp: record.FollowUp{Task: f.Task}})
	}
	return lost, fatal
}

// Due returns the handlers that are certain to be due after a run that is not a check.
func (h *HostLedger) Due() (handlers []string) {
	for _, f := range h.followUps {
		if !f.Uncertain && h.ledger.Write != nil {
			handlers = union(handlers, f.Handlers)
		}
	}
	return handlers
}
