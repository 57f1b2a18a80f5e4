package strategy

import (
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
)

// postponement is the state of a host, while a plan is made, about the handlers of flushes that
// apply may skip. See plan.Trial.Postponed.
type postponement struct {
	flushMayBeSkipped bool                    // of the latest flush
	handlers          map[*playbook.Task]bool // those that are only notified because of such a flush
	isRunning         bool                    // the latest handler that started is one of them
}

// takeNotification ends the notification of a handler that starts on a host, unless apply may skip
// this flush.
func (b *batch) takeNotification(h *host, step *compile.Step) {
	handler, p := step.Task, &h.postponement
	p.isRunning = p.handlers[handler]

	// If the block succeeds at apply, a handler that rescue flushes runs at the next flush.
	if h.exploring() {
		return
	}
	if !p.flushMayBeSkipped {
		delete(b.notified[handler], h.name)
		delete(p.handlers, handler)
		return
	}

	if p.handlers == nil {
		p.handlers = map[*playbook.Task]bool{}
	}
	p.handlers[handler] = true
	if b.notified[handler] == nil { // run_once has removed all hosts
		b.notified[handler] = map[string]bool{}
	}
	b.notified[handler][h.name] = true
}

// notifyDuringFlush notifies a handler for another one. If that one is postponed, so is the
// handler, unless something else has notified it too.
func (b *batch) notifyDuringFlush(handler *playbook.Task, h *host) {
	p := &h.postponement
	isDueAnyway := b.notified[handler][h.name] && !p.handlers[handler]
	b.notifyHost(handler, h)
	if p.isRunning && !isDueAnyway {
		p.handlers[handler] = true
	}
}
