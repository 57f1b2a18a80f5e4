package rollouts

import (
	"context"
	"fmt"
	"slices"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
)

// StorePipeline stores a pipeline by compare-and-set, and reports a change of its state.
func (ro *Service) StorePipeline(ctx context.Context, tx *store.Tx, before, after *model.Pipeline) error {
	if err := tx.UpdatePipeline(ctx, before, after); err != nil || ro.PipelineChanged == nil {
		return err
	}

	if !reachedNewState(before, after) {
		return nil
	}
	return ro.PipelineChanged(model.Unrestricted(ctx), tx, before, after)
}

// reachedNewState reports whether a change of a pipeline is reported. before is nil for a new one.
func reachedNewState(before, after *model.Pipeline) bool {
	if before == nil || before.State != after.State {
		return true
	}

	// Two approvals in a row have the same state, but each needs its own decision.
	return after.State == model.PipelineAwaitingApproval && pipeline.Current(before) != pipeline.Current(after)
}

// change is the only way in which a pipeline changes. In one transaction it gets an event, stores
// the result, and keeps the requests in step with it. It returns store.ErrRequestChanged if p is outdated.
func (ro *Service) change(ctx context.Context, q *model.Request, p *model.Pipeline, get func(*store.Tx) (pipeline.Event, error)) (next *model.Pipeline, _ error) {
	err := ro.Requests.Commit(ctx, q, func(tx *store.Tx) (*model.Request, error) {
		event, err := get(tx)
		if err != nil {
			return nil, err
		}

		var after *model.Request
		next, after, err = ro.changeIn(ctx, tx, q, p, event)
		return after, err
	})

	if err == nil && p.State.Open() && !next.State.Open() {
		ro.releaseHosts(ctx, q, next)
	}
	return next, err
}

// changeIn is change within a transaction. It also returns the new value of q.
func (ro *Service) changeIn(ctx context.Context, tx *store.Tx, q *model.Request, p *model.Pipeline, event pipeline.Event) (*model.Pipeline, *model.Request, error) {
	next, ok := pipeline.Next(p, event, ro.Now())
	if !ok {
		return nil, nil, store.ErrRequestChanged
	}
	if err := ro.StorePipeline(ctx, tx, p, next); err != nil {
		return nil, nil, err
	}
	if err := releaseGateHold(ctx, tx, p, next, ro.Now()); err != nil {
		return nil, nil, err
	}
	if _, byUser := event.(pipeline.Action); !byUser && next.State != p.State {
		if err := auth.Audit(ctx, tx, "pipeline changed", q.FullName(), pipelineDetail(next, string(next.State)+". "+next.Message)); err != nil {
			return nil, nil, err
		}
	}
	after, err := updateRequests(ctx, tx, q, p, next, event)
	return next, after, err
}

// updateRequests keeps the requests of a pipeline in step with its change from p to next.
func updateRequests(ctx context.Context, tx *store.Tx, q *model.Request, p, next *model.Pipeline, event pipeline.Event) (*model.Request, error) {
	switch _, confirms := event.(pipeline.Confirmed); {
	case p.State.Open() && !next.State.Open():
		return closeRequest(ctx, tx, q, next)
	case p.State == model.PipelineFailed && confirms: // it stays closed, with another outcome
		if _, err := requests.Transition(ctx, tx, q, queue.Reopen, func(r *model.Request) { r.Delegated = true }); err != nil {
			return nil, err
		}
		return closeRequest(ctx, tx, q, next)
	case !p.State.Open() && !confirms:
		return reopen(ctx, tx, q)
	case p.Canceling == "" && next.Canceling != "":
		return q, cancelStages(ctx, tx, next)
	}
	return q, nil
}

// closeRequest gives the request of a pipeline that has ended its outcome.
func closeRequest(ctx context.Context, tx *store.Tx, q *model.Request, p *model.Pipeline) (*model.Request, error) {
	if err := countAsOneRun(ctx, tx, q, p); err != nil {
		return nil, err
	}
	return requests.Transition(ctx, tx, q, closingEvent(p.State), func(r *model.Request) {
		r.Cause = p.Cause
		r.Error = ""
		if p.Cause != "" {
			r.Error = p.Message
		}
	})
}

// closingEvent returns what the end of a pipeline does to its request.
func closingEvent(s model.PipelineState) queue.Event {
	switch s {
	case model.PipelineSucceeded:
		return queue.Finish
	case model.PipelineCanceled:
		return queue.Abort
	}
	return queue.Fail
}

// reopen makes the request of an ended pipeline run again, with the secrets that q has.
func reopen(ctx context.Context, tx *store.Tx, q *model.Request) (*model.Request, error) {
	open, err := tx.OpenRequestsOfJob(ctx, q.Project, q.Job)
	if err != nil {
		return nil, err
	}

	competes := func(r *model.Request) bool { return r.Delegated && r.ID != q.ID && !r.Options.Check }
	if i := slices.IndexFunc(open, competes); i >= 0 && !q.Options.Check {
		return nil, model.Conflict(fmt.Sprintf("Pipeline %d of this job is in progress. Wait for it or cancel it first.", open[i].ID))
	}

	return requests.Transition(ctx, tx, q, queue.Reopen, func(r *model.Request) {
		r.Delegated = true
		r.Sealed = q.Sealed
		r.Cause = ""
		r.Error = ""
		r.Interrupts = 0
		r.InterruptsSent = 0
	})
}

// cancelStages cancels the open requests of a pipeline. The server that has a run sends its interrupt.
func cancelStages(ctx context.Context, tx *store.Tx, p *model.Pipeline) error {
	for _, s := range p.Stages {
		if !pipeline.HasRequest(s) {
			continue
		}

		child, err := tx.Request(ctx, s.Attempts[len(s.Attempts)-1].Request)
		switch {
		case child == nil:
		case child.State.Pending():
			_, err = requests.Transition(ctx, tx, child, queue.Cancel, requests.Because(model.CauseCanceled, p.Canceling))
		case child.State == model.RequestRunning && child.Interrupts == 0:
			_, err = requests.Transition(ctx, tx, child, queue.Interrupt, func(r *model.Request) {
				r.Cause = model.CauseCanceled
				r.Error = p.Canceling
				r.Interrupts = 1
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
