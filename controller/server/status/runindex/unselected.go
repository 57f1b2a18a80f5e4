package runindex

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

// A host that a job no longer selects has left it, and has neither a revision nor a status there.
// But one that a rollback does not select still has the rejected revision. It keeps that, and lacks
// the release, for as long as the rollback's hold lasts.

// RevisionsWithFormerHosts is Revisions with the hosts that the job no longer selects, as far as
// its recent requests have them.
func (h *History) RevisionsWithFormerHosts(ctx context.Context, project, job string) (revision.History, error) {
	if !model.PermissionsFrom(ctx).May(model.RightView, project, job) {
		return revision.History{}, nil
	}
	history, _, err := h.revisions.readWithout(model.Unrestricted(ctx), h.db.Reader, project, job, revisionScope{}, nil)
	return history, err
}

// read is readWithout for the hosts that have left the job.
func (c *revisionCache) read(ctx context.Context, db store.Reader, project, job string, s revisionScope) (_ revision.History, changed *revision.Journal, _ error) {
	former, err := s.formerHosts(ctx, db, project+"/"+job)
	if err == nil {
		err = keepUnselected(ctx, db, project, job, former)
	}
	if err != nil {
		return revision.History{}, nil, err
	}
	return c.readWithout(ctx, db, project, job, s, former)
}

// keepUnselected deletes the hosts that a rollback has left behind from the former ones of a job.
func keepUnselected(ctx context.Context, db store.Reader, project, job string, former map[string]bool) error {
	left, err := db.UnselectedHosts(ctx, project, job)
	for _, l := range left {
		delete(former, l.Host)
	}
	return err
}

// showDeparted gives the state departed to the hosts that a job has configured and no longer
// selects. An enrolled host keeps its stored state, since it is still admitted to the job.
func showDeparted(rows []model.Convergence) {
	for i := range rows {
		c := &rows[i]
		if c.HasLeftPlays() {
			c.State = model.ConvergenceDeparted
			c.Why = ""
			c.Cause = ""
			c.Doubtful = false
		}
	}
}

// withUnselected calls showDeparted, and makes each host that a rollback has left behind pending in
// the rows of convergence, whether or not its job converges. Empty arguments do not filter.
func (h *History) withUnselected(ctx context.Context, rows []model.Convergence, project, job, host string) ([]model.Convergence, error) {
	showDeparted(rows)
	left, err := h.db.UnselectedHosts(ctx, "", "")
	if err != nil || len(left) == 0 {
		return rows, err
	}

	matches := func(filter, value string) bool { return filter == "" || filter == value }
	pending := map[[3]string]model.Convergence{}
	for _, l := range left {
		if matches(project, l.Project) && matches(job, l.Job) && matches(host, l.Host) {
			why := fmt.Sprintf("Rollback %d did not select the host, so it still has the rejected revision. Clean it up, and release the hold.", l.Rollback)
			pending[[3]string{l.Project, l.Job, l.Host}] = model.Convergence{
				Project: l.Project, Job: l.Job, Host: l.Host, State: model.ConvergencePending, Why: why,
				Unselected: true, Cause: model.ReasonRejected,
			}
		}
	}

	rows = slices.DeleteFunc(rows, func(c model.Convergence) bool {
		_, replaced := pending[[3]string{c.Project, c.Job, c.Host}]
		return replaced
	})
	for _, c := range pending {
		rows = append(rows, c)
	}
	slices.SortFunc(rows, func(a, b model.Convergence) int {
		return cmp.Or(cmp.Compare(a.Project, b.Project), cmp.Compare(a.Job, b.Job), cmp.Compare(a.Host, b.Host))
	})
	return rows, nil
}
