package strategy

import (
	"volant/controller/engine/task"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
)

// unfinishedTasks tells the ledger about tasks that may have made a part of their change. It is
// for runs without a plan, since a plan lists their handlers beforehand.
type unfinishedTasks struct{ *batch }

// track makes the handlers of such a task due.
func (b unfinishedTasks) track(h *host, s *compile.Step, outcomes []*task.Outcome) {
	ledger := b.runner.opt.Ledger
	if ledger == nil || !ledger.Unplanned() {
		return
	}
	notify := playbook.TextList(s.Keywords.Value(playbook.Notify)) // a template matches no handler
	for _, o := range outcomes {
		notify = append(notify, o.Notify...)
	}
	change := b.ledgerStep(s).FollowUp
	change.Handlers = b.handlerKeys(notify)
	change.Uncertain = true
	if len(change.Handlers) > 0 {
		ledger.Host(h.name).Changed(change, "")
	}
}

// trackInterrupted calls track for the tasks that are still running when a batch ends.
func (b unfinishedTasks) trackInterrupted() {
	for _, h := range b.hosts {
		if s := h.cursor.Taken(); h.busy && s != nil {
			b.track(h, s, nil)
		}
	}
}

// reportLateChanges shows and counts the changes that package managers have finished after an
// interrupt. The drivers must have ended.
func (b unfinishedTasks) reportLateChanges() {
	for _, h := range b.members {
		o := h.late
		if o == nil || o.Status == events.Failed || o.Status == events.Unreachable || !task.IsChanged(o.Value) {
			continue
		}
		n := b.runner.stats.Host(h.name)
		n.OK++
		n.Changed++
		b.runner.opt.Bus.Event(events.Result{Host: h.name, Task: o.Shown, Outcome: &o.Outcome})
	}
}
