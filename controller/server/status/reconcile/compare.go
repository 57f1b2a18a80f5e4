package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/requests"
)

// compare requests a check of the applied revision on the hosts where a check of another revision has
// found pending changes, because those may hide drift. The arguments are from examineChecks.
func (rc *Service) compare(ctx context.Context, checks []int64, decided map[string]bool) (failures error) {
	compared := map[int64]bool{}
	for _, id := range checks {
		compared[id] = rc.compared[id]
		if !compared[id] {
			failures = errors.Join(failures, attempt(fmt.Sprint("requesting the comparisons for request ", id), func() (err error) {
				compared[id], err = rc.compareCheck(ctx, id, decided)
				return err
			}))
		}
	}
	rc.compared = compared
	return failures
}

// compareCheck requests the comparisons for the request of a check. done is false if it has to be called again.
func (rc *Service) compareCheck(ctx context.Context, id int64, decided map[string]bool) (done bool, _ error) {
	check, err := rc.DB.Request(ctx, id)
	if check == nil || check.State.Open() || !decided[check.Project] {
		return check == nil && err == nil, err
	}

	p, j, err := rc.CurrentJob(check)
	if err != nil {
		return false, nil // a later pass tries again
	}
	if p.Commit == "" || !j.DetectsDrift() { // a directory has no earlier state
		return true, nil
	}

	open, err := rc.DB.OpenRequestsOfJob(ctx, check.Project, check.Job)
	changesHosts := func(q *model.Request) bool {
		startsNext := q.ID == check.Options.PlanFor && q.State == model.RequestQueued
		return startsNext || changesSoon(q)
	}
	if err != nil || slices.ContainsFunc(open, changesHosts) {
		return false, err
	}

	hosts, hostsErr := rc.History.PendingHosts(ctx, check.Run)
	history, err := rc.History.RevisionsAmong(ctx, check.Project, check.Job, hosts)
	if err = cmp.Or(err, hostsErr); err != nil {
		return false, err
	}

	if check.Options.PlanFor == 0 { // the changes of a plan stand until its request ends
		if hosts, done, err = rc.replaceRejectedCheck(ctx, check, hosts, history); !done {
			return false, err
		}
	}

	byRevision := map[string][]string{}
	newest := revision.ID(check.RunSpec)
	for _, host := range hosts {
		if d := history.Decide(revision.Facts{Host: host, Trigger: revision.Changes, Newest: newest}); d.Action == revision.Check {
			byRevision[d.Applied.Revision] = append(byRevision[d.Applied.Revision], host)
		}
	}

	for _, hosts := range byRevision {
		applied := history.Hosts[hosts[0]]
		was, err := rc.DB.Request(ctx, applied.Request)
		if err != nil {
			return false, err
		}
		if !requests.HasCompleteSpec(was) {
			continue
		}
		if _, why := rc.Requests.Reproduce(ctx, was, p, j, lastRun); why != "" {
			continue
		}

		s := requests.RepetitionOf(was, applied.Run, model.ByWatch, "Pending changes may hide drift, so this checks the revision that the hosts have.", hosts...)
		s.Options.Check = true
		s.Options.Remediation.Compares = check.Run
		err = core.Ignore(rc.requestComparison(ctx, check, s), store.ErrRequestChanged)
		if errors.Is(err, errWaits) {
			return false, nil
		}
		if err != nil && model.Refusal(err) == "" {
			return false, err
		}
	}
	return true, nil
}

// replaceRejectedCheck requests a check of the release for hosts that have it, if a check has
// compared them with a rejected change. A comparison would leave that change as their pending one,
// and as the diff of their drift. It returns the other hosts. done is as in compareCheck.
func (rc *Service) replaceRejectedCheck(ctx context.Context, check *model.Request, hosts []string, history revision.History) (others []string, done bool, _ error) {
	if history.Released == nil || history.Released.ID == revision.ID(check.RunSpec) {
		return hosts, true, nil
	}
	s := model.RunSpec{
		Project: check.Project, Job: check.Job, Requester: model.Trigger(model.ByWatch), Options: model.Options{Hosts: hosts},
		Reason: "The newest commit has a rejected change, so this checks the released revision.",
	}
	all, err := rc.checkOfRelease(ctx, s, false)
	if all == nil || err != nil {
		return hosts, err == nil, err
	}

	s.Options.Hosts = rc.affordable(s.FullName(), all.Options.Hosts)
	q, err := rc.checkOfRelease(ctx, s, false)
	if q == nil || err != nil {
		return nil, false, err
	}
	if err := rc.request(ctx, []*model.Request{q}, nil); err != nil {
		return nil, false, core.Ignore(err, errWaits)
	}
	return model.Without(hosts, all.Options.Hosts), len(q.Options.Hosts) == len(all.Options.Hosts), nil
}

// requestComparison adds a request. It returns store.ErrRequestChanged if a server has done so.
func (rc *Service) requestComparison(ctx context.Context, check *model.Request, s model.RunSpec) error {
	q, err := rc.Requests.NewRequest(s, nil)
	if err != nil {
		return err
	}

	isDuplicate := func(r *model.Request) bool {
		sameCheck := r.Options.IsComparison() && r.Options.Remediation.Compares == check.Run
		return r.ID != q.ID && sameCheck && revision.ID(r.RunSpec) == revision.ID(q.RunSpec)
	}

	return rc.request(ctx, []*model.Request{q}, func(tx *store.Tx) error {
		recent, err := tx.RecentRequests(ctx, q.Project, q.Job, check.Requested.Add(-time.Hour)) // the clocks of servers differ
		if err == nil && slices.ContainsFunc(recent, isDuplicate) {
			return store.ErrRequestChanged
		}
		return err
	})
}
