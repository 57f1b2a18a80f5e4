package dispatch

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/reconcile"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/holds"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/rollouts"
)

// Queue is safe for concurrent use.
type Queue struct {
	*core.Env
	Executor   *executor.Executor
	Requests   *requests.Service
	Holds      *holds.Service
	Rollouts   *rollouts.Service
	Reconciler *reconcile.Service

	behindSince atomic.Pointer[time.Time] // the start of the oldest pass that has not succeeded
	tasks       tasks
	yielding    core.Local[time.Time] // since when a request is left to a server with less load
	voidChecks  core.Local[voidCheck]
}

// StartLateClock starts the clock of Late, although Run may be called later.
func (dq *Queue) StartLateClock() { dq.behindSince.CompareAndSwap(nil, new(dq.Now())) }

// Late is how long the queue has been behind. Runs that wait for other runs, a window or an
// approval do not count.
func (dq *Queue) Late() time.Duration {
	if since := dq.behindSince.Load(); since != nil {
		return max(0, dq.Now().Sub(*since))
	}
	return 0
}

// pass advances all open requests. It returns the time until the next pass, or 0 if only an event
// can change anything. It writes only what has changed, because all servers share one writer.
func (dq *Queue) pass(ctx context.Context) (time.Duration, error) {
	dq.StartLateClock()
	dq.tasks.collect()
	next, err := dq.decide(ctx)
	retry, failures := dq.tasks.sweep()
	if dq.DB.Shared() { // a server that dies sends no notification
		next = sooner(next, core.PollInterval)
	}
	err = errors.Join(err, failures)
	if err == nil {
		dq.behindSince.Store(nil)
	}
	return sooner(next, retry), err
}

// decide advances each open request, and then starts those that can start.
func (dq *Queue) decide(ctx context.Context) (next time.Duration, failures error) {
	if err := dq.link(ctx); err != nil {
		return 0, err
	}
	open, err := dq.DB.OpenRequests(ctx)
	if err != nil {
		return 0, err
	}
	var progress map[int64]*store.RequestRun
	if slices.ContainsFunc(open, func(q *model.Request) bool { return q.State == model.RequestRunning }) {
		if progress, err = dq.DB.ProgressOfRunning(ctx); err != nil {
			return 0, err
		}
	}

	dq.Executor.Processes.Prune(open, func(p *executor.Process) bool { return p.Child == nil })
	dq.Requests.Prune(open)
	dq.yielding.Prune(open, nil)
	dq.voidChecks.Prune(open, nil)

	var queued, running []*model.Request
	for _, q := range open {
		var exited bool
		err := core.ForRequest(q, func() (err error) {
			exited, err = dq.advance(ctx, q, progress[q.ID])
			return errors.Join(err, dq.advancePlan(ctx, q, open))
		})
		if core.StopsPass(ctx, err) {
			return 0, err
		}
		failures = errors.Join(failures, err)

		if q.State == model.RequestQueued && err == nil {
			queued = append(queued, q)
		} else if countsAsRunning(q, exited) {
			running = append(running, q)
		}
		next = core.PollInterval
	}

	soon, err := dq.startQueued(ctx, queued, running)
	if soon {
		next = yieldFor / 2
	}
	return next, errors.Join(err, failures)
}

// countsAsRunning reports whether queued requests must take a request into account as running.
// exited is as in supervise.
func countsAsRunning(q *model.Request, exited bool) bool {
	if q.State != model.RequestRunning {
		return false
	}
	if !exited {
		return true
	}

	// Its process is gone, but it may still leave a hold or a plan that the next run depends on.
	return holds.MayLockOut(q) || q.Options.PlanFor != 0
}

// advance does what is due for an open request, except to start or plan it. p and exited are as in
// supervise.
func (dq *Queue) advance(ctx context.Context, q *model.Request, p *store.RequestRun) (exited bool, err error) {
	if q.Delegated {
		return false, nil
	}
	if q.State == model.RequestRunning {
		return dq.supervise(ctx, q, p)
	}

	err = errors.Join(dq.cancelNeedlessRetry(ctx, q), dq.expire(ctx, q))
	dq.listForApprover(ctx, q)
	dq.watchForVoid(ctx, q)
	return false, err
}
