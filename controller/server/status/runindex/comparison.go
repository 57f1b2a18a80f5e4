package runindex

import (
	"context"
	"errors"
	"maps"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/storage/store"
)

// A check has the newest revision, so a task that this revision changes is a pending change even if
// the host has drifted there too. A comparison tells: it is a check of the applied revision.

// PendingHosts returns the sorted hosts on which a check is the last run of its job, and has found pending changes.
func (h *History) PendingHosts(ctx context.Context, check string) (hosts []string, _ error) {
	results, rows, err := resultsOf(ctx, h.db.Reader, check)
	names, namesErr := h.db.HostNamesAmong(ctx, hostsOfResults(results))
	for _, r := range results {
		hasBoth := r.Found() == model.HostDrifted && slices.ContainsFunc(rows, func(row *findingRow) bool { return row.pending.has(int(r.Host)) })
		if r.Found() == model.HostPending || hasBoth {
			hosts = append(hosts, names[r.Host])
		}
	}
	slices.Sort(hosts)
	return hosts, errors.Join(err, namesErr)
}

// resultsOf returns the results of a check that are out of sync and not replaced, and its changes.
func resultsOf(ctx context.Context, db store.Reader, check string) (results []store.HostJob, changes []*findingRow, err error) {
	results, rows, err := resultsWithFindings(ctx, db, store.HostJobQuery{Run: check, OutOfSync: true})
	return results, changesByRun(rows)[check], err
}

// revealDrift turns the pending changes of a check into drift where its comparison has found drift in the same task.
func (x *indexer) revealDrift(ctx context.Context) error {
	project, job := x.serverJob()
	if job == "" || x.report.Variant.Ref != model.ComparisonRef || x.report.End == nil {
		return nil
	}
	q := x.request
	if q == nil || !q.Options.IsComparison() {
		return nil
	}
	open, err := x.tx.OpenRequestsOfJob(ctx, project, job)
	if err != nil || slices.ContainsFunc(open, func(r *model.Request) bool {
		return r.State == model.RequestRunning && !r.Delegated && !r.Options.Check
	}) {
		return err // that run may have made the changes
	}
	drifted, err := x.driftedTasks(ctx)
	if len(drifted) == 0 || err != nil {
		return err
	}
	results, rows, err := resultsOf(ctx, x.tx.Reader, q.Options.Remediation.Compares)
	if err != nil {
		return err
	}
	revealed, pending := map[int64]int64{}, map[*findingRow][]int{}
	for _, r := range results {
		reveals := func(row *findingRow) bool {
			return row.members.has(int(r.Host)) && slices.Contains(drifted[r.Host], row.Task)
		}
		i := slices.IndexFunc(rows, reveals)
		for _, row := range rows {
			wasPending := row.pending.has(int(r.Host)) || (r.Found() == model.HostPending && i >= 0 && row.members.has(int(r.Host)))
			if wasPending && !reveals(row) {
				pending[row] = append(pending[row], int(r.Host))
			}
		}
		if i >= 0 && r.Found() == model.HostPending {
			revealed[r.Host] = rows[i].ID
		}
	}
	for _, row := range rows {
		if err := x.tx.SetPendingMembers(ctx, row.ID, record.Ranges(pending[row])); err != nil {
			return err
		}
	}

	c := store.FactsChange{Job: x.run.JobID, Hosts: slices.Collect(maps.Keys(revealed)), At: finishedAt(x.run)}
	return x.tx.ChangeFacts(ctx, c, func(host int64, f *status.Facts) { f.Last.Found, f.Last.Finding = model.HostDrifted, revealed[host] })
}

// driftedTasks returns the tasks in which a check has found drift, by the host's id. It stores nothing.
func (x *indexer) driftedTasks(ctx context.Context) (map[int64][]string, error) {
	y := &indexer{tx: x.tx, report: x.report, run: x.run, hosts: x.hosts, visits: map[string]*status.Visit{}}
	for _, r := range x.recaps {
		if r.HasChanges() {
			y.visits[r.Host] = &status.Visit{}
		}
	}
	err := y.detectDrift(ctx, slices.Collect(maps.Keys(y.visits)))
	tasks := map[int64][]string{}
	for _, f := range x.report.Changed {
		for _, host := range f.Hosts {
			if v := y.visits[host]; v != nil && v.Found == model.HostDrifted && !incidental(f) && !y.pending[hostFinding{host, f}] {
				tasks[x.hosts[host]] = append(tasks[x.hosts[host]], f.Task)
			}
		}
	}
	return tasks, err
}
