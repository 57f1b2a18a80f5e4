// Package dispatch is the loop of the queue: it starts admitted requests on one of the servers,
// supervises their runs and closes them. Services connects it to the other services.
package dispatch

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"volant/controller/server/core"
	"volant/controller/server/executor"
	"volant/controller/server/holds"
	"volant/controller/server/model"
	"volant/controller/server/reconcile"
	"volant/controller/server/requests"
	"volant/controller/server/rollouts"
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
	listings    atomic.Int32              // requests whose hosts are being listed
	waiting     core.Local[waiting]
}

// waiting is what this server knows about a pending request.
type waiting struct {
	yielding time.Time      // since when it is left to a server with less load
	listing  bool           // its hosts are being listed
	fresh    *model.Listing // one that this server has made since the last pass
}

// Awaited starts the clock of Late, although Run may be called later.
func (dq *Queue) Awaited() { dq.behindSince.CompareAndSwap(nil, new(dq.Now())) }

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
func (dq *Queue) pass(ctx context.Context) (next time.Duration, err error) {
	dq.Awaited()
	if err := dq.link(ctx); err != nil {
		return 0, err
	}
	open, err := dq.DB.OpenRequests(ctx)
	if err != nil {
		return 0, err
	}
	dq.Executor.Processes.Prune(open, func(p *executor.Process) bool { return p.Child == nil })
	dq.Requests.Plans.Prune(open, nil)
	dq.waiting.Prune(open, nil)
	var queued, running []*model.Request
	var failures error // of single requests
	for _, q := range open {
		var exited bool
		err := core.ForRequest(q, func() (err error) {
			if q.Delegated {
				return nil
			}
			if q.State == model.RequestRunning {
				exited, err = dq.supervise(ctx, q)
			} else if err = dq.Requests.Bind(ctx, q); err == nil {
				err = errors.Join(dq.cancelNeedlessRetry(ctx, q), dq.expire(ctx, q))
			}
			dq.listForApprover(ctx, q)
			return err
		})
		if core.StopsPass(ctx, err) {
			return 0, err
		}
		failures = errors.Join(failures, err)
		if q.State == model.RequestQueued && err == nil {
			queued = append(queued, q)
		} else if q.State == model.RequestRunning && (!exited || holds.MayLockOut(q) || q.Options.PlanFor != 0) {
			running = append(running, q)
		}
		next = core.PollInterval
	}
	err = dq.advancePlans(ctx, open)
	if core.StopsPass(ctx, err) {
		return 0, err
	}
	failures = errors.Join(failures, err)
	queued = slices.DeleteFunc(queued, func(q *model.Request) bool { return q.State != model.RequestQueued })
	if held, err := dq.Holds.ReleaseChanged(ctx, "", ""); err != nil {
		return 0, err
	} else if held { // the files of a directory change unannounced
		next = core.PollInterval
	}
	yielded, err := dq.startQueued(ctx, queued, running)
	if yielded {
		next = yieldFor / 2
	} else if dq.DB.Shared() { // a server that dies sends no notification
		next = core.PollInterval
	}
	err = errors.Join(err, failures)
	if err == nil {
		dq.behindSince.Store(nil)
	}
	return next, err
}
