package reconcile

import (
	"context"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
)

// A user may request a rejected revision again. A request from before the rejection is no such
// decision, however late it is approved or started.

const requestAgain = "That was after this run was requested. Request it again if the hosts should still get it."

// CancelIfOlderThanRejection is that part of ConfirmStart for a request that awaits approval.
func (rc *Service) CancelIfOlderThanRejection(ctx context.Context, q *model.Request) error {
	return rc.cancelIfRefused(ctx, q, rc.refuseOlderThanRejection(ctx, q))
}

// refuseOlderThanRejection returns a refusal if a pending request would apply a revision that has
// been rejected since it was made, or a change that has been rolled back since.
func (rc *Service) refuseOlderThanRejection(ctx context.Context, q *model.Request) error {
	o := q.Options
	isStage := o.Parent != nil && o.Parent.Kind != model.StageStep // its pipeline has started
	if !o.RunsJob() || o.Repeats() || o.Rollback != nil || isStage {
		return nil
	}

	history, err := rc.History.Revisions(ctx, q.Project, q.Job)
	if err != nil {
		return err
	}
	if history.Revisions, err = rejectedAfter(ctx, rc.DB.Reader, history, q); len(history.Revisions) == 0 || err != nil {
		return err
	}

	spec, p, err := rc.Requests.Admit(ctx, q) // it may follow a newer commit
	if model.Refusal(err) != "" && !core.Transient(err) {
		return nil // the start fails for the same reason
	}
	if err != nil {
		return err
	}

	for _, r := range history.Revisions {
		if r.ID == revision.ID(spec) || r.ID == revision.PartOf(spec) {
			return model.Errorf("The revision was rejected: %s %s", r.Cause(), requestAgain)
		}
	}
	err = rc.Requests.Rollbacks().RefuseReplaced(ctx, spec, p, history)
	if model.Refusal(err) != "" && !core.Transient(err) {
		return model.Errorf("The revision has a change that was rolled back. %s", requestAgain)
	}
	return err
}

// rejectedAfter returns those of the latest rejected revisions that were rejected after someone
// asked for a request.
func rejectedAfter(ctx context.Context, db store.Reader, history revision.History, q *model.Request) (later []*revision.Revision, _ error) {
	const maxExamined = 50
	rejected := slices.DeleteFunc(slices.Clone(history.Revisions), func(r *revision.Revision) bool { return r.Status != revision.Rejected })
	if len(rejected) == 0 {
		return nil, nil
	}

	asked, err := askedAt(ctx, db, q)
	if err != nil {
		return nil, err
	}
	for _, r := range rejected[:min(len(rejected), maxExamined)] {
		at, err := rejectedAt(ctx, db, r)
		if err != nil {
			return nil, err
		}
		if at.After(asked) {
			later = append(later, r)
		}
	}
	return later, nil
}

// askedAt returns when a request was made. For a step, that is when its pipeline was requested or
// resumed.
func askedAt(ctx context.Context, db store.Reader, q *model.Request) (time.Time, error) {
	if q.Options.Parent == nil {
		return q.Requested, nil
	}

	p, err := db.Pipeline(ctx, q.Options.Parent.Pipeline)
	if p == nil {
		return q.Requested, err
	}
	if p.LastAction.Action == model.PipelineResume {
		return p.LastAction.Time, nil
	}
	parent, err := db.Request(ctx, p.ID)
	if parent == nil {
		return q.Requested, err
	}
	return askedAt(ctx, db, parent)
}

// rejectedAt returns when a revision was rejected, or zero if the records of that are gone.
func rejectedAt(ctx context.Context, db store.Reader, r *revision.Revision) (time.Time, error) {
	by, err := db.Request(ctx, r.Request)
	if by == nil {
		return time.Time{}, err
	}
	if by.Options.RollsBack() && revision.ID(by.RunSpec) != r.ID {
		return by.Started, nil
	}
	if by.Pipeline == "" {
		return undoneAt(ctx, db, by.Run)
	}

	p, err := db.Pipeline(ctx, by.ID)
	if p == nil {
		return time.Time{}, err
	}
	return revision.RejectedAt(p), nil
}

// undoneAt returns when the latest undo of a run started, or zero.
func undoneAt(ctx context.Context, db store.Reader, run string) (at time.Time, _ error) {
	reversals, err := db.ReversalsOf(ctx, run)
	if err != nil {
		return at, err
	}

	var ids []string
	for _, v := range reversals {
		if !v.Check {
			ids = append(ids, v.Run)
		}
	}
	undos, err := db.RunsByID(ctx, ids)
	for _, undo := range undos {
		if undo.Started.After(at) {
			at = undo.Started
		}
	}
	return at, err
}
