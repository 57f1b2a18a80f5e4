package dispatch

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"volant/controller/change/plan"
	"volant/controller/server/model"
	"volant/controller/server/work/core"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
)

// refuseHostless returns a model.UserError if a plan without hosts would release a revision other than a
// job's first. An inventory that is empty by mistake must not get a revision past the plan and the gates.
func (dq *Queue) refuseHostless(ctx context.Context, q *model.Request, report *plan.Report) error {
	releasedBefore := q.Options.Rollback != nil
	if !q.ReleasesToLaterHosts() || releasedBefore || model.HasManagedHost(report.Hosts) {
		return nil
	}
	if len(report.Pending) > 0 {
		return model.Errorf("All hosts are offline (%s), so nothing was released.", model.HostList(report.Pending))
	}

	history, err := dq.History.Revisions(model.Unrestricted(ctx), q.Project, q.Job)
	if err != nil {
		return err
	}

	firstRevision := history.Released == nil && !model.HasManagedHost(slices.Collect(maps.Keys(history.Hosts)))
	if firstRevision {
		return nil
	}
	return model.Errorf("The plays match no host, so nothing was released. A job with plan or rollout needs a host for every revision but its first.")
}

// refuseRunOnce returns a model.UserError if the plan of a rollback has a task that it must not
// repeat.
func refuseRunOnce(q *model.Request, report *plan.Report) error {
	if !q.GuardsRunOnce() || len(report.RunOnceHosts) == 0 {
		return nil
	}
	var tasks []string
	for _, t := range report.RunOnceTasks {
		tasks = append(tasks, fmt.Sprintf("%q (%s)", t.Name, t.Path))
	}
	advice := "Allow that with volant rollback --run-once"
	if q.Converges() { // other jobs have no converge.skip_tags
		advice += ", or list a tag of each in converge.skip_tags"
	}
	return model.Errorf("A rollback does not repeat tasks with run_once, and these would change something on %s: %s. %s.",
		model.HostList(report.RunOnceHosts), model.HostList(tasks), advice)
}

// closeUnchanged closes an admitted rollback, or request of a job with converge, whose plan has no
// changes. Such a request has waited for its approval, because it releases a revision for later
// hosts.
func (dq *Queue) closeUnchanged(ctx context.Context, q *model.Request) (closed bool, _ error) {
	releases := q.ReleasesToLaterHosts() || q.Options.RollsBack()
	if !releases || q.Options.Plan == nil {
		return false, nil
	}

	report, err := dq.Requests.PlanOf(ctx, q)
	if err == nil {
		err = dq.refuseHostless(ctx, q, report)
	}
	switch {
	case core.Transient(err):
		return false, err
	case err != nil:
		return true, dq.notStarted(ctx, q, queue.FailPlan, model.CausePlanFailed, err)
	case len(report.Changed()) > 0:
		return false, nil
	}

	check, err := dq.DB.Request(ctx, q.Options.PlanRequest)
	if err != nil {
		return false, err
	}
	kept, err := dq.Requests.Rollbacks().KeptUpgrades(ctx, q)
	if err != nil {
		return false, err
	}
	check = cmp.Or(check, &model.Request{Started: q.Requested})
	return true, dq.Requests.Apply(ctx, q, queue.EmptyPlan, func(next *model.Request) {
		next.Run = q.Options.Plan.Run
		next.Started = check.Started // a revision that was applied since then stays the later one
		requests.NoteKeptUpgrades(next, kept)
	})
}
