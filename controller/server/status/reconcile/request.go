package reconcile

import (
	"context"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/queue"
)

// errWaits says that an open request comes first. The hosts share the run that follows it.
const errWaits = model.UserError("Another request of the job comes first.")

// request adds the automatic runs of one decision about a job, and is the only function that does.
// record, which may be nil, stores the decision in the same transaction, when the requests have
// their numbers. If it fails or the result is errWaits, nothing was added.
func (rc *Service) request(ctx context.Context, added []*model.Request, record func(*store.Tx) error) error {
	err := rc.DB.Update(ctx, func(tx *store.Tx) error {
		for _, q := range added {
			open, err := tx.OpenRequestsOfJob(ctx, q.Project, q.Job)
			if err != nil {
				return err
			}
			if slices.ContainsFunc(open, func(other *model.Request) bool { return comesFirst(other, q, rc.Now()) }) {
				return errWaits
			}
			if err := tx.AddRequest(ctx, q); err != nil {
				return err
			}
		}
		if record == nil {
			return nil
		}
		return record(tx)
	})
	if err != nil {
		return err
	}

	rc.Changed()
	for _, q := range added {
		if isCausedByHosts(q) {
			rc.Budget.Spend(q.FullName(), q.Options.Hosts)
		}
		if q.Requester.Kind != model.ByWatch { // hosts could flood the audit log
			rc.Requests.Announce(ctx, q)
		}
	}
	return nil
}

// isCausedByHosts reports whether an automatic run counts against the budget. The others are
// bounded by what they follow: a release, a repair or another check.
func isCausedByHosts(q *model.Request) bool {
	return q.Requester.Kind == model.BySchedule || (q.Requester.Kind == model.ByWatch && !q.Options.IsComparison())
}

// comesFirst reports whether an open request keeps the automatic run q of its job from being
// requested. Convergence and remediation store which requests they wait for.
func comesFirst(open, q *model.Request, now time.Time) bool {
	switch {
	case q.Options.IsComparison():
		return changesSoon(open)
	case q.Requester.Kind == model.ByWatch:
		return queue.BlocksHints(open, now)
	case q.Requester.Kind == model.BySchedule:
		return queue.PrecedesSchedule(open, q)
	}
	return false
}

// changesSoon reports whether an open request changes hosts without waiting for a user.
func changesSoon(q *model.Request) bool {
	if q.Options.Check || q.State != model.RequestRunning {
		return false
	}

	// The request of a pipeline is running even while that is paused, halted or awaits approval.
	return !q.Delegated || q.Pipeline == model.PipelineRunning
}

// affordable returns the first of some hosts of PROJECT/JOB for which the budget has a run now.
func (rc *Service) affordable(job string, hosts []string) []string {
	hosts = slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return !rc.Budget.PausedUntil(job, host).IsZero() })
	return hosts[:min(len(hosts), rc.Budget.Room())]
}
