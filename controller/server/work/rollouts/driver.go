package rollouts

import (
	"cmp"
	"context"
	"errors"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/holds"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/pipeline/promgate"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
	"volant/internal/panics"
)

// Service is safe for concurrent use.
type Service struct {
	*core.Env
	Executor  *executor.Executor
	Requests  *requests.Service
	Holds     *holds.Service
	Evaluate  func(context.Context, promgate.Config, string, model.Gate, []string, time.Time, time.Time) model.GateResult
	Reachable func(context.Context, *model.Request) ([]string, error)
	Inventory func(context.Context, *model.Request) (hosts []string, static bool, _ error)
	driven    core.Local[driven]
	former    formerStages // belongs to the goroutine of Pass
}

// driven is what this server knows about an open pipeline.
type driven struct {
	pipeline    *model.Pipeline // as last read; it is never modified
	stopWork    func()          // while inBackground works for it
	workVersion int64
	awaited     map[int64]time.Time // since when the records of its stages are incomplete here, by request
}

// Pass advances all open pipelines. It is for core.Env.Loop.
func (ro *Service) Pass(ctx context.Context) (next time.Duration, failures error) {
	open, err := ro.DB.RunningRequests(ctx)
	if err != nil {
		return 0, err
	}
	ro.driven.Prune(open, func(d *driven) bool {
		if d.stopWork != nil {
			d.stopWork()
		}
		return true
	})

	failures = ro.confirmFormerStages(ctx)
	if len(ro.former.pipelines)+len(ro.former.corrected) > 0 {
		next = time.Second // the exit of a process that this server has not adopted wakes no loop
	}

	for _, q := range open {
		if !q.Delegated || q.Unsupported {
			continue
		}

		var deadline time.Time
		err := core.ForRequest(q, func() (err error) {
			deadline, err = ro.drive(ctx, q)
			return err
		})
		if core.StopsPass(ctx, err) {
			return 0, err
		}
		failures = errors.Join(failures, err)
		next = cmp.Or(next, core.PollInterval)
		if deadline.After(ro.Now()) {
			next = min(next, max(time.Millisecond, deadline.Sub(ro.Now())))
		}
	}
	return next, failures
}

// drive advances the pipeline of a request as far as it can, and returns its next deadline.
func (ro *Service) drive(ctx context.Context, q *model.Request) (deadline time.Time, err error) {
	p, err := ro.loadPipeline(ctx, q)
	if p == nil {
		return deadline, err
	}
	for p.State.Open() {
		var next *model.Pipeline
		if next, err = ro.advance(ctx, q, p); next == nil || err != nil {
			break
		}
		p = next
		ro.driven.Update(q, func(l *driven) { l.pipeline = p })
	}
	return pipeline.Deadline(p), err
}

// loadPipeline reads the pipeline of a request only if it has changed.
func (ro *Service) loadPipeline(ctx context.Context, q *model.Request) (*model.Pipeline, error) {
	version, err := ro.DB.PipelineVersion(ctx, q.ID)
	switch p := ro.driven.Get(q).pipeline; {
	case err != nil:
		return nil, err
	case version == 0:
		return nil, ro.Requests.Apply(ctx, q, queue.Fail, requests.Because(model.CausePipelineFailed, "The pipeline is missing from the database."))
	case p != nil && p.Version == version:
		return p, nil
	}
	p, err := ro.DB.Pipeline(ctx, q.ID)
	if err != nil {
		return nil, err
	}
	ro.driven.Update(q, func(l *driven) { l.pipeline = p })
	return p, nil
}

// advance stores the next event of a pipeline, and returns the result. It returns nil if there is none now.
func (ro *Service) advance(ctx context.Context, q *model.Request, p *model.Pipeline) (*model.Pipeline, error) {
	if q.Interrupts > 0 && p.Canceling == "" {
		by := "the server" // after a restore
		if q.Options.Parent != nil {
			by = "its parent pipeline"
		}
		return ro.StoreEvent(ctx, q, p, pipeline.Action{Action: model.PipelineCancel, User: by, Reason: q.Error})
	}

	open, err := ro.DB.OpenParts(ctx, p.ID)
	if err != nil {
		return nil, err
	}
	for i, s := range p.Stages {
		if !pipeline.HasRequest(s) || open[s.Attempts[len(s.Attempts)-1].Request] {
			continue
		}
		ended, err := ro.outcomeOf(ctx, q, s)
		if err != nil {
			return nil, err
		}
		if ended == nil {
			continue
		}
		ended.Stage = i
		if err := ro.addLostServer(ctx, ended, p); err != nil {
			return nil, err
		}
		if ended.KeptUpgrades, err = ro.Requests.Rollbacks().KeptUpgrades(ctx, q); err != nil {
			return nil, err
		}
		if len(mayHaveDeparted(p, ended)) == 0 {
			return ro.StoreEvent(ctx, q, p, *ended)
		}
		return nil, ro.ifAble(ctx, q, p, func(ctx context.Context, q *model.Request) (*model.Pipeline, error) {
			return ro.endWithDepartures(ctx, q, p, *ended)
		})
	}

	if _, ok := pipeline.Next(p, pipeline.Tick{}, ro.Now()); ok {
		return ro.StoreEvent(ctx, q, p, pipeline.Tick{})
	}

	due := pipeline.Due(p)
	gates := pipeline.GatesDue(p, ro.Now())
	if due < 0 && gates < 0 && !pipeline.Preparing(p) && !pipeline.SurveyDue(p) {
		return nil, nil
	}
	return nil, ro.ifAble(ctx, q, p, func(ctx context.Context, q *model.Request) (*model.Pipeline, error) {
		switch {
		case due >= 0: // a step or an undo may need a checkout
			return ro.StartStage(ctx, q, p, due)
		case gates >= 0:
			return ro.evaluateGates(ctx, q, p, gates)
		case pipeline.SurveyDue(p):
			return ro.survey(ctx, q, p)
		}
		return ro.prepare(ctx, q, p)
	})
}

