package fleet

import (
	"context"
	"fmt"
	"time"

	"volant/internal/shorten"
	"volant/wire"
	"volant/wire/frame"
)

const (
	// overlapTimeout bounds how long a host waits for the task of an earlier run of the job. That
	// task is never stopped, because half a migration is worse than a late run.
	overlapTimeout = time.Hour
	// The pause before the agent is asked again grows with the time that the host has waited.
	minOverlapPause = 100 * time.Millisecond
	maxOverlapPause = 5 * time.Second
	// maxOverlapText bounds the agent's description of the task.
	maxOverlapText = 200
)

// awaitEarlierRun pauses after the agent has refused a sub-task with wire.FaultOverlap. It returns
// nil when the sub-task is to be sent again. All sub-tasks of a link share one time limit.
func (l *hostLink) awaitEarlierRun(ctx context.Context, refusal *wire.Fault) error {
	l.mu.Lock()
	first := l.waitingSince.IsZero()
	if first {
		l.waitingSince = time.Now()
	}
	waited := time.Since(l.waitingSince)
	l.mu.Unlock()

	task := shorten.Text(refusal.Text, maxOverlapText, "...")
	if waited >= overlapTimeout {
		err := fmt.Errorf("after an hour, %s; wait until it ends or stop it, and run the job again", task)
		return &Unreachable{Host: l.name, Err: err}
	}
	if first {
		l.f.warn(fmt.Sprintf("Waiting up to an hour for an earlier run of this job on %s: %s.", l.name, task))
	}

	select {
	case <-time.After(min(max(waited/4, minOverlapPause), maxOverlapPause)):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// deliverInTurn is deliver, repeated for as long as an earlier run of the job has a task on the
// host. interrupt ends that wait even if ctx lasts, as it does for Request.Finishing.
func (x *exchange) deliverInTurn(ctx, interrupt context.Context) (*wire.Outcome, error) {
	for {
		out, err := x.deliver(ctx)
		if err != nil || out.Fault == nil || out.Fault.Code != wire.FaultOverlap {
			return out, err
		}

		x.sent = nil
		x.flushed.Store(false)
		if err := x.l.awaitEarlierRun(interrupt, out.Fault); err != nil {
			if interrupt.Err() != nil { // without an outcome, a resumed run would take it for lost
				x.ans.Outcome = &wire.Outcome{Fault: &wire.Fault{Code: wire.FaultCancelled, Text: "canceled before it started"}}
				x.ans.Body, _ = frame.Marshal(x.ans.Outcome) // it has only plain fields
			}
			return nil, err
		}
	}
}
