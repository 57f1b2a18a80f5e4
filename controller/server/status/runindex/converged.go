package runindex

import (
	"cmp"
	"context"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/memo"
	"volant/controller/server/storage/store"
)

// The stored state converged says that convergence has nothing to do on a host. Users are told more
// by that word: that the host holds the release. So a host that is known to differ is shown as
// pending. Its stored state stays, because no run follows from that, and because load balancers,
// later jobs and join --wait depend only on its having got the release.

// whyNotConverged says how a result contradicts the state converged, or returns "". What a run has
// missed does not, nor do the pending changes of a newer commit.
func whyNotConverged(r store.HostResult) string {
	switch r.Status {
	case model.HostDrifted:
		return "A check has found drift on the host."
	case model.HostFailed:
		return "The last run did not complete on the host. Run the job."
	}

	harmless := []model.ReasonKind{model.ReasonChanges, model.ReasonUnreachable, model.ReasonInconclusive}
	i := slices.IndexFunc(r.Reasons, func(reason model.Reason) bool { return !slices.Contains(harmless, reason.Kind) })
	if i < 0 {
		return ""
	}
	return r.Reasons[i].Text() + "."
}

// Adviser completes the advice in a reason about PROJECT/JOB.
type Adviser func(ctx context.Context, job, reason string) (string, error)

// Convergences returns the states of convergence as users see them, by project, job and host. Empty
// arguments do not filter.
func (h *History) Convergences(ctx context.Context, project, job, host string) ([]model.Convergence, error) {
	rows, err := h.contradictedConvergences(ctx, project, job, host)
	if err == nil {
		rows, err = h.withUnselected(ctx, rows, project, job, host)
	}
	advise := h.Advise.Load()
	memo.Check(ctx, func(context.Context) bool { return h.Advise.Load() == advise })
	if err != nil || advise == nil {
		return rows, err
	}

	advice := map[[2]string]string{}
	for i := range rows {
		c := &rows[i]
		if c.Why == "" {
			continue
		}
		key := [2]string{c.FullName(), c.Why}
		if _, known := advice[key]; !known {
			read := func(ctx context.Context) (string, error) { return (*advise)(ctx, key[0], key[1]) }
			if advice[key], err = memo.Depend(ctx, read); err != nil {
				return nil, err
			}
		}
		c.Why = advice[key]
	}
	return rows, nil
}

// contradictedConvergences returns the stored rows, with the hosts that differ as pending.
func (h *History) contradictedConvergences(ctx context.Context, project, job, host string) ([]model.Convergence, error) {
	rows, err := h.db.Convergences(ctx, project, job, host)
	if err != nil || !slices.ContainsFunc(rows, model.Convergence.HasRelease) {
		return rows, err
	}

	results, err := h.db.ResultsOutOfSync(ctx, host)
	if err != nil {
		return nil, err
	}
	for i := range rows {
		c := &rows[i]
		r := results[store.JobHost{Job: c.FullName(), Host: c.Host}]
		if event, stands := r.Facts.Event(c.Cause); stands {
			c.CauseDetail = event.Text()
		}

		why := whyNotConverged(r)
		isAhead := c.Why != "" // nothing else gives a converged host a reason
		if c.State != model.ConvergenceDone || (why == "" && !isAhead) {
			continue
		}
		c.State = model.ConvergencePending
		c.Why = cmp.Or(why, c.Why)
		c.WithoutFinding = why == ""
		c.Differs = true
		c.New = false
		c.Finished = time.Time{}
	}
	return rows, nil
}
