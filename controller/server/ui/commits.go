package ui

import (
	"context"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/projects"
)

// The templates "commit" and "commitcell" show a model.Commit, which these methods provide.

// describeRuns completes the commits of listed runs, for {{template "commit" .CommitInfo}}.
func (p *Pages) describeRuns(ctx context.Context, runs ...*model.Run) {
	var m *projects.Manager
	if p.Services != nil {
		m = p.Services.Projects
	}
	m.DescribeRuns(ctx, runs...)
}

// commitOfRun returns the commit of a record. source may be nil.
func (p *Pages) commitOfRun(ctx context.Context, run *record.Run, source *record.Source) model.Commit {
	if source == nil {
		return model.Commit{}
	}
	r := &model.Run{
		Job: run.Job, Directory: run.Dir, Commit: source.Commit, Subject: oneLine(source.Subject), Author: oneLine(source.Author), Repository: source.Repository,
	}
	p.describeRuns(ctx, r)
	return r.CommitInfo()
}

// commitOf returns a commit of a project that the caller may see.
func (p *Pages) commitOf(ctx context.Context, project, hash string) model.Commit {
	if hash == "" {
		return model.Commit{}
	}
	return p.Services.Projects.Commits(ctx, project, hash)[hash]
}
