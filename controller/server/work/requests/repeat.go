package requests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/work/runspec"
)

// ConvergenceSpec returns the spec that applies the revision of a release, on no hosts yet. release
// is from ReleaseRequest.
func ConvergenceSpec(release *model.Request) model.RunSpec {
	s := RepetitionOf(release, "", model.ByConverge, "")
	s.Options.Remediation = nil
	s.Options.Converge = &model.ConvergenceRun{Release: release.ID}
	return s
}

// ReleaseRequest returns the request that has released a revision. The error has a refusal if this
// server cannot apply that to further hosts.
func (rs *Service) ReleaseRequest(ctx context.Context, project, job string, id int64) (*model.Request, error) {
	was, err := rs.RollbackRelease(ctx, project, job, id)
	if err == nil && was.Definition.Converge == nil {
		err = model.Errorf("The revision was released before the job had converge.")
	}
	if why, refused := errors.AsType[model.UserError](err); refused {
		return nil, model.Errorf("%s Run the job to release a revision.", why)
	}
	return was, err
}

// RollbackRelease is ReleaseRequest for the rollback of a rollout, which does not require converge.
func (rs *Service) RollbackRelease(ctx context.Context, project, job string, id int64) (*model.Request, error) {
	p, j, err := rs.CurrentJob(&model.Request{RunSpec: model.RunSpec{Project: project, Job: job}})
	if err != nil {
		return nil, err
	}
	was, err := rs.DB.Request(ctx, id)
	if err != nil {
		return nil, err
	}

	why := ""
	switch {
	case !IsOfJob(was, project, job) || !HasCompleteSpec(was):
		why = "The server does not have the request of the released revision"
	case lacksApproval(was, j.Approve):
		why = "The revision was released without the approval that the job requires"
	default:
		_, why = rs.Reproduce(ctx, was, p, j, "the released revision")
	}
	if why != "" {
		return nil, model.Errorf("%s.", why)
	}
	return was, nil
}

// lacksApproval reports whether a request was not approved for the team that its job requires now.
// Convergence asks for no approval of its own, so it relies on that of the release.
func lacksApproval(release *model.Request, team string) bool {
	if team == "" {
		return false
	}
	return release.Approver == "" || release.Rules.Approve != team
}

// IsOfJob reports whether a request that was looked up by its number exists and belongs to a job.
// A repaired database reuses request numbers.
func IsOfJob(q *model.Request, project, job string) bool {
	return q != nil && q.Project == project && q.Job == job
}

// HasCompleteSpec reports whether a request exists and this release knows all that it ran.
func HasCompleteSpec(q *model.Request) bool {
	return q != nil && q.Definition != nil && !q.Unsupported
}

// RepetitionOf returns the spec that repeats the run of a request on some hosts.
func RepetitionOf(was *model.Request, run string, by model.RequesterKind, reason string, hosts ...string) model.RunSpec {
	o := was.Options
	return model.RunSpec{
		Project: was.Project, Job: was.Job, Content: was.Content, Requester: model.Trigger(by), Reason: reason,
		Options: model.Options{
			Hosts: hosts, Answers: o.Answers, Schedule: o.Schedule, Step: o.Step, Alerts: o.Alerts, LaterInventory: o.LaterInventory,
			Remediation: &model.Remediation{Run: run},
		},
	}
}

// Reproduce returns the project as a request had it, or says why its run cannot be repeated. p and
// j are current. what names the run in that text.
func (rs *Service) Reproduce(ctx context.Context, was *model.Request, p *projects.Project, j *jobs.Job, what string) (_ *projects.Project, why string) {
	switch {
	case was.Options.Variant():
		return nil, sentence(what) + " had other tags, another inventory or another ref"
	case len(was.Options.SecretAnswers) > 0:
		return nil, sentence(what) + " had secret answers, which are not stored"
	case was.Definition.Limit != j.Limit || !slices.Equal(was.Definition.Inventories, runspec.Values(j.Inventory)):
		return nil, "The job's inventory or limit has changed since " + what
	case was.Content.Commit == "" || p.Commit == "" || was.Content.Path != p.Directory:
		content, _, err := rs.Projects.Content(p)
		if err != nil || content != was.Content {
			return nil, "The project's directory has changed since " + what
		}
	default:
		var err error
		if p, err = restoredProject(ctx, rs.Projects, was, p); err != nil {
			return nil, fmt.Sprintf("The commit %.12s of %s is not available", was.Content.Commit, what)
		}
	}

	if !rs.Projects.Provides(p, was.Content) {
		return nil, "The roles and collections of " + what + " are not installed"
	}
	return p, ""
}

// sentence capitalizes the start of a sentence.
func sentence(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
