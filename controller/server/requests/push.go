package requests

import (
	"cmp"
	"context"

	"volant/controller/server/model"
	"volant/controller/server/queue"
	"volant/controller/server/settings"
	"volant/controller/server/store"
)

// SubmitPush requests the jobs that follow a branch or tag. record stores the new commit in the same
// transaction, so a push is neither lost nor doubled; an error from it aborts. A run that is not
// admitted is stored as a failed request.
func (rs *Service) SubmitPush(ctx context.Context, project, branch string, record func(*store.Tx) error) error {
	var requests []*model.Request
	for _, j := range rs.Projects.Get(project).Jobs {
		if j.Push == "" || settings.Ref(j.Push).Short() != branch {
			continue
		}
		q, err := rs.NewRequest(model.RunSpec{Project: project, Job: j.Name, Requester: model.Trigger(model.ByPush), Reason: "Triggered by a push to " + branch + "."}, nil)
		if err != nil {
			q.State, q.Cause, q.Error = model.RequestFailed, model.CauseNotAdmitted, err.Error()
		}
		requests = append(requests, q)
	}
	err := rs.DB.Update(ctx, func(tx *store.Tx) error {
		if err := record(tx); err != nil {
			return err
		}
		for _, q := range requests {
			if err := tx.AddRequest(ctx, q); err != nil {
				return err
			}
			merges := func(older *model.Request) bool { return q.State.Pending() && queue.SameRun(older.RunSpec, q.RunSpec) }
			if err := SupersedePushes(ctx, tx, q, merges); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, q := range requests {
		rs.Announce(ctx, q)
	}
	return nil
}

// RecoverPush replaces a queued push that a later one has passed without a request of its own.
// 0.2.0 makes none while another is pending, because it expects that one to run the newest commit.
// RecoverPush returns store.ErrRequestChanged if q must not start now.
func (rs *Service) RecoverPush(ctx context.Context, q *model.Request) error {
	if q.Requester.Kind != model.ByPush || q.Definition == nil || q.Approver != "" || q.Attempt > 1 || q.Options.Parent != nil || q.Options.Planned() || q.Content.Commit == rs.Projects.Commit(q.Project) {
		return nil
	}
	if !rs.followsSameBranch(q) {
		return nil
	}
	next, err := rs.NewRequest(model.RunSpec{Project: q.Project, Job: q.Job, Requester: q.Requester, Reason: q.Reason}, nil)
	if err != nil {
		return nil //nolint:nilerr // the commit of q is the last one that can run
	}
	// A commit that this server has just fetched is stored together with its requests.
	if behind, err := rs.Projects.Behind(ctx, q.Project); behind || err != nil {
		return cmp.Or(err, store.ErrRequestChanged)
	}
	replaced := false
	err = rs.DB.Update(ctx, func(tx *store.Tx) error {
		last, err := tx.LastPushRequest(ctx, q.Project, q.Job)
		if replaced = last != nil && last.ID == q.ID; !replaced {
			return err
		}
		if err := tx.AddRequest(ctx, next); err != nil {
			return err
		}
		return Supersede(ctx, tx, q, next)
	})
	if err != nil || !replaced {
		return err
	}
	rs.Announce(ctx, next)
	return store.ErrRequestChanged
}

// followsSameBranch reports whether a job has the same push key now as at the commit of a request.
func (rs *Service) followsSameBranch(q *model.Request) bool {
	p, now, err := rs.CurrentJob(q)
	if err != nil {
		return false
	}
	if p, err = rs.RequestedProject(q, p); err != nil { // this server never had that commit
		return now.Push != ""
	}
	then, err := p.Job(q.Job)
	return err == nil && then.Push == now.Push
}

// SupersedePushes cancels those pending requests of earlier pushes that q replaces.
func SupersedePushes(ctx context.Context, tx *store.Tx, q *model.Request, replaces func(*model.Request) bool) error {
	open, err := tx.OpenRequestsOfJob(ctx, q.Project, q.Job)
	for _, older := range open {
		if err == nil && older.ID < q.ID && older.State.Pending() && older.Options.Parent == nil && older.Requester.Kind == model.ByPush && replaces(older) {
			err = Supersede(ctx, tx, older, q)
		}
	}
	return err
}
