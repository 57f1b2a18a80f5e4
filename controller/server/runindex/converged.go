package runindex

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

// The stored state converged says that convergence has nothing to do on a host. Users are told more
// by that word: that the host holds the release. So a host that is known to differ is shown as
// pending. Its stored state stays, because no run follows from that, and because load balancers,
// later jobs and join --wait depend only on its having got the release.

// whyNotConverged has the statuses that contradict the state converged.
var whyNotConverged = map[model.HostStatus]string{
	model.HostDrifted: "A check has found drift on the host. Remediate it, or run the job.",
	model.HostFailed:  "The last run did not complete on the host. Run the job.",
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
			if advice[key], err = (*advise)(ctx, c.FullName(), c.Why); err != nil {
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
	isConverged := func(c model.Convergence) bool { return c.State == model.ConvergenceDone }
	if err != nil || !slices.ContainsFunc(rows, isConverged) {
		return rows, err
	}

	statuses, statusesErr := h.db.DriftedAndFailed(ctx, host)
	causes, err := h.db.StatusCauses(ctx, host)
	if err := errors.Join(statusesErr, err); err != nil {
		return nil, err
	}
	for i := range rows {
		c := &rows[i]
		key := store.JobHost{Job: c.FullName(), Host: c.Host}
		why := whyNotConverged[statuses[key]]
		if why == "" && causes[key] != "" {
			why = causes[key] + "."
		}
		isAhead := c.Why != "" // nothing else gives a converged host a reason
		if !isConverged(*c) || (why == "" && !isAhead) {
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
