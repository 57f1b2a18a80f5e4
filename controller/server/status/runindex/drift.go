package runindex

import (
	"context"
	"maps"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// A change that check mode finds is compared with the host's baseline: the last run that
// applied the job there or found the host in sync, and that no undo has taken back.
//
//	no baseline, and no other job has one          new
//	no baseline in this job alone                  pending
//	the project changed what this task would do    pending
//	a secret, group or variable that it read did   pending
//	the database was restored since                pending
//	all its runs were undone                       pending
//	otherwise                                      drifted

// detectDrift sets the status of the hosts that a check run would change. One on which the
// run also failed stays unknown unless it has drifted.
func (x *indexer) detectDrift(ctx context.Context, hosts []string) error {
	if len(hosts) == 0 {
		return nil
	}
	changes, isIncidental, restarts := changesByHost(x.report)
	undone, err := x.undoneRuns(ctx)
	if err != nil {
		return err
	}
	baselines, err := x.baselines(ctx, hosts, false, undone)
	if err != nil {
		return err
	}
	driftBefore, err := x.driftBefore(ctx, hosts)
	if err != nil {
		return err
	}
	rebuilt, err := x.tx.RebuiltHostsAmong(ctx, x.run.Job, x.among())
	if err != nil {
		return err
	}
	restored, err := x.restoredAt(ctx)
	if err != nil {
		return err
	}
	now := contentOf(x.report)
	now.run = x.run
	groups := groupsByHost(x.report)
	comparisons := map[*store.IndexedRun]*comparison{}
	var successful map[int64]*store.IndexedRun // read on demand
	var configured map[int64]bool              // likewise
	compareWith := func(baseline *store.IndexedRun) (c *comparison, err error) {
		if comparisons[baseline] != nil {
			return comparisons[baseline], nil
		}
		if c, err = compare(ctx, x.tx, baseline, now); err != nil {
			return nil, err
		}
		c.beforeRestore = baseline.Started.Before(restored)
		c.changed, err = x.changesSince(ctx, baseline.ID)
		comparisons[baseline] = c
		return c, err
	}
	x.pending = map[hostFinding]bool{}
	for _, host := range hosts {
		v, id := x.visits[host], x.hosts[host]
		baseline, findings := baselines[id], changes[host]
		if baseline != nil && baseline.Started.Before(rebuilt[host]) {
			baseline, undone[id] = nil, nil
		}
		failed := v.Found == model.HostUnknown
		switch {
		case len(findings) == 0 && restarts[host]:
			continue
		case len(findings) == 0 && isIncidental[host], failed && (baseline == nil || len(findings) == 0):
			v.Found = model.HostUnknown
			continue
		case baseline == nil:
			if configured == nil {
				if configured, err = x.tx.HostsConfiguredByOthers(ctx, x.run.JobID, x.among()); err != nil {
					return err
				}
			}
			v.Found = model.HostNew
			if configured[id] || len(undone[id]) > 0 {
				v.Found = model.HostPending
			}
			continue
		case len(findings) == 0: // the record has no results
			findings = []*record.Finding{{}}
		}
		if !failed {
			v.Found = model.HostPending
		}
		for _, f := range findings {
			c, err := compareWith(baseline)
			if err == nil && baseline.State.Bad() && !c.ran(host, f) { // it may have ended before the task
				if successful == nil {
					successful, err = x.baselines(ctx, hosts, true, undone)
				}
				if earlier := successful[id]; err == nil && earlier != nil {
					var other *comparison
					if other, err = compareWith(earlier); err == nil && other.ran(host, f) {
						c = other
					}
				}
			}
			if err != nil {
				return err
			}
			earlier := driftBefore(id, f)
			if earlier != nil { // the event that names another job's run ends with the first check
				x.authors[hostFinding{host, f}] = earlier.causes[id]
			}
			if earlier == nil && c.pending(host, groups[host], x.asEvidence(f)) {
				x.pending[hostFinding{host, f}] = true
			} else {
				v.Found = model.HostDrifted
			}
		}
	}
	return nil
}

// changesByHost divides what a check would change. restarts has the hosts with a task that only
// restarts or reloads, which is no difference, and otherwise only what that may trigger.
func changesByHost(r *record.Report) (changes map[string][]*record.Finding, isIncidental, restarts map[string]bool) {
	changes, isIncidental, restarts = map[string][]*record.Finding{}, map[string]bool{}, map[string]bool{}
	unjudged := map[string]bool{}
	for _, f := range r.Changed {
		for _, host := range f.Hosts {
			switch {
			case !incidental(f):
				changes[host] = append(changes[host], f)
				continue
			case f.OnlyRestarts && !f.Triggered:
				restarts[host] = true
			case f.Unjudged != "" && !f.Triggered:
				unjudged[host] = true
			}
			isIncidental[host] = true
		}
	}
	maps.DeleteFunc(restarts, func(host string, _ bool) bool { return unjudged[host] })
	return changes, isIncidental, restarts
}

// findsNoDifference reports whether a check would only restart or reload services, or refresh
// package lists. A plan is no such check, since its approver decides about the restarts too.
func findsNoDifference(r *record.Report) bool {
	if r.State != record.StateChanged || r.Hosts == nil || !r.Check || r.HasPlan {
		return false
	}
	changes, _, restarts := changesByHost(r)
	refreshes := r.RefreshesByHost()
	return len(changes) == 0 && !slices.ContainsFunc(r.Recaps(), func(host *record.HostRecap) bool {
		return mayDiffer(host, refreshes) && !restarts[host.Host]
	})
}

// mayDiffer reports whether a check would change more on a host than its package lists.
func mayDiffer(host *record.HostRecap, refreshes map[string]int) bool {
	return host.Changed > refreshes[host.Host] || host.PartlyChanged
}

// asEvidence returns a finding without its inputs if its task is delegated. Such a task often runs
// only for a new release, as when it drains the host, so equal arguments do not show drift.
func (x *indexer) asEvidence(f *record.Finding) *record.Finding {
	if f.Number < 1 || f.Number > len(x.report.Tasks) || !x.report.Tasks[f.Number-1].Delegated {
		return f
	}
	return &record.Finding{Task: f.Task}
}

func groupsByHost(r *record.Report) map[string][]string {
	groups := map[string][]string{}
	if r.Hosts != nil {
		for group := range r.Groups {
			for _, host := range r.Members(group) {
				groups[host] = append(groups[host], group)
			}
		}
	}
	return groups
}

// driftBefore returns a function that gives the finding of the preceding check with the same drift,
// or nil. Drift that was found before the project changed is still drift.
func (x *indexer) driftBefore(ctx context.Context, hosts []string) (func(host int64, f *record.Finding) *findingRow, error) {
	type key struct{ run, task, message string }
	previous := map[key]*findingRow{}
	var err error
	if slices.ContainsFunc(hosts, func(host string) bool { return x.before[x.hosts[host]].Found == model.HostDrifted }) {
		var rows []store.Finding
		_, rows, err = resultsWithFindings(ctx, x.tx.Reader, store.HostJobQuery{Job: x.run.JobID, OutOfSync: true, Among: x.among()})
		for _, row := range rows {
			previous[key{row.Run, row.Task, row.Message}] = newFindingRow(row)
		}
	}
	return func(host int64, f *record.Finding) *findingRow {
		before := x.before[host]
		if before.Found != model.HostDrifted {
			return nil
		}
		row := previous[key{before.Run, f.Task, x.message(f)}]
		if row == nil || !row.members.has(int(host)) || row.pending.has(int(host)) {
			return nil
		}
		return row
	}, err
}

// undoneRuns has, by the id of a host, each run that was reversed there and the run that has
// reported that.
type undoneRuns map[int64][][2]string

// has reports whether a run was undone on a host, or had seen what an undo has taken back since.
func (u undoneRuns) has(host int64, run string) bool {
	return slices.ContainsFunc(u[host], func(span [2]string) bool { return run == span[0] || (span[0] < run && run < span[1]) })
}

func (x *indexer) undoneRuns(ctx context.Context) (undoneRuns, error) {
	reversals, err := x.tx.ReversalsUntil(ctx, x.run.JobID, x.run.ID)
	undone := undoneRuns{}
	for _, v := range reversals {
		for _, host := range v.Hosts {
			undone[x.hosts[host]] = append(undone[x.hosts[host]], [2]string{v.TargetRun(), v.Run})
		}
	}
	return undone, err
}

// baselineBatch is how many earlier runs are read at a time.
const baselineBatch = 200

// baselines returns the baseline of each host that has one, by the host's id. With successful,
// it leaves out runs that failed on other hosts.
func (x *indexer) baselines(ctx context.Context, hosts []string, successful bool, undone undoneRuns) (map[int64]*store.IndexedRun, error) {
	all := map[int64]*store.IndexedRun{}
	// Each slice is a run, so a few rounds of a sliced check can fill a batch.
	for before := x.run.ID; len(hosts) > 0; {
		checks, err := x.tx.FinishedRunsBefore(ctx, before, x.run.JobID, x.run.Inventory, true, baselineBatch)
		if err != nil {
			return nil, err
		}
		found, err := x.lastRunsAmong(ctx, hosts, checks, successful, undone)
		maps.Copy(all, found)
		if err != nil || len(checks) < baselineBatch {
			return all, err
		}
		before = checks[len(checks)-1].ID
		hosts = slices.DeleteFunc(slices.Clone(hosts), func(name string) bool {
			return all[x.hosts[name]] != nil || !x.hadBaseline(x.hosts[name])
		})
	}
	return all, nil
}

// hadBaseline reports whether it is worth reading further back for the baseline of a host.
func (x *indexer) hadBaseline(host int64) bool {
	return slices.Contains([]model.HostStatus{model.HostInSync, model.HostDrifted, model.HostPending}, x.before[host].Found)
}

// lastRunsAmong is baselines among the real runs and some checks.
func (x *indexer) lastRunsAmong(ctx context.Context, hosts []string, runs []store.IndexedRun, successful bool, undone undoneRuns) (_ map[int64]*store.IndexedRun, err error) {
	missing := map[int64]bool{}
	for _, host := range hosts {
		missing[x.hosts[host]] = true
	}
	found, sets := map[int64]*store.IndexedRun{}, map[int64]map[int]int64{}
	for before := x.run.ID; err == nil && len(missing) > 0; runs = nil {
		var applied []store.IndexedRun
		if applied, err = x.tx.FinishedRunsBefore(ctx, before, x.run.JobID, x.run.Inventory, false, baselineBatch); err != nil {
			break
		}
		runs = append(runs, applied...)
		slices.SortFunc(runs, func(a, b store.IndexedRun) int { return strings.Compare(b.ID, a.ID) })
		for i := 0; i < len(runs) && len(missing) > 0 && err == nil; i++ {
			run := &runs[i]
			if successful && run.State.Bad() {
				continue
			}
			if sets[run.HostSet] == nil {
				sets[run.HostSet], err = x.tx.HostSetPlaces(ctx, run.HostSet, x.among())
			}
			members := sets[run.HostSet]
			if len(members) == 0 { // another slice
				continue
			}
			for place, outcome := range run.Outcomes.All {
				leftInSync := outcome == record.OK || (outcome == record.Changed && !run.Check)
				if leftInSync && missing[members[place]] && !undone.has(members[place], run.ID) {
					found[members[place]] = run
					delete(missing, members[place])
				}
			}
		}
		if len(applied) < baselineBatch {
			break
		}
		before = applied[len(applied)-1].ID
		maps.DeleteFunc(missing, func(host int64, _ bool) bool { return !x.hadBaseline(host) })
	}
	return found, err
}
