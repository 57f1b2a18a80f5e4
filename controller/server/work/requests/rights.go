package requests

import (
	"context"
	"reflect"
	"slices"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/work/queue"
)

// Require returns a ForbiddenError unless the user of ctx has a right on a job.
func (rs *Service) Require(ctx context.Context, right model.Rights, project, job string) error {
	if text := queue.RefuseRight(rs.Policy(), auth.From(ctx), right, project, job); text != "" {
		return model.ForbiddenError(text)
	}
	return nil
}

// RequireOnJob is require for a job that a user named. A hidden job is not found.
func (rs *Service) RequireOnJob(ctx context.Context, right model.Rights, project, job string) error {
	if _, err := rs.Projects.VisibleJob(ctx, project, job); err != nil {
		return err
	}
	return rs.Require(ctx, right, project, job)
}

// requirePlainCheck returns a ForbiddenError for options that the scope plan does not allow. It
// lists the allowed ones, so a new option is refused.
func requirePlainCheck(job string, o model.Options) error {
	allowed := model.Options{Check: true, PlanOnly: o.PlanOnly, Limit: o.Limit, Hosts: o.Hosts, Answers: o.Answers, Values: o.Values}
	switch {
	case job == jobs.AdhocName:
		return model.ForbiddenError("This token cannot run ad hoc commands.")
	case !o.Check:
		return model.ForbiddenError("This token cannot change hosts. Request a plan or a check run.")
	case !reflect.DeepEqual(o, allowed):
		return model.ForbiddenError("This token can only choose hosts and prompt values. It cannot use launch options or override a pause.")
	}
	return nil
}

// requireNewestContent keeps CI from passing a broken commit by checking an earlier one. It omits
// the errors, which may concern jobs that the requester cannot see.
func requireNewestContent(ctx context.Context, p *projects.Project) error {
	if p == nil || len(p.Jobs) == 0 { // the request fails with its own error
		return nil
	}
	isBrokenDirectory := p.Commit == "" && len(p.Errors) > 0
	if p.Outdated || isBrokenDirectory {
		return model.Conflict("The project " + p.Name + " could not be updated, and this token cannot check its earlier content. " + projectErrorAdvice(ctx, p))
	}
	return nil
}

// MayRun reports whether the user of ctx may request runs of a job, or its ad hoc commands.
func (rs *Service) MayRun(ctx context.Context, project, job string) bool {
	j, err := rs.Projects.VisibleJob(ctx, project, job)
	if err != nil {
		return false
	}
	if j.Adhoc == nil {
		return rs.Require(ctx, model.RightRun, project, job) == nil
	}
	return rs.Require(ctx, model.RightAdhoc, project, job) == nil && queue.RefuseCommand(rs.Policy(), auth.From(ctx), project, j.Adhoc.Groups) == ""
}

// RequireCancel returns a ForbiddenError unless the user of ctx may cancel a request.
func (rs *Service) RequireCancel(ctx context.Context, q *model.Request) error {
	if u := auth.From(ctx); u != nil && u.Scope == model.ScopePlan {
		if own := q.Options.StrictCheck && q.Requester.Is(u.Name); !own {
			return model.ForbiddenError("This token can only cancel what its user has requested with the scope plan.")
		}
	}
	if rs.Require(ctx, model.RightRun, q.Project, q.Job) == nil {
		return nil
	}
	return rs.Require(ctx, queue.RightToRequest(q.Options), q.Project, q.Job)
}

// MayCancel reports whether the user of ctx may cancel a request while it is open.
func (rs *Service) MayCancel(ctx context.Context, q *model.Request) bool {
	return rs.RequireCancel(ctx, q) == nil
}

// Approvers returns the users who may approve or reject a request, by name. It lacks those of a
// provider's users who have never logged in.
func (rs *Service) Approvers(ctx context.Context, q *model.Request) ([]model.Account, error) {
	c := rs.Conditions(q)
	all, err := rs.DB.Accounts(ctx)
	return slices.DeleteFunc(all, func(a model.Account) bool { return !a.Active() || queue.RefuseApprover(q, &a.User, c) != "" }), err
}

// ApproverNames returns the names to show for who can approve a request. Where roles decide, they
// include the listed users who have no account yet.
func (rs *Service) ApproverNames(ctx context.Context, q *model.Request) (names []string, _ error) {
	c := rs.Conditions(q)
	if teams := queue.ApproverGroups(q, c); len(teams) > 0 && !c.Policy.Restricts(q.Project) {
		names = slices.DeleteFunc(slices.Clone(c.Policy.Teams[teams[0]].Users), q.Requester.Is)
	}
	approvers, err := rs.Approvers(ctx, q)
	for _, a := range approvers {
		if !slices.Contains(names, a.Name) {
			names = append(names, a.Name)
		}
	}
	return names, err
}
