package dispatch

import (
	"context"
	"errors"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/queue"
)

// syncForSchedule fetches the project before the run of a schedule, since the last poll may
// predate a revert. If that brings another commit, the loop must decide on the request again.
func (dq *Queue) syncForSchedule(ctx context.Context, q *model.Request) error {
	if q.Requester.Kind != model.BySchedule || q.Options.Parent != nil || q.Options.PlanFor != 0 {
		return nil
	}
	if q.Options.Check { // it changes no host, so it may use the last good commit
		before := dq.Projects.Commit(q.Project)
		if dq.Projects.Refresh(ctx, q.Project) == nil && dq.Projects.Commit(q.Project) != before {
			return store.ErrRequestChanged
		}
		return ctx.Err()
	}

	moved, err := dq.Projects.SyncForRun(ctx, q.Project)
	switch {
	case model.Refusal(err) != "":
		if err := dq.notStarted(ctx, q, queue.Refuse, model.CauseNotAdmitted, err); err != nil {
			return err
		}
		return store.ErrRequestChanged
	case err == nil && moved:
		return store.ErrRequestChanged
	}
	return err
}

// filesFor returns the project with the files that an admitted request is to run.
//
// The checks of a job that needs approval use the same copy as its other runs. Otherwise a template
// that has its own path in a comment would always seem to have drifted. For the same reason,
// the previews of other jobs use the directory itself.
func (dq *Queue) filesFor(ctx context.Context, q *model.Request, spec model.RunSpec, p *projects.Project) (*projects.Project, error) {
	if spec.Options.Undo != nil { // it runs no playbook
		return p, nil
	}
	if err := dq.Projects.CheckFiles(p); err != nil {
		return nil, err
	}
	if spec.Content.Directory == "" || (q.Approver == "" && !spec.Options.KeepsPreviewed() && !jobs.UnderApproval(p.Jobs, q.Job)) {
		return p, nil
	}

	copied, err := dq.Projects.Copy(ctx, p, spec.Content.Directory)
	if !errors.Is(err, projects.ErrChanged) {
		return copied, err
	}
	repeatsApproved := !spec.Options.Check && (spec.Options.Parent != nil || spec.Options.Repeats())
	if q.Approver != "" || repeatsApproved || spec.Options.Previewed != nil {
		return nil, model.Errorf("The project changed while this run was about to start. Request it again.")
	}
	return p, nil
}

// keepOutput gives a project the files that a run of this server has written to its copy.
// It returns what the user must know about those that it could not put in their place, or "".
func (dq *Queue) keepOutput(ctx context.Context, q *model.Request) string {
	err := dq.Projects.KeepOutput(q.Project, q.Content.Directory, q.ID)
	if err == nil {
		return ""
	}
	dq.Log.Error("Storing the files that a run has written to its project failed", "project", q.Project, "job", q.Job, "error", err)
	dq.Requests.Audit(ctx, "files not stored", q, err.Error())
	return err.Error()
}
