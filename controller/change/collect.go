package change

import (
	"slices"

	"volant/controller/report/record"
	"volant/wire"
)

// Collector gathers what the sub-tasks of one task, or of one item of its loop, report from a host.
type Collector struct {
	line       record.Changes
	storeBytes int64
	program    wire.Change // the last one
	offHost    bool        // as in record.Changes
	uncovered  string      // why a sub-task that may have acted left no undo data
	certain    bool        // and it did act, whatever changed_when says
}

// Add notes what an agent reported for a sub-task that ran as user.
func (c *Collector) Add(user string, reported *wire.Changes) {
	c.line.User = user
	for _, ch := range reported.List {
		if ch.Kind != wire.ChangeProgram || ch != c.program { // retries repeat it
			c.line.Changes = append(c.line.Changes, ch)
		}
		if ch.Kind == wire.ChangeProgram {
			c.program = ch
		}
	}
	c.line.Omitted += min(max(reported.Omitted, 0), 1<<20)
	c.storeBytes = max(c.storeBytes, reported.StoreBytes)
	if len(c.line.Changes) > 2*wire.MaxChanges { // a task with many retries
		c.line.Bound()
	}
}

// Uncovered notes that something ran without undo data. It counts if the task ends as changed or
// lost, or if certain is set.
func (c *Collector) Uncovered(reason string, certain bool) {
	c.uncovered, c.certain = reason, c.certain || certain
	c.offHost = false
}

// UncoveredOffHost is Uncovered for what ran on the controller or in an action plugin.
func (c *Collector) UncoveredOffHost(reason string, certain bool) {
	c.Uncovered(reason, certain)
	c.offHost = true
}

// Lost notes that the result of a sub-task did not arrive from an agent that keeps undo data.
func (c *Collector) Lost(user, module string) {
	c.Add(user, &wire.Changes{List: []wire.Change{{
		Kind: wire.ChangeProgram, Name: module, Reversal: wire.ReversalNone,
		Note: "its result did not arrive, so its effects are unknown; the host may have undo data for some of them",
	}}})
}

// Rebooted replaces the commands of a reboot by one change.
func (c *Collector) Rebooted() {
	if c.uncovered == "" {
		c.dropPrograms()
		c.line.Changes = append(c.line.Changes, wire.Change{Kind: wire.ChangeExternal, Name: "reboot", Reversal: wire.ReversalNone, Note: "a reboot cannot be reversed"})
	}
}

func (c *Collector) dropPrograms() {
	c.line.Changes = slices.DeleteFunc(c.line.Changes, isProgram)
}

// Ending is how a task ended on a host.
type Ending struct {
	Changed bool
	Failed  bool
	Lost    bool // it ended without the result of a sub-task that may have acted
	// Silenced says that a module reported a change, and the task has changed_when: false.
	Silenced bool
	// Command returns the task's command line, if any, and whether the task only reads. It may be
	// nil, and may be called after the task has ended.
	Command func() (line string, readsOnly bool)
}

// mayHaveFailedHalfway reports whether a task has failed, and is not known to only read.
func (e Ending) mayHaveFailedHalfway() bool {
	if !e.Failed || e.Command == nil {
		return e.Failed
	}
	_, readsOnly := e.Command()
	return !readsOnly
}

// Empty reports whether there is nothing to record, however the task ends.
func (c *Collector) Empty() bool {
	return len(c.line.Changes) == 0 && c.line.Omitted == 0 && c.uncovered == ""
}

// Record writes what a task changed on host to the record. owner is the task's own host, which
// differs under delegate_to.
func (t *Tracker) Record(host, owner string, task Task, c *Collector, end Ending) {
	l := &c.line
	l.Task, l.Host, l.Private = task.ID, host, task.Private

	if !end.Changed && !end.Lost && !end.mayHaveFailedHalfway() {
		if end.Silenced && c.program.Kind != "" && end.Command != nil {
			line := record.Changes{Task: task.ID, Host: host, User: l.User, Private: task.Private, Changes: []wire.Change{c.program}}
			t.recordSilenced(t.silenced.add(silencedTask{line: line, owner: owner, command: end.Command}))
		}
		c.dropPrograms()
	}

	if c.certain || end.Changed || end.Lost {
		l.NotUndoable, l.OffHost = c.uncovered, c.offHost
	}
	if len(l.Changes) == 0 && l.Omitted == 0 && l.NotUndoable == "" {
		return
	}

	if end.Command != nil && slices.ContainsFunc(l.Changes, isProgram) {
		l.Command, l.ReadsOnly = end.Command()
	}
	if task.Marked {
		l.Command = ""
		for i := range l.Changes {
			if c := &l.Changes[i]; c.Kind != wire.ChangeUnit && c.Kind != wire.ChangePackage {
				c.Before, c.After = "", ""
			}
		}
	}
	if !onlyReloadsUnits(l) {
		t.recordSilenced(t.silenced.hostChanged(host))
	}
	t.write(l, owner, c.storeBytes)
}

func isProgram(c wire.Change) bool { return c.Kind == wire.ChangeProgram }

func (t *Tracker) write(l *record.Changes, owner string, storeBytes int64) {
	t.opt.Record.Changes(l, owner)
	if m := t.opt.Metrics; m != nil {
		n := (&Host{Steps: []Step{{Changes: l.Changes, NotUndoable: l.NotUndoable}}}).Count()
		m.Changed(string(wire.ReversalExact), n.Exact)
		m.Changed(string(wire.ReversalCounter), n.Counter)
		m.Changed(string(wire.ReversalNone), n.None)
		m.Changed("unlisted", l.Omitted)
		m.UndoStore(storeBytes)
	}
}
