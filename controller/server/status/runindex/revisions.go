package runindex

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

const (
	// maxRevisionRequests bounds the requests of a job that are read, as after an upgrade.
	maxRevisionRequests = 5000
	// recentRequests of a job are read each time, because an undo or a late record may change their events.
	recentRequests = 50
)

// Revisions returns the revisions of a job that the caller may view.
func (h *History) Revisions(ctx context.Context, project, job string) (revision.History, error) {
	return h.revisionsOf(ctx, project, job, revisionScope{})
}

// StoreRevisions stores the revisions of all jobs, so that they outlast the requests and the runs.
func (h *History) StoreRevisions(ctx context.Context, _ time.Time) error {
	jobs, failures := h.db.RequestedJobs(ctx)
	for _, name := range jobs {
		project, job, _ := strings.Cut(name, "/")
		if err := h.StoreJobRevisions(ctx, project, job); err != nil {
			failures = errors.Join(failures, fmt.Errorf("storing the revisions of %s: %w", name, err))
		}
	}
	return failures
}

// StoreJobRevisions is StoreRevisions for one job.
func (h *History) StoreJobRevisions(ctx context.Context, project, job string) error {
	_, changed, err := h.revisions.read(ctx, h.db.Reader, project, job, revisionScope{})
	if changed == nil || err != nil {
		return err
	}
	return h.db.Update(ctx, func(tx *store.Tx) error { return tx.SaveRevisionJournal(ctx, project, job, *changed) })
}

// readWithout continues the stored journal of a job with its recent requests, and leaves out its
// former hosts. changed is nil if there is nothing new to store, or if the scope is limited.
func (c *revisionCache) readWithout(
	ctx context.Context, db store.Reader, project, job string, s revisionScope, former map[string]bool,
) (_ revision.History, changed *revision.Journal, _ error) {
	name := project + "/" + job
	stored, storedErr := c.journal(ctx, db, project, job)
	open, openErr := db.OpenRequestsOfJob(ctx, project, job) // first, because they may start meanwhile
	requests, requestsErr := c.appliedRequests(ctx, db, project, job, stored.Final)
	reversals, reversalsErr := db.JobReversals(ctx, name)
	rebuilt, rebuiltErr := db.RebuiltHostsAmong(ctx, name, s.ids)
	r := newRevisionReader(db, requests, stored.Events, reversals)
	r.scope, r.knownSets = s, c.knownSets(name)
	events, err := r.events(ctx, requests, stored.Events)
	if err := errors.Join(storedErr, openErr, requestsErr, reversalsErr, rebuiltErr, err); err != nil {
		return revision.History{}, nil, err
	}
	s.basis.setEvents(r, stored.Events, events, rebuilt, former)
	c.keep(name, requests)
	if !s.limited {
		c.sets.Store(name, r.usedSets)
	}

	final := stored.Final
	if len(requests) > recentRequests {
		for _, q := range requests[:recentRequests] {
			open = append(open, q.Request)
		}
		final = firstOf(open)
	}
	for i, e := range events {
		events[i].Remove(func(host string) bool {
			return !s.has(host) || former[host] || e.Started.Before(rebuilt[host]) || r.undone(e.Run, host)
		})
	}
	history := revision.Derive(events)
	history.Former = former
	if s.limited { // storing it would lose the other hosts
		return history, nil, nil
	}
	if final != stored.Final || !slices.EqualFunc(history.Events, stored.Events, sameEvent) {
		changed = &revision.Journal{Final: final, Events: history.Events}
	}
	return history, changed, nil
}

// firstOf returns the lowest ID of some requests and their pipelines.
func firstOf(requests []*model.Request) int64 {
	first := int64(math.MaxInt64)
	for _, q := range requests {
		first = min(first, q.ID)
		if q.Options.Parent != nil {
			first = min(first, q.Options.Parent.Pipeline)
		}
	}
	return first
}

func sameEvent(a, b revision.Event) bool {
	sameHosts := slices.Equal(a.Applied, b.Applied) && slices.Equal(a.Incomplete, b.Incomplete)
	sameVerdict := a.Verdict == b.Verdict && a.Unfinished == b.Unfinished
	return a.Request == b.Request && sameVerdict && a.Rollout == b.Rollout && a.Open == b.Open && sameHosts
}

// PresentRevisions is Revisions for display: no revision lists a host that has departed or is
// unverified after a restore, and a rejected one also lists the hosts that may have a part of it.
func (h *History) PresentRevisions(ctx context.Context, project, job string) (revision.History, error) {
	history, err := h.Revisions(ctx, project, job)
	if err != nil || len(history.Hosts) == 0 {
		return history, err
	}

	hidden, err := h.hiddenHosts(ctx, project, job)
	showHosts(history, hidden)
	return history, err
}

// hiddenHosts returns the hosts that PresentRevisions leaves out.
func (h *History) hiddenHosts(ctx context.Context, project, job string) (map[string]bool, error) {
	rows, err := h.db.Convergences(ctx, project, job, "")
	if err == nil {
		rows, err = h.withUnselected(ctx, rows, project, job, "")
	}
	hidden := map[string]bool{}
	for _, c := range rows {
		if c.State == model.ConvergenceDeparted || c.Cause == model.ReasonRestored {
			hidden[c.Host] = true
		}
	}
	return hidden, err
}

// showHosts gives the revisions of a history the hosts of PresentRevisions.
func showHosts(history revision.History, hidden map[string]bool) {
	for host := range history.Earlier {
		for _, r := range history.EarlierRejected(host) {
			r.Hosts = append(r.Hosts, host)
			r.Incomplete = append(r.Incomplete, host)
		}
	}

	isHidden := func(host string) bool { return hidden[host] }
	for _, r := range history.Revisions {
		r.Hosts = slices.DeleteFunc(r.Hosts, isHidden)
		r.Incomplete = slices.DeleteFunc(r.Incomplete, isHidden)
		slices.Sort(r.Hosts)
		slices.Sort(r.Incomplete)
	}
}

// FailedHosts returns the hosts on which a task of a run has failed.
func (h *History) FailedHosts(ctx context.Context, id string) (map[string]bool, error) {
	run, err := h.db.RunOutcomes(ctx, id)
	if run == nil {
		return nil, err
	}

	names, err := h.db.HostSetNames(ctx, run.HostSet)
	failed := map[string]bool{}
	for place, outcome := range run.Outcomes.All {
		if outcome == record.Failed {
			failed[names[place]] = true
		}
	}
	return failed, err
}
