package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
)

// Cancel cancels a pending request or interrupts its run, for the user of ctx.
func (dq *Queue) Cancel(ctx context.Context, id int64) error {
	q, err := dq.Requests.Request(ctx, id)
	if err != nil {
		return err
	}
	if err := dq.Requests.RequireCancel(ctx, q); err != nil {
		return err
	}
	if q.Delegated {
		return dq.Rollouts.Act(ctx, id, model.PipelineCancel, "")
	}

	user := auth.From(ctx)
	message := "Canceled by " + user.Name + "."
	switch {
	case q.State.Pending():
		err = dq.Requests.Apply(ctx, q, queue.Cancel, requests.Because(model.CauseCanceled, message))
	case q.State == model.RequestRunning:
		err = dq.stop(ctx, q, model.CauseCanceled, message)
	default:
		return model.Conflict("This run has already finished.")
	}

	if errors.Is(err, store.ErrRequestChanged) { // it has just started or ended
		return dq.Cancel(ctx, id)
	}
	if err == nil {
		dq.Requests.Audit(ctx, "run cancelled", q, q.Run)
	}
	return core.Ignore(err, executor.ErrDoubleClick)
}

// stop interrupts a run on whichever server has it. The cause is stored first, so that the run is
// not retried. A run of this server is interrupted even if that write fails.
func (dq *Queue) stop(ctx context.Context, q *model.Request, cause model.Cause, message string) error {
	own := dq.Cluster.Is(q.Server) && (q.Run != "" || dq.Executor.Processes.Get(q).Child != nil)
	err := dq.Requests.Apply(ctx, q, queue.Interrupt, func(next *model.Request) {
		next.Cause = cause
		next.Error = message
		next.TimedOut = q.TimedOut
		next.Interrupts++
		if own {
			next.InterruptsSent = next.Interrupts
		}
	})
	if !own || errors.Is(err, store.ErrRequestChanged) {
		return err
	}

	sendErr := dq.Executor.InterruptOnce(q)
	if err != nil || core.Ignore(sendErr, executor.ErrDoubleClick) == nil {
		return cmp.Or(sendErr, err)
	}
	// Unless the run has ended, sendInterrupts tries again.
	return dq.Requests.Apply(ctx, q, queue.Interrupt, func(next *model.Request) { next.InterruptsSent = next.Interrupts - 1 })
}

// sendInterrupts interrupts a run that was canceled through another server, or before it had a process.
func (dq *Queue) sendInterrupts(ctx context.Context, q *model.Request) error {
	if q.Interrupts == q.InterruptsSent || core.Ignore(dq.Executor.InterruptOnce(q), executor.ErrDoubleClick) != nil {
		return nil // after an error, the run has ended or the next pass finds its process
	}
	return dq.Requests.Apply(ctx, q, queue.Interrupt, func(next *model.Request) { next.InterruptsSent = max(next.InterruptsSent, q.Interrupts) })
}

// stopWithin is how long a run may take to end after an interrupt.
const stopWithin = time.Minute

// enforceLimits interrupts a run that exceeds the timeout or stop_above of its spec or of its job.
func (dq *Queue) enforceLimits(ctx context.Context, q *model.Request) {
	if q.Run == "" {
		return
	}

	why := dq.exceeded(ctx, q, q.Rules)
	if current := dq.Requests.Conditions(q).Rules; why == "" && current != nil {
		why = dq.exceeded(ctx, q, *current)
	}

	switch last := dq.Executor.Processes.Get(q).Interrupted; {
	case why == "" || dq.Now().Sub(last) < stopWithin:
	case !last.IsZero() || q.Interrupts > 0:
		_ = dq.Executor.InterruptOnce(q) // the second interrupt ends it at once; it may have ended already
	default:
		if err := dq.stop(ctx, q, model.CauseStopped, "The server ended it: "+why+"."); err != nil {
			dq.Log.Warn("Stopping a run failed", "run", q.Run, "error", err)
			return
		}
		dq.Requests.Audit(ctx, "run interrupted", q, q.Run+": "+why)
	}
}

// exceeded names the limit of r that a run has exceeded, or returns "". It sets q.TimedOut.
func (dq *Queue) exceeded(ctx context.Context, q *model.Request, r model.Rules) (why string) {
	started := q.Started
	if l := dq.Executor.Processes.Get(q); !l.Started.IsZero() {
		started = l.Started
	}
	if queue.Yields(q) {
		r.Timeout = cmp.Or(r.Timeout, watchTimeout)
	}
	if r.Timeout > 0 && dq.Now().Sub(started) > r.Timeout {
		q.TimedOut = true
		return "it exceeded the timeout of " + r.Timeout.String()
	}

	if p := q.Options.Parent; p != nil && p.Kind == model.StageSlice {
		why, _ = dq.Rollouts.SlicesExceeded(ctx, q, r) // it is running; after an error, the next pass counts again
		return why
	}

	run := dq.Live.Get(q.Run)
	hasLimit := r.StopAboveHosts > 0 || r.StopAbovePercent > 0
	isUndo := q.Options.Undo != nil // it restores as many hosts as it can
	if run == nil || isUndo || !hasLimit {
		return ""
	}

	run.View(func(report *record.Report, _ uint64) {
		c := record.Count(report.Recaps())
		all := hostCount(report)
		bad := c.Failed + c.Unreachable - record.CountOffline(report.Recaps())
		if runspec.TooManyFailed(r, bad, all) {
			why = fmt.Sprintf("it failed on %d hosts", bad)
			if bad == 1 {
				why = "it failed on 1 host"
			}
		}
	})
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

// watchTimeout ends the check of a hint if its job has no timeout. Hosts are not trusted, and one could keep it running.
const watchTimeout = 30 * time.Minute
