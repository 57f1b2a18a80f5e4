package ui

import (
	"context"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
)

// The templates "commit" and "commitcell" show a model.Commit, which these functions provide.

// commitOfRun returns the commit of a record. source may be nil.
func (p *views) commitOfRun(ctx context.Context, run *record.Run, source *record.Source) model.Commit {
	if source == nil {
		return model.Commit{}
	}
	r := &model.Run{
		Job: run.Job, Directory: run.Dir, Commit: source.Commit, Subject: oneLine(source.Subject), Author: oneLine(source.Author), Repository: source.Repository,
	}
	p.Services.Projects.DescribeRuns(ctx, r)
	return r.CommitInfo()
}

// commitOf returns a commit of a project that the caller may see.
func commitOf(ctx context.Context, m *projects.Manager, project, hash string) model.Commit {
	if hash == "" {
		return model.Commit{}
	}
	return m.Commits(ctx, project, hash)[hash]
}
