package notify

import (
	"cmp"
	"context"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// watchedFailure reports that the check of a hint has failed on a host, under the subject that
// scheduled checks use, so that neither repeats the other. It covers only some hosts, so it ends
// the failure only if no host is unknown. drift are the changes of watchedDrift.
func (n *Notifier) watchedFailure(ctx context.Context, o store.RequestResult, drift []change) (changes []change, err error) {
	if o.Requester.Kind != model.ByWatch || o.Hosts == 0 || o.Cause != "" || o.Options.IsComparison() {
		return nil, nil
	}
	job, outcome := o.FullName(), "unknown"
	var quiet bool
	if o.Failed > 0 {
		quiet, err = n.History.Quiet(ctx, o.Run, n.Now())
	} else {
		outcome = "ok"
		quiet, err = n.DB.JobHasStatus(ctx, job, model.HostUnknown)
	}
	if quiet || err != nil {
		return nil, err
	}
	for target, to := range n.targets(o.Project, o.Job) {
		last, err := n.DB.NotifiedOutcome(ctx, job, true, target)
		if err != nil {
			return nil, err
		}
		if outcome == "ok" && (last != "unknown" || o.Drifted > 0 || o.Unreachable > 0) {
			continue
		}
		if slices.ContainsFunc(drift, func(c change) bool { return c.Target == target && c.Outcome == "drifted" }) {
			continue // one notification is enough for a check
		}
		notify, knows := next(to, last, outcome)
		c := change{Notified: store.Notified{Subject: job, Check: true, Target: target, Outcome: knows}}
		if notify {
			c.notification = n.describe(ctx, o, outcome)
			c.notification.Before = sentAs(cmp.Or(last, "ok"))
		}
		changes = append(changes, c)
	}
	return changes, nil
}
