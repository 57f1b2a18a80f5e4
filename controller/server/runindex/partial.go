package runindex

import (
	"cmp"
	"context"
	"slices"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/store"
)

const otherRevisionFinding = "A run with launch options, or one that was killed, may have applied a part of another revision. Check or run the job"

// markOtherRevision covers the real runs whose results are no statuses: variants and killed runs.
// A host that such a run may have changed becomes Unknown, unless it was in sync with the same
// revision.
func (x *indexer) markOtherRevision(ctx context.Context) error {
	_, job := x.serverJob()
	hasAppliedJob := job != "" && !x.run.Check && !x.run.Undo && x.run.State != record.StateRunning
	setsStatuses := x.report.Variant.IsZero() && x.report.End != nil
	if !hasAppliedJob || setsStatuses {
		return nil
	}
	q, err := x.tx.Request(ctx, x.run.Request)
	if q == nil || !q.Options.RunsJob() {
		return err
	}
	results, err := x.tx.HostResults(ctx, x.run.JobID)
	if err != nil {
		return err
	}

	hostsByRun := map[string][]string{}
	for host := range x.possiblyChanged() {
		r := results[host]
		wasInSync := r.Run < x.run.ID && r.Found() == model.HostInSync
		isIndexedAgain := r.Run == x.run.ID && r.Status == model.HostUnknown
		if wasInSync || isIndexedAgain {
			hostsByRun[r.Run] = append(hostsByRun[r.Run], host)
		}
	}

	applied := cmp.Or(revision.PartOf(q.RunSpec), revision.ID(q.RunSpec))
	var ids []int64
	var members []int
	changes := transitions{}
	for run, hosts := range hostsByRun {
		earlier, err := x.tx.RequestOfRun(ctx, run)
		if err != nil {
			return err
		}
		if run != x.run.ID && earlier != nil && revision.ID(earlier.RunSpec) == applied {
			continue
		}
		for _, host := range hosts {
			r := results[host]
			ids = append(ids, r.Host)
			members = append(members, int(r.Host))
			if r.Status != model.HostUnknown {
				changes.add(r.Host, r.Status, model.HostUnknown)
			}
		}
	}
	if len(ids) == 0 {
		return nil
	}

	row := &store.Finding{Task: otherRevisionFinding, State: record.StateFailed, Members: record.Ranges(members)}
	if err := x.tx.AddFinding(ctx, x.run, row, len(ids)); err != nil {
		return err
	}
	if err := x.tx.SetHostStatuses(ctx, x.run, ids, model.HostUnknown, row.ID, finishedAt(x.run)); err != nil {
		return err
	}
	return x.tx.AddStatusChanges(ctx, changes.rows(x.run, nil))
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
