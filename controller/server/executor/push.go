package executor

import (
	"context"

	"volant/controller/server/model"
	"volant/controller/server/queue"
	"volant/controller/server/store"
)

// SubmitPush requests the jobs that follow a branch. record stores the new commit in the same
// transaction, so a push is neither lost nor doubled; an error from it aborts. A run that is not
// admitted is stored as a failed request.
func (e *Executor) SubmitPush(ctx context.Context, project, branch string, record func(*store.Tx) error) error {
	var requests []*model.Request
	for _, j := range e.Projects.Get(project).Jobs {
		if j.Push == "" || j.Push != branch {
			continue
		}
		q, err := e.newRequest(model.RunSpec{Project: project, Job: j.Name, Requester: model.Trigger(model.ByPush), Reason: "The branch moved."}, nil)
		if err != nil {
			q.State, q.Cause, q.Error = model.RequestFailed, model.CauseNotAdmitted, err.Error()
		}
		requests = append(requests, q)
	}
	err := e.DB.Update(ctx, func(tx *store.Tx) error {
		if err := record(tx); err != nil {
			return err
		}
		for _, q := range requests {
			if err := tx.AddRequest(ctx, q); err != nil {
				return err
			}
			merges := func(older *model.Request) bool { return q.State.Pending() && queue.SameRun(older.RunSpec, q.RunSpec) }
			if err := supersedePushes(ctx, tx, q, merges); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, q := range requests {
		e.announce(ctx, q)
	}
	return nil
}

// supersedePushes cancels those pending requests of earlier pushes that q replaces.
func supersedePushes(ctx context.Context, tx *store.Tx, q *model.Request, replaces func(*model.Request) bool) error {
	open, err := tx.OpenRequestsOfJob(ctx, q.Project, q.Job)
	for _, older := range open {
		if err == nil && older.ID < q.ID && older.State.Pending() && older.Requester.Kind == model.ByPush && replaces(older) {
			err = supersede(ctx, tx, older, q)
		}
	}
	return err
}
