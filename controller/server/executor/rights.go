package executor

import (
	"context"
	"slices"
	"strings"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/queue"
)

// policy returns the teams and grants that are in effect.
func (e *Executor) policy() model.Policy { return e.Settings.Current().Policy() }

// require returns a ForbiddenError unless the user of ctx has a right on a job.
func (e *Executor) require(ctx context.Context, right model.Rights, project, job string) error {
	if text := queue.RefuseRight(e.policy(), auth.From(ctx), right, project, job); text != "" {
		return model.ForbiddenError(text)
	}
	return nil
}

// requireOnJob is require for a job that a user named. A hidden job is not found.
func (e *Executor) requireOnJob(ctx context.Context, right model.Rights, project, job string) error {
	if _, err := e.Projects.VisibleJob(ctx, project, job); err != nil {
		return err
	}
	return e.require(ctx, right, project, job)
}

// MayRun reports whether the user of ctx may request runs of a job, or its ad hoc commands.
func (e *Executor) MayRun(ctx context.Context, project, job string) bool {
	j, err := e.Projects.VisibleJob(ctx, project, job)
	if err != nil {
		return false
	}
	if j.Adhoc == nil {
		return e.require(ctx, model.RightRun, project, job) == nil
	}
	return e.require(ctx, model.RightAdhoc, project, job) == nil && queue.RefuseCommand(e.policy(), auth.From(ctx), project, j.Adhoc.Groups) == ""
}

// mayCancel returns a ForbiddenError unless the user of ctx may cancel a request.
func (e *Executor) mayCancel(ctx context.Context, q *model.Request) error {
	if e.require(ctx, model.RightRun, q.Project, q.Job) == nil {
		return nil
	}
	return e.require(ctx, queue.RightToRequest(q.Options), q.Project, q.Job)
}

// MayCancel reports whether the user of ctx may cancel a request while it is open.
func (e *Executor) MayCancel(ctx context.Context, q *model.Request) bool {
	return e.mayCancel(ctx, q) == nil
}

// Approvers returns the users who may approve or reject a request, by name. It lacks those of a
// provider's users who have never logged in.
func (e *Executor) Approvers(ctx context.Context, q *model.Request) ([]model.Account, error) {
	c := e.conditions(q)
	all, err := e.DB.Accounts(ctx)
	return slices.DeleteFunc(all, func(a model.Account) bool { return !a.Active() || queue.RefuseApprover(q, &a.User, c) != "" }), err
}

// ApproverNames returns the names to show for who can approve a request. Where roles decide, they
// include the listed users who have no account yet.
func (e *Executor) ApproverNames(ctx context.Context, q *model.Request) (names []string, _ error) {
	c := e.conditions(q)
	if teams := queue.ApproverGroups(q, c); len(teams) > 0 && !c.Policy.Restricts(q.Project) {
		names = slices.DeleteFunc(slices.Clone(c.Policy.Teams[teams[0]].Users), q.Requester.Is)
	}
	approvers, err := e.Approvers(ctx, q)
	for _, a := range approvers {
		if !slices.Contains(names, a.Name) {
			names = append(names, a.Name)
		}
	}
	return names, err
}

// withoutHiddenJob removes the name of a running job that p may not view from the reason for a wait.
func withoutHiddenJob(wait string, running []*model.Request, p *model.Permissions) string {
	for _, q := range running {
		if !p.May(model.RightView, q.Project, q.Job) && strings.HasPrefix(wait, q.FullName()+" ") {
			return "Another job is running, possibly on the same hosts."
		}
	}
	return wait
}
