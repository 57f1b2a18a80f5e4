package store

import (
	"context"
	"fmt"

	"volant/controller/server/model"
)

// The rows of a visible pipeline or request can hold what a step of a hidden job has produced.

// visibleJobs returns a test for the jobs of a project that the caller may view, or nil if that is
// all of them. The empty name stands for the whole project.
func (r Reader) visibleJobs(ctx context.Context, project string) func(job string) bool {
	p := model.PermissionsFrom(ctx)
	if _, restricted := r.q.(restricting); !restricted || p.May(model.RightView, project, "") {
		return nil
	}
	return func(job string) bool { return p.May(model.RightView, project, job) }
}

// hideSteps removes from a pipeline, which may lack its stages, what the caller may not view.
func (r Reader) hideSteps(ctx context.Context, p *model.Pipeline) (err error) {
	visible := r.visibleJobs(ctx, p.Project)
	if visible == nil || p.Kind != model.PipelineSteps {
		return nil
	}
	for i := range p.Stages {
		s := &p.Stages[i]
		s.Results = s.Only(visible)
		if s.Job != "" && !visible(s.Job) {
			s.Message = ""
			for n, a := range s.Attempts {
				s.Attempts[n] = model.Attempt{Request: a.Request, NotRun: a.NotRun}
			}
		} else if hasFailed(*s) { // its job may have steps too
			if s.Message, err = r.shownFailure(ctx, lastRequest(*s), s.Message, visible); err != nil {
				return err
			}
		}
	}
	if p.State == model.PipelineFailed {
		p.Message, err = r.shownFailure(ctx, p.ID, p.Message, visible)
	}
	return err
}

func hasFailed(s model.Stage) bool {
	return s.Kind == model.StageStep && s.State == model.StageFailed && len(s.Attempts) > 0
}

func lastRequest(s model.Stage) int64 { return s.Attempts[len(s.Attempts)-1].Request }

// shownFailure returns the message of a failed request, or another one if a hidden step is the
// cause. The message has that step's error if the caller got the right on the pipeline afterward.
func (r Reader) shownFailure(ctx context.Context, request int64, message string, visible func(job string) bool) (string, error) {
	stages, err := r.stages(model.Unrestricted(ctx), request)
	if err != nil {
		return "", err
	}
	for _, s := range stages {
		switch {
		case !hasFailed(s):
		case !visible(s.Job):
			return fmt.Sprintf("%s failed. Request %d has the error.", s.Name, lastRequest(s)), nil
		case lastRequest(s) > request: // true for all but damaged rows, which could form a cycle
			return r.shownFailure(ctx, lastRequest(s), message, visible)
		}
	}
	return message, nil
}

// requests returns the requests of a query that begins with selectRequests. Their specs stay whole,
// because an approval has the digest of the spec.
func (r Reader) requests(ctx context.Context, query string, args ...any) ([]*model.Request, error) {
	list, err := selectAll(ctx, r, scanRequest, query, args...)
	for _, q := range list {
		visible := r.visibleJobs(ctx, q.Project)
		if visible == nil {
			continue
		}
		if q.Options.Step != nil {
			q.Options.Step.ShowOnly(visible)
		}
		if parent := q.Options.Parent; parent != nil {
			job, err := selectValue[string](ctx, r, "SELECT job FROM requests WHERE id = $1", parent.Pipeline)
			if err != nil {
				return nil, err
			}
			parent.Hidden = !visible(job)
		}
		if q.Pipeline == model.PipelineFailed {
			if q.Error, err = r.shownFailure(ctx, q.ID, q.Error, visible); err != nil {
				return nil, err
			}
		}
	}
	return list, err
}
