package requests

import (
	"context"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
)

// restoredProject returns the project at the commit of a pinned request, which it checks out if
// necessary.
func restoredProject(ctx context.Context, m *projects.Manager, q *model.Request, current *projects.Project) (*projects.Project, error) {
	if err := restore(ctx, m, q, current); err != nil {
		return nil, err
	}
	return projectAt(m, q, current)
}

// restore makes the checkout that projectAt needs for a pinned request.
func restore(ctx context.Context, m *projects.Manager, q *model.Request, current *projects.Project) error {
	if later := q.Options.LaterInventory; later != nil {
		return m.Combine(ctx, current, q.Content.Commit, q.Job, *later)
	}
	return m.Restore(ctx, current, BaseCommit(q))
}

// projectAt returns the project that defines the job of a request, if this server has checked it
// out.
func projectAt(m *projects.Manager, q *model.Request, current *projects.Project) (*projects.Project, error) {
	if later := q.Options.LaterInventory; later != nil {
		return m.WithInventory(current, q.Content.Commit, q.Job, *later)
	}
	if q.Options.KeepsPreviewed() && q.Content.Commit == "" {
		return m.AtCopy(current, q.Content.Directory)
	}
	return m.At(current, BaseCommit(q))
}