// ifAble is inBackground for work that needs the project of a pipeline, which another server may
// have to do.
func (ro *Service) ifAble(ctx context.Context, q *model.Request, p *model.Pipeline, work func(context.Context, *model.Request) (*model.Pipeline, error)) error {
	able, err := ro.ableToDrive(ctx, q)
	if able {
		ro.inBackground(ctx, q, p, work)
	}
	return err
}

// StoreEvent is change for an event that adds no request.
func (ro *Service) StoreEvent(ctx context.Context, q *model.Request, p *model.Pipeline, event pipeline.Event) (*model.Pipeline, error) {
	hold, err := ro.gateHold(ctx, q, p, event)
	if err = cmp.Or(ctx.Err(), err); err != nil { // the event of canceled work says nothing
		return nil, err
	}
	return ro.change(ctx, q, p, func(tx *store.Tx) (pipeline.Event, error) {
		if hold == nil {
			return event, nil
		}
		return event, hold(tx)
	})
}

// ableToDrive reports whether this server can build the requests of a pipeline now, or no other can.
func (ro *Service) ableToDrive(ctx context.Context, q *model.Request) (bool, error) {
	p, _, err := ro.CurrentJob(q)
	if errors.As(err, new(projects.NotReadyError)) {
		return false, nil
	}
	if err == nil && q.Options.Ref == "" {
		if p, err := ro.Requests.RequestedProject(q, p); err == nil && !ro.Projects.Ready(p, q.Requested) {
			return false, nil
		}
	}

	if behind, err := ro.Projects.Behind(ctx, q.Project); behind || err != nil {
		return false, err
	}
	servers, err := ro.DB.Servers(ctx)
	return err == nil && !ro.Requests.ForOthers(q, servers), err
}

// inBackground stores the next event of a pipeline off the loop, unless that is in progress. A change
// of the pipeline cancels it.
func (ro *Service) inBackground(ctx context.Context, request *model.Request, p *model.Pipeline, work func(context.Context, *model.Request) (*model.Pipeline, error)) {
	q := *request
	l := ro.driven.Get(request)
	if l.stopWork != nil {
		if l.workVersion != p.Version {
			l.stopWork()
		}
		return
	}

	ctx, cancel := context.WithCancel(ctx)
	ro.driven.Update(&q, func(l *driven) {
		l.stopWork = cancel
		l.workVersion = p.Version
	})
	ro.Work.Go(func() { // ends with ctx, or with the timeouts of work
		defer cancel()
		err := panics.Catch(func() error {
			_, err := work(ctx, &q)
			return err
		})
		ro.driven.Update(&q, func(l *driven) { l.stopWork = nil })
		if err == nil || ctx.Err() != nil { // after an error, the next poll tries again
			ro.Wake()
		} else if !errors.Is(err, store.ErrRequestChanged) {
			ro.Log.Warn("Advancing a pipeline failed", "pipeline", q.ID, "error", err)
		}
	})
}

// prepare stores the stages of a new pipeline.
func (ro *Service) prepare(ctx context.Context, q *model.Request, p *model.Pipeline) (_ *model.Pipeline, err error) {
	var prepared pipeline.Prepared
	switch q.PipelineKind() {
	case model.PipelineRollout:
		prepared, err = ro.prepareRollout(ctx, q)
	case model.PipelineSteps:
		prepared.Stages = runspec.StepStages(q.RunSpec)
	case model.PipelineSlices:
		prepared, err = ro.prepareSlices(ctx, q)
	}

	if core.Transient(err) {
		return nil, err
	} else if err != nil {
		prepared = pipeline.Prepared{Refusal: err.Error()}
	}
	return ro.StoreEvent(ctx, q, p, prepared)
}
