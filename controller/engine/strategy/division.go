package strategy

import (
	"fmt"

	"volant/actions"
	"volant/controller/engine/task"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// division is a play without serial that runs in turns, so that one host is drained at a time.
// Its author expects one batch. So facts are gathered on all hosts first, the variables that list
// the batch have all hosts, and a task with run_once runs in only one turn.
type division struct {
	hosts     []string
	gathering bool // the pass before the turns is running
	gathered  bool

	once map[string][]*task.Outcome // by onceKey, for each time that the task ran
	seen map[string]int             // how often the current turn has come to it
}

// leavesOut reports whether the current pass omits a step. d may be nil.
func (d *division) leavesOut(gathersFacts bool) bool {
	if d == nil {
		return false
	}
	return (d.gathering && !gathersFacts) || (d.gathered && gathersFacts)
}

// onceKey identifies a task in all turns, each of which loads included files anew.
func onceKey(s *compile.Step) string {
	key := fmt.Append(nil, s.Task.Pos, s.Task.ActionName())
	for _, include := range s.Task.Includes() { // their variables have the items of their loops
		key = fmt.Append(key, include.Pos, value.Repr(playbook.Plain(include.Vars)))
	}
	return string(key)
}

// outcomeOf returns what a step with run_once has ended with in an earlier turn, or nil if it has
// to run. d may be nil.
func (d *division) outcomeOf(s *compile.Step) *task.Outcome {
	if d == nil || actions.Short(s.Task.Resolved) == "pause" { // each host needs the wait
		return nil
	}
	key := onceKey(s)
	n := d.seen[key]
	d.seen[key]++
	if n < len(d.once[key]) {
		return d.once[key][n]
	}
	return nil
}

// keep notes the outcome of a step with run_once for later turns. d may be nil.
func (d *division) keep(s *compile.Step, done []finished) {
	if d != nil && len(done) > 0 {
		key := onceKey(s)
		d.once[key] = append(d.once[key], done[0].o)
	}
}

// adoptOnce gives the hosts of a turn what a task with run_once has given those of an earlier one.
func (b *batch) adoptOnce(j *running, o *task.Outcome) {
	if j.step.Task.Handler {
		b.runner.tasks.Report().Note("The handler '%s' has run_once, so it does not run again for %s. With serial, it runs in each batch.", o.Shown.Name, j.h.name)
	}
	if handler := handlerOf(j.step); handler != nil && b.runner.opt.Ledger != nil {
		b.handlerEnded(j, o, handler)
	}
	if !o.RunOnce { // an action such as add_host gives the other hosts nothing
		return
	}

	switch {
	case o.Status == events.Failed && !o.IgnoreErrors:
		b.applyFailure(j, o, &events.Counts{})
	case o.Status == events.OK && o.Loop:
		for _, it := range o.Items {
			b.storeVariables(j, it)
		}
	case o.Status == events.OK:
		b.storeVariables(j, o)
	}
	b.register(j, o)
}
