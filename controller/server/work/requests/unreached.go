package requests

import (
	"context"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
)

// SkipAdvice says how a rollback can go ahead without its unreachable hosts, with a space before
// it. It is "" for other requests, and for a rollback that leaves them out already.
func SkipAdvice(q *model.Request) string {
	if !q.Options.RollsBack() || q.LeavesHostsPending() {
		return ""
	}
	return " To leave out unreachable hosts until they return, roll back with --skip-unreachable, or choose that in the form."
}

// UnreachedNote names the hosts that still run a revision that an ended rollback was to replace,
// and says what happens to them. It is "" if there are none, or q is no such request.
func (rb Rollbacks) UnreachedNote(ctx context.Context, q *model.Request) (string, error) {
	if !q.Options.RollsBack() || q.State.Open() || q.Started.IsZero() {
		return "", nil
	}
	history, err := rb.History.PresentRevisions(ctx, q.Project, q.Job)
	hosts := unreachedHosts(q, history)
	if len(hosts) == 0 {
		return "", err
	}

	text := "The rollback did not reach " + model.HostList(hosts) + ", so the rejected revision is still there."
	isReleased := history.Released != nil && history.Released.Request == q.ID && history.Released.Status == revision.Released
	if isReleased && !history.ReleaseUnfinished && q.LeavesHostsPending() {
		return text + " Such hosts get the earlier release when they return, unless the job is held on them.", err
	}
	return text + " Roll back again, or run the job." + SkipAdvice(q), err
}

// unreachedHosts returns the sorted hosts whose last run had a revision that a rollback or an
// earlier one has rejected. Those that it does not select have their own notice.
func unreachedHosts(q *model.Request, history revision.History) (hosts []string) {
	for _, found := range history.Revisions {
		if !isRolledBack(found) || found.Request > q.ID {
			continue
		}
		for _, host := range found.Hosts {
			if history.Hosts[host].Revision == found.ID {
				hosts = append(hosts, host)
			}
		}
	}
	slices.Sort(hosts)
	return model.Without(hosts, q.Options.Rollback.Unselected)
}
