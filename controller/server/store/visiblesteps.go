package store

import (
	"context"
	"database/sql"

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

// hideSteps removes from the stages of a pipeline what the caller may not view.
func (r Reader) hideSteps(ctx context.Context, p *model.Pipeline) {
	visible := r.visibleJobs(ctx, p.Project)
	if visible == nil || p.Kind != model.PipelineSteps {
		return
	}
	for i := range p.Stages {
		s := &p.Stages[i]
		s.Results = s.Results.Only(visible)
		if s.Job == "" || visible(s.Job) {
			continue
		}
		s.Message = ""
		for n, a := range s.Attempts {
			s.Attempts[n] = model.Attempt{Request: a.Request, NotRun: a.NotRun}
		}
	}
}

// requestScanner returns scanRequest for a caller. The spec stays whole, because an approval has
// its digest.
func (r Reader) requestScanner(ctx context.Context) func(*sql.Rows, **model.Request) error {
	return func(rows *sql.Rows, into **model.Request) error {
		if err := scanRequest(rows, into); err != nil {
			return err
		}
		q := *into
		if visible := r.visibleJobs(ctx, q.Project); visible != nil && q.Options.Step != nil {
			q.Options.Step.ShowOnly(visible)
		}
		return nil
	}
}
