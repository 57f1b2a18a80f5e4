package requests

import (
	"context"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/queue"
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
