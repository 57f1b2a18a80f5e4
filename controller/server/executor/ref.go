package executor

import (
	"context"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/projects"
)

// pinRef resolves the ref of a request that was admitted but is not stored yet. The commit becomes
// its content; the job stays that of the configured ref.
func (e *Executor) pinRef(ctx context.Context, q *model.Request) error {
	if q.Options.Ref == "" {
		return nil
	}
	base, err := e.Projects.At(e.Projects.Get(q.Project), q.Content.Commit)
	if err != nil {
		return err
	}
	d := launched(q.RunSpec)
	p, err := e.Projects.ResolveRef(ctx, base, q.Options.Ref, slices.Concat(d.Playbooks, d.Inventories))
	if err != nil {
		return err
	}
	secrets := e.unseal(q)
	q.Content.Commit, q.Content.Base = p.Commit, q.Content.Commit
	q.Sealed, err = e.seal(q.RunSpec, secrets)
	return err
}

// contentFor returns the content that a request would have if it were made now. The commit of
// another ref stays pinned. newest is as in projects.Manager.Content.
func (e *Executor) contentFor(q *model.Request, p *projects.Project) (c model.Content, newest string, err error) {
	if c, newest, err = e.Projects.Content(p); q.Options.Ref != "" {
		c.Commit, c.Base = q.Content.Commit, c.Commit
	}
	return c, newest, err
}

// baseCommit returns the commit that defines the job of a request.
func baseCommit(q *model.Request) string {
	if q.Options.Ref != "" {
		return q.Content.Base
	}
	return q.Content.Commit
}
