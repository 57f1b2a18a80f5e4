package runindex

import (
	"cmp"
	"context"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

// notePartialRun covers the real runs that do not stand for their job: variants and killed runs. It
// notes the hosts that such a run may have changed, unless their last run had the same revision.
func (x *indexer) notePartialRun(ctx context.Context) error {
	q := x.request
	hasAppliedJob := q != nil && q.Options.RunsJob() && !x.run.Check && !x.run.Undo && x.run.State != record.StateRunning
	if !hasAppliedJob || (x.report.Variant.IsZero() && x.report.End != nil) {
		return nil
	}
	results, err := x.tx.HostResultsAmong(ctx, x.run.JobID, x.among())
	if err != nil {
		return err
	}

	applied := cmp.Or(revision.PartOf(q.RunSpec), revision.ID(q.RunSpec))
	hadRevision := map[string]bool{} // by run
	for host := range x.possiblyChanged() {
		r, known := results[host]
		if !known {
			continue
		}
		if _, read := hadRevision[r.Run]; !read {
			earlier, err := x.tx.RequestOfRun(ctx, r.Run)
			if err != nil {
				return err
			}
			hadRevision[r.Run] = earlier != nil && revision.ID(earlier.RunSpec) == applied
		}
		if !hadRevision[r.Run] {
			x.addEvent(host, model.Event{Kind: model.ReasonPartialRun})
		}
	}
	return nil
}

// possiblyChanged returns the hosts on which a task has changed something, failed or been stopped.
func (x *indexer) possiblyChanged() map[string]bool {
	hosts := setOf(StoppedHostsOf(x.report).Incomplete)
	for _, recap := range x.recaps {
		if recap.HasChanges() || recap.State() == record.StateFailed {
			hosts[recap.Host] = true
		}
	}
	return hosts
}

// changedBefore reports whether a run had changed the hosts that ended with one of some outcomes,
// by their places in its host set.
func changedBefore(ctx context.Context, db store.Reader, run *store.IndexedRun, outcomes ...byte) (map[int]bool, error) {
	var places []int
	for place, outcome := range run.Outcomes.All {
		if slices.Contains(outcomes, outcome) {
			places = append(places, place)
		}
	}
	if len(places) == 0 {
		return nil, nil
	}

	hosts, findings, err := db.ChangedHosts(ctx, run.ID)
	changed := map[int]bool{}
	for _, members := range findings {
		ids := parseRanges(members)
		for _, place := range places {
			changed[place] = changed[place] || ids.has(hosts[place])
		}
	}
	return changed, err
}
