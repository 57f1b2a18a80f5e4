package executor

import (
	"cmp"
	"context"

	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/store"
)

// AllJobs yields each job with the name of its project.
func (e *Executor) AllJobs(yield func(string, *jobs.Job) bool) {
	for _, p := range e.Projects.List() {
		for _, j := range p.Jobs {
			if !yield(p.Name, j) {
				return
			}
		}
	}
}

// SubmitScheduled implements scheduler.Config.Submit. The runs that `overlap: cancel` replaces are
// interrupted after the commit, so that a rejected or duplicate firing cancels nothing.
func (e *Executor) SubmitScheduled(ctx context.Context, run model.ScheduledRun, record func(*store.Tx, int64) error) (rejected string, err error) {
	var replaced []*model.Request
	q, err := e.newRequest(model.RunSpec{
		Project: run.Project, Job: run.Job, Options: model.Options{Check: run.Check, Hosts: run.Hosts, Schedule: run.Schedule}, Requester: model.Trigger(model.BySchedule), Reason: run.Reason,
	}, nil)
	if err == nil && run.CatchUp && !q.Options.Check {
		var history revision.History
		history, err = e.History.Revisions(ctx, run.Project, run.Job)
		err = cmp.Or(err, refuseRejected(history, q.RunSpec))
	}
	if err == nil {
		err = e.DB.Update(ctx, func(tx *store.Tx) error {
			if err := tx.AddRequest(ctx, q); err != nil {
				return err
			}
			if err := record(tx, q.ID); err != nil {
				return err
			}
			replaced, err = resolveOverlap(ctx, tx, run, q)
			return err
		})
	}
	if text := refusal(err); text != "" {
		return text, nil
	}
	if err != nil {
		return "", err
	}
	e.announce(ctx, q)
	for _, old := range replaced {
		if err := e.stop(ctx, old, model.CauseSuperseded, "Canceled for the next scheduled run."); err != nil {
			e.Log.Warn("Canceling a run for the next scheduled one failed", "run", old.Run, "error", err)
		}
	}
	return "", nil
}

// resolveOverlap compares the request of a firing with the other open requests of its job. It
// returns the runs to interrupt, or a model.UserError if the firing is skipped.
func resolveOverlap(ctx context.Context, tx *store.Tx, run model.ScheduledRun, q *model.Request) (replaced []*model.Request, err error) {
	open, err := tx.OpenRequestsOfJob(ctx, q.Project, q.Job)
	for _, old := range open {
		same := old.State.Pending() && old.Requester == q.Requester && old.Options.Check == q.Options.Check && len(old.Options.Hosts) == 0
		switch {
		case old.ID == q.ID || err != nil:
		case old.Options.Parent != nil, old.Delegated && q.Options.Check && !old.Options.Check: // the queue keeps them apart
		case old.Requester.Kind == model.ByRemediation, old.Requester.Kind == model.ByWatch: // it delays nothing
		case old.Options.PlanFor != 0: // the request that it plans counts
		case old.Options.Schedule != q.Options.Schedule && !run.CatchUp: // it does other work
		case same && !run.CatchUp && old.Content != q.Content && needsApproval(old): // it can never run
			err = supersede(ctx, tx, old, q)
		case same || old.State.Pending() && run.CatchUp:
			err = model.UserError("The previous run is still queued.")
		case old.State.Pending(): // a different run
		case run.Overlap == "cancel" && (old.Options.Undo != nil || old.Delegated): // these are never cut short
		case run.Overlap == "cancel":
			replaced = append(replaced, old)
		case run.Overlap != "queue":
			err = model.UserError("The previous run is still running.")
		}
	}
	return replaced, err
}

// withSchedule applies the schedule that a spec names: its variables to the job and, unless a user
// repeats the run, its limit to the spec.
func withSchedule(s *model.RunSpec, j *jobs.Job) (*jobs.Job, error) {
	if s.Options.Schedule == "" {
		return j, nil
	}
	schedule := j.Schedule(s.Options.Schedule)
	if schedule == nil {
		return nil, userError("The schedule of this run has been changed or removed.")
	}
	if s.Requester.Kind == model.BySchedule {
		s.Options.Limit = schedule.Limit.Value
	}
	return j.With(schedule), nil
}
