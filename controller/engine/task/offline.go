package task

import (
	"slices"

	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
)

// noteConnected notes that the run has reached the host on which an item acts.
func (it *item) noteConnected() {
	if it.runner.opt.FindOffline {
		it.runner.connected.Store(it.targetName(), true)
	}
}

// LostHost reports whether the task became unreachable after it may have started on its host.
func (o *Outcome) LostHost() bool {
	if len(o.Items) > 0 {
		return slices.ContainsFunc(o.Items, (*Outcome).LostHost)
	}
	return o.Status == events.Unreachable && !o.neverConnected
}

// Offline reports whether a host that is unreachable at a step has been so for the whole run.
func (r *Runner) Offline(host string, step *compile.Step) bool {
	_, connected := r.connected.Load(host)
	return r.opt.FindOffline && !connected && !step.Keywords.Has(playbook.DelegateTo)
}
