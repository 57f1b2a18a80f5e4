package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"volant/controller/record"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/queue"
	"volant/controller/server/store"
)

// Cancel cancels a pending request or interrupts its run, for the user of ctx.
func (e *Executor) Cancel(ctx context.Context, id int64) error {
	q, err := e.Request(ctx, id)
	if err != nil {
		return err
	}
	if err := e.mayCancel(ctx, q); err != nil {
		return err
	}
	if q.Delegated {
		return e.Act(ctx, id, model.PipelineCancel, "")
	}
	user := auth.From(ctx)
	switch message := "Canceled by " + user.Name + "."; {
	case q.State.Pending():
		err = e.apply(ctx, q, queue.Cancel, because(model.CauseCanceled, message))
	case q.State == model.RequestRunning:
		err = e.stop(ctx, q, model.CauseCanceled, message)
	default:
		return model.Conflict("This run has already finished.")
	}
	if errors.Is(err, store.ErrRequestChanged) { // it has just started or ended
		return e.Cancel(ctx, id)
	}
	if err == nil {
		e.Access.Log(ctx, "run cancelled", q.FullName(), q.Run)
	}
	return ignoring(err, errDoubleClick)
}

// stop interrupts a run on whichever server has it. The cause is stored first, so that the run is
// not retried. A run of this server is interrupted even if that write fails.
func (e *Executor) stop(ctx context.Context, q *model.Request, cause model.Cause, message string) error {
	own := e.Cluster.Is(q.Server) && (q.Run != "" || e.localOf(q).child != nil)
	err := e.apply(ctx, q, queue.Interrupt, func(next *model.Request) {
		next.Cause, next.Error = cause, message
		if next.Interrupts++; own {
			next.InterruptsSent = next.Interrupts
		}
	})
	if own && !errors.Is(err, store.ErrRequestChanged) {
		if err := e.interruptOnce(q); err != nil {
			return err
		}
	}
	return err
}

// sendInterrupts interrupts a run that was canceled through another server, or before it had a process.
func (e *Executor) sendInterrupts(ctx context.Context, q *model.Request) error {
	if q.Interrupts == q.InterruptsSent || ignoring(e.interruptOnce(q), errDoubleClick) != nil {
		return nil // after an error, the run has ended or the next pass finds its process
	}
	return e.apply(ctx, q, queue.Interrupt, func(next *model.Request) { next.InterruptsSent = max(next.InterruptsSent, q.Interrupts) })
}

var errDoubleClick = errors.New("the run has just been interrupted")

// interruptOnce ignores a double click: a second interrupt would leave hosts in the middle of a task.
func (e *Executor) interruptOnce(q *model.Request) (err error) {
	e.update(q, func(l *local) {
		if e.Now().Sub(l.interrupted).Abs() < doubleClickWithin {
			err = errDoubleClick
		} else if err = e.interrupt(q, l.child); err == nil {
			l.interrupted = e.Now()
		}
	})
	return err
}

// stopWithin is how long a run may take to end after an interrupt.
const stopWithin = time.Minute

// enforceLimits interrupts a run that exceeds the timeout or stop_above of its spec or of its job.
func (e *Executor) enforceLimits(ctx context.Context, q *model.Request) {
	if q.Run == "" {
		return
	}
	why := e.exceeded(ctx, q, q.Rules)
	if current := e.conditions(q).Rules; why == "" && current != nil {
		why = e.exceeded(ctx, q, *current)
	}
	switch last := e.localOf(q).interrupted; {
	case why == "" || e.Now().Sub(last) < stopWithin:
	case !last.IsZero() || q.Interrupts > 0:
		_ = e.interruptOnce(q) // the second interrupt ends it at once; it may have ended already
	default:
		if err := e.stop(ctx, q, model.CauseStopped, "The server ended it: "+why+"."); err != nil {
			e.Log.Warn("Stopping a run failed", "run", q.Run, "error", err)
			return
		}
		e.Access.Log(ctx, "run interrupted", q.Run, why)
	}
}

// exceeded names the limit of r that a run has exceeded, or returns "".
func (e *Executor) exceeded(ctx context.Context, q *model.Request, r model.Rules) (why string) {
	started := q.Started
	if l := e.localOf(q); !l.started.IsZero() {
		started = l.started
	}
	if queue.Yields(q) {
		r.Timeout = cmp.Or(r.Timeout, watchTimeout)
	}
	if r.Timeout > 0 && e.Now().Sub(started) > r.Timeout {
		return "it exceeded the timeout of " + r.Timeout.String()
	}
	if p := q.Options.Parent; p != nil && p.Kind == model.StageSlice {
		return e.slicesExceeded(ctx, q, r)
	}
	if run := e.Live.Get(q.Run); run != nil && q.Options.Undo == nil && (r.StopAboveHosts > 0 || r.StopAbovePercent > 0) {
		run.View(func(report *record.Report, _ uint64) {
			c, all := record.Count(report.Recaps()), hostCount(report)
			bad := c.Failed + c.Unreachable
			if tooManyFailed(r, bad, all) {
				if why = fmt.Sprintf("it failed on %d hosts", bad); bad == 1 {
					why = "it failed on 1 host"
				}
			}
		})
	}
	return why
}

// hostCount returns the number of hosts that a run is known to have, including later batches of its plays.
func hostCount(r *record.Report) int {
	n := len(r.Recaps())
	for _, t := range r.Tasks {
		n = max(n, t.Play.Total, len(t.Play.Hosts))
	}
	return n
}

func tooManyFailed(r model.Rules, bad, all int) bool {
	return r.StopAboveHosts > 0 && bad > r.StopAboveHosts || r.StopAbovePercent > 0 && all > 0 && 100*float64(bad)/float64(all) > r.StopAbovePercent
}
