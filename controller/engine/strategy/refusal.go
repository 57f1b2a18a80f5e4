package strategy

import (
	"volant/controller/engine/task"
	"volant/controller/report/events"
)

// abort fails the host on which a plan refused a task, or all that it ran for, for the rest of the
// run. They still run the always sections of the blocks around the task.
func (b *batch) abort(j *running, o *task.Outcome) {
	o.Status, o.IgnoreErrors = events.Failed, false
	for _, name := range b.targets(j, o) {
		h := b.byName[name]
		h.cursor.Abort()
		h.next = nil
		b.runner.aborted[name] = true
		b.remove(name)
		b.countAborted(h)
	}
}

// countAborted counts an aborted host as failed once it has no steps left. Counting it earlier
// would let max_fail_percentage end the play before its always sections.
func (b *batch) countAborted(h *host) {
	if b.runner.aborted[h.name] && b.nextStep(h) == nil {
		b.runner.failed[h.name] = true
	}
}
