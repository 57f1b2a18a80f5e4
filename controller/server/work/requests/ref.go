package requests

import (
	"cmp"
	"context"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/runspec"
)

// pinRef resolves the ref of a request that was admitted but is not stored yet. The commit becomes
// its content; the job stays that of the configured ref.
func (rs *Service) pinRef(ctx context.Context, q *model.Request) error {
	if q.Options.Ref == "" {
		return nil
	}
	base, err := rs.Projects.At(rs.Projects.Get(q.Project), q.Content.Commit)
	if err != nil {
		return err
	}
	d := runspec.Launched(q.RunSpec)
	p, err := rs.Projects.ResolveRef(ctx, base, q.Options.Ref, slices.Concat(d.Playbooks, d.HealthPaths(), d.Inventories))
	if err != nil {
		return model.AtField("ref", err)
	}
	secrets := rs.Unseal(q)
	q.Content = model.Content{Commit: p.Commit, Path: p.Directory, Base: base.Commit, Lock: rs.Projects.Lock(p)}
	if q.State == model.RequestAwaitingApproval {
		if q.Content.Branches, err = rs.Projects.RemoteBranches(ctx, p); err != nil {
			return err
		}
	}
	q.Sealed, err = rs.Seal(q.RunSpec, secrets)
	return err
}

// contentFor returns the content that a request would have if it were made now. The commit of
// another ref stays pinned. newest is as in projects.Manager.Content.
func (rs *Service) contentFor(q *model.Request, p *projects.Project) (c model.Content, newest string, err error) {
	if pinned(q) {
		return q.Content, "", nil
	}
	c, newest, err = rs.Projects.Content(p)
	if q.Options.Ref != "" {
		c.Commit, c.Branches, c.Lock, c.Base = q.Content.Commit, q.Content.Branches, q.Content.Lock, c.Commit
	}
	return c, newest, err
}

// withRef completes the admission of a request with another ref. Its requirements are installed only
// after the approval, so the branches that they follow must still be at the approved commits.
func (rs *Service) withRef(q *model.Request, spec model.RunSpec, base *projects.Project) (model.RunSpec, *projects.Project, error) {
	p, err := rs.Projects.PrepareRef(base, q)
	if p == nil { // without an error, a reload has discarded it
		return spec, nil, cmp.Or(err, store.ErrRequestChanged)
	}
	if spec.Content.Branches = rs.Projects.Branches(p); q.Approver != "" && spec.Content.Branches != q.Content.Branches {
		return spec, nil, model.Errorf("A branch that the requirements of %s follow has moved since the request. Request the run again.", q.Options.Ref)
	}
	return spec, p, nil
}

// BaseCommit returns the commit that defines the job of a request.
func BaseCommit(q *model.Request) string {
	if q.Options.Ref != "" {
		return q.Content.Base
	}
	return q.Content.Commit
}
