package review

import (
	"context"

	"volant/controller/change/plan"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// The run that makes a plan encrypts the diffs of private files to a key of its project. It gets only
// the public key, and its record has only the encrypted text.

const (
	optIn         = "To show it to those who may approve a request, set `plan_private_diffs: true` for the job in `volant.yml`."
	noPrivateDiff = "Check mode gave no diff for them, or the private diffs of this plan exceed 4 MiB."
)

// ShownPlan returns the plan that a run or a request is held to or has made. run is "" for a request,
// and q is nil for a run without one. With private, the plan has the diffs of private files if the job
// has plan_private_diffs and the user of ctx may approve the request or its next wave now. hidden says
// why any are missing.
func (rv *Service) ShownPlan(ctx context.Context, run string, q *model.Request, private bool) (_ *plan.Report, hidden string, err error) {
	var p *runindex.RunPlan
	if run == "" || q != nil && q.Options.Plan != nil {
		p, err = rv.StoredPlan(ctx, q)
	} else {
		p, err = rv.History.PlanOf(ctx, run)
	}
	if err != nil {
		return nil, "", err
	}
	if q == nil || !private {
		return &p.Report, optIn, nil
	}
	if q.Options.PlanFor != 0 {
		planned, _ := rv.Requests.Request(ctx, q.Options.PlanFor) // without it, the diffs stay hidden
		if planned != nil && planned.Options.Plan != nil && *planned.Options.Plan == p.Ref {
			q = planned
		}
	}
	_, j, err := rv.CurrentJob(q)
	switch {
	case err != nil || !j.PlanPrivateDiffs || q.Definition == nil || !q.Definition.PlanPrivateDiffs:
		return &p.Report, optIn, nil
	case q.Options.Plan == nil || !rv.Requests.MayDecide(ctx, q) && !rv.Rollouts.AwaitsDecision(ctx, q):
		return &p.Report, "The job has `plan_private_diffs`, so those who may approve a request see it while it awaits their approval.", nil
	case p.Private == nil:
		return &p.Report, noPrivateDiff, nil
	}
	identity, err := rv.Projects.PlanIdentity(q.Project)
	var report *plan.Report
	if err == nil {
		report, err = p.OpenPrivate(identity, p.Ref.Run)
	}
	if err != nil {
		rv.Log.Warn("Reading the private diffs of a plan failed", "request", q.ID, "error", err)
		return &p.Report, "This server cannot decrypt their diffs. See the server log.", nil
	}
	return report, noPrivateDiff, nil
}
