package executor

import (
	"context"
	"errors"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/pipeline"
	"volant/controller/server/projects"
	"volant/controller/server/queue"
	"volant/controller/server/store"
)

// Every server drives every open pipeline. Each event is stored by compare-and-set, together with the
// request that it adds, so it counts once whichever servers see it and whenever they stop.

// drive advances the pipeline of a request as far as it can, and returns its next deadline. Only a
// failure of the database is an error: one pipeline must not hold up the queue.
func (e *Executor) drive(ctx context.Context, q *model.Request) (deadline time.Time, err error) {
	if q.Unsupported {
		return deadline, nil
	}
	p, err := e.loadPipeline(ctx, q)
	if p == nil {
		return deadline, err
	}
	for p.State.Open() {
		var next *model.Pipeline
		if next, err = e.advance(ctx, q, p); next == nil || err != nil {
			break
		}
		p = next
		e.update(q, func(l *local) { l.pipeline = p })
	}
	if err = ignoring(err, store.ErrRequestChanged); err != nil && ctx.Err() == nil && !errors.Is(err, store.ErrUnavailable) {
		e.Log.Error("Advancing a pipeline failed", "pipeline", q.ID, "error", err)
		err = nil
	}
	return pipeline.Deadline(p), err
}

// loadPipeline reads the pipeline of a request only if it has changed.
func (e *Executor) loadPipeline(ctx context.Context, q *model.Request) (*model.Pipeline, error) {
	version, err := e.DB.PipelineVersion(ctx, q.ID)
	switch p := e.localOf(q).pipeline; {
	case err != nil:
		return nil, err
	case version == 0:
		return nil, e.apply(ctx, q, queue.Fail, because(model.CausePipelineFailed, "The pipeline is missing from the database."))
	case p != nil && p.Version == version:
		return p, nil
	}
	p, err := e.DB.Pipeline(ctx, q.ID)
	if err != nil {
		return nil, err
	}
	e.update(q, func(l *local) { l.pipeline = p })
	return p, nil
}

// advance stores the next event of a pipeline, and returns the result. It returns nil if there is none now.
func (e *Executor) advance(ctx context.Context, q *model.Request, p *model.Pipeline) (*model.Pipeline, error) {
	if q.Interrupts > 0 && p.Canceling == "" { // the pipeline of which it is a step was canceled
		return e.happen(ctx, q, p, pipeline.Action{Action: model.PipelineCancel, User: "its parent pipeline", Reason: q.Error})
	}
	for i, s := range p.Stages {
		if !pipeline.HasRequest(s) {
			continue
		}
		ended, err := e.outcomeOf(ctx, q, s)
		if err != nil {
			return nil, err
		}
		if ended != nil {
			ended.Stage = i
			return e.happen(ctx, q, p, *ended)
		}
	}
	if _, ok := pipeline.Next(p, pipeline.Tick{}, e.Now()); ok {
		return e.happen(ctx, q, p, pipeline.Tick{})
	}
	due, gates := pipeline.Due(p), pipeline.GatesDue(p, e.Now())
	if gates >= 0 {
		e.inBackground(ctx, q, p, func(ctx context.Context, q *model.Request) (pipeline.Event, error) {
			return e.evaluateGates(ctx, q, p.Stages[gates]), nil
		})
	}
	if due < 0 && !pipeline.Preparing(p) {
		return nil, nil
	}
	if able, err := e.ableToDrive(ctx, q); !able {
		return nil, err
	}
	if due >= 0 {
		return e.startStage(ctx, q, p, due)
	}
	e.inBackground(ctx, q, p, e.prepare)
	return nil, nil
}

// happen is change for an event that adds no request.
func (e *Executor) happen(ctx context.Context, q *model.Request, p *model.Pipeline, event pipeline.Event) (*model.Pipeline, error) {
	hold, err := e.gateHold(ctx, q, p, event)
	if err != nil {
		return nil, err
	}
	return e.change(ctx, q, p, func(tx *store.Tx) (pipeline.Event, error) {
		if hold == nil {
			return event, nil
		}
		return event, hold(tx)
	})
}

// ableToDrive reports whether this server can build the requests of a pipeline now, or no other can.
func (e *Executor) ableToDrive(ctx context.Context, q *model.Request) (bool, error) {
	p, _, err := e.currentJob(q)
	if errors.As(err, new(projects.NotReadyError)) {
		return false, nil
	}
	if err == nil && q.Options.Ref == "" {
		if p, err := e.requestedProject(q, p); err == nil && !e.Projects.Ready(p, q.Requested) {
			return false, nil
		}
	}
	if behind, err := e.Projects.Behind(ctx, q.Project); behind || err != nil {
		return false, err
	}
	servers, err := e.DB.Servers(ctx)
	return err == nil && !e.forOthers(q, servers), err
}

// inBackground gets the next event of a pipeline off the loop, unless that is in progress. A change
// of the pipeline cancels it.
func (e *Executor) inBackground(ctx context.Context, request *model.Request, p *model.Pipeline, get func(context.Context, *model.Request) (pipeline.Event, error)) {
	q, l := *request, e.localOf(request)
	if l.stopWork != nil {
		if l.workVersion != p.Version {
			l.stopWork()
		}
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	e.update(&q, func(l *local) { l.stopWork, l.workVersion = cancel, p.Version })
	e.work.Go(func() { // ends with ctx, or with the timeouts of get
		defer cancel()
		event, err := get(ctx, &q)
		if err == nil && ctx.Err() == nil {
			_, err = e.happen(ctx, &q, p, event)
		}
		e.update(&q, func(l *local) { l.stopWork = nil })
		if err == nil || ctx.Err() != nil { // after an error, the next poll tries again
			signal(e.wakeups)
		} else if !errors.Is(err, store.ErrRequestChanged) {
			e.Log.Warn("Advancing a pipeline failed", "pipeline", q.ID, "error", err)
		}
	})
}

// prepare builds the stages of a new pipeline.
func (e *Executor) prepare(ctx context.Context, q *model.Request) (_ pipeline.Event, err error) {
	var prepared pipeline.Prepared
	switch q.PipelineKind() {
	case model.PipelineRollout:
		prepared, err = e.prepareRollout(ctx, q)
	case model.PipelineSteps:
		prepared.Stages = stepStages(q.RunSpec)
	case model.PipelineSlices:
		prepared, err = e.prepareSlices(ctx, q)
	}
	if err != nil && !transient(err) {
		return pipeline.Prepared{Refusal: err.Error()}, nil
	}
	return prepared, err
}

// transient reports whether an error says nothing about a pipeline, so that a later pass tries again.
func transient(err error) bool {
	return errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrRequestChanged) || errors.Is(err, context.Canceled) || errors.As(err, new(projects.NotReadyError))
}
