package runindex

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/events"
	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/store"
)

// maxFindings bounds the failures, and the changes, that the index has of one run.
const maxFindings = 2000

// evaluate determines the status of each host after the run.
func (x *indexer) evaluate(ctx context.Context) (err error) {
	run := x.run
	if run.JobID == 0 || run.HostSet == 0 || run.State == record.StateRunning || x.report.End == nil || x.report.Variant.OtherHosts() || run.Undo {
		return nil
	}
	if x.before, err = x.tx.HostJobsToReplace(ctx, run.JobID); err != nil {
		return err
	}
	x.results = make(map[string]*store.HostJob, len(x.recaps))
	var differing []string
	refreshes := x.report.RefreshesByHost() // check mode reports them as changes on any host
	for _, host := range x.recaps {
		differs := host.Changed > refreshes[host.Host] || host.PartlyChanged
		status := model.HostInSync
		switch outcome := host.State(); {
		case outcome == record.StateUnreachable:
			status = model.HostUnreachable
		case outcome == record.StateFailed && run.Check: // often because check mode skipped what the task needs
			status = model.HostUnknown
			if differs {
				differing = append(differing, host.Host)
			}
		case outcome == record.StateFailed:
			status = model.HostFailed
		case differs && run.Check:
			differing = append(differing, host.Host)
		}
		id := x.hosts[host.Host]
		if status == model.HostInSync && x.before[id].Status == status && (!run.Check || !differs) {
			continue // saveResults advances these all at once
		}
		x.results[host.Host] = &store.HostJob{Job: run.JobID, Host: id, Status: status, Started: run.Started, Run: run.ID}
	}
	if err = x.detectDrift(ctx, differing); err == nil {
		err = x.keepFailed(ctx)
	}
	if err == nil {
		err = x.keepUnreached(ctx)
	}
	if err == nil && x.report.Variant.IsZero() {
		err = x.keepSkippedFailures(ctx)
	}
	if err == nil {
		err = x.dropUnappliedPlan(ctx)
	}
	if !x.report.Variant.IsZero() {
		x.keepWorsened()
	}
	return err
}

// dropUnappliedPlan leaves out what the plan of a request says about hosts if the job has never
// run. Until the request is approved and applied, the hosts lack nothing. A host without another
// job keeps its result, since it would otherwise show as in sync before anything has run there.
func (x *indexer) dropUnappliedPlan(ctx context.Context) error {
	if _, job := x.serverJob(); job == "" || !x.run.Check {
		return nil
	}
	q, err := x.tx.Request(ctx, x.run.Request)
	if q == nil || q.Options.PlanFor == 0 {
		return err
	}
	applied, err := x.tx.FinishedRunsBefore(ctx, x.run.ID, x.run.JobID, x.run.Inventory, false, 1)
	if err != nil || len(applied) > 0 {
		return err
	}

	configured, err := x.tx.HostsWithJobs(ctx)
	if err != nil {
		return err
	}

	// A check often fails on a host that lacks what an earlier task installs, which gives Unknown.
	maps.DeleteFunc(x.results, func(_ string, result *store.HostJob) bool {
		_, known := x.before[result.Host]
		_, hasOtherJob := slices.BinarySearch(configured, result.Host)
		return !known && hasOtherJob && (result.Status == model.HostNew || result.Status == model.HostUnknown)
	})
	return nil
}

// DropPending gives the status Unknown to those of some hosts that have only pending changes, from
// a check that no longer applies. It reports whether there were any.
func DropPending(ctx context.Context, tx *store.Tx, check string, hosts []string, now time.Time) (bool, error) {
	run, err := tx.RunOwner(ctx, check)
	if run == nil {
		return false, err
	}
	before, err := tx.HostResults(ctx, run.JobID)
	if err != nil {
		return false, err
	}
	x := &indexer{tx: tx, hosts: map[string]int64{}, run: &store.IndexedRun{Run: model.Run{Started: now, Finished: now}}}

	pending := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool {
		result := before[host]
		return result.Run != check || result.Found() != model.HostPending
	})
	return len(pending) > 0, x.setStatus(ctx, run, pending, model.HostUnknown, "")
}

// keepFailed leaves a host failed if a check fails there on the same task as the run before it.
func (x *indexer) keepFailed(ctx context.Context) error {
	failedOn := map[int64][]*record.Finding{}
	results := map[int64]*store.HostJob{}
	for _, f := range x.report.Wrong {
		for _, host := range f.Hosts {
			if r := x.results[host]; r != nil && r.Status == model.HostUnknown && x.before[r.Host].Status == model.HostFailed {
				failedOn[r.Host], results[r.Host] = append(failedOn[r.Host], f), r
			}
		}
	}
	if len(results) == 0 {
		return nil
	}
	before, rows, err := resultsWithFindings(ctx, x.tx.Reader, store.HostJobQuery{Job: x.run.JobID, OutOfSync: true})
	tasks := map[int64]string{}
	for _, row := range rows {
		tasks[row.ID] = row.Task
	}
	for _, b := range before {
		task, known := tasks[b.Finding]
		if known && slices.ContainsFunc(failedOn[b.Host], func(f *record.Finding) bool { return f.Task == task }) {
			results[b.Host].Status = model.HostFailed
		}
	}
	return err
}

// incidental reports whether a change says nothing about the host by itself.
func incidental(f *record.Finding) bool { return f.Unjudged != "" || f.Triggered || f.OnlyRefreshes }

// saveFindings records what failed, was unreachable or changed.
func (x *indexer) saveFindings(ctx context.Context) error {
	if err := x.tx.DeleteFindings(ctx, x.run.ID); err != nil || x.run.Undo { // saveReversals adds those of an undo
		return err
	}
	// A host's first finding explains its status.
	changes := slices.DeleteFunc(slices.Clone(x.report.Changed), incidental)
	for _, f := range x.report.Changed {
		if incidental(f) {
			changes = append(changes, f)
		}
	}
	for _, list := range [][]*record.Finding{x.keptFailures, x.report.Wrong, changes, x.hiddenFailures} {
		for _, f := range list[:min(len(list), maxFindings)] {
			if err := x.saveFinding(ctx, f); err != nil {
				return err
			}
		}
	}
	return nil
}

func (x *indexer) saveFinding(ctx context.Context, f *record.Finding) error {
	ids, err := x.hostIDs(ctx, f.Hosts)
	if err != nil {
		return err
	}
	var members, pending []int
	var explained []string
	causes := map[int64]*events.Cause{}
	for i, host := range f.Hosts {
		members = append(members, int(ids[i]))
		switch result := x.results[host]; {
		case result == nil || result.Status == model.HostInSync || result.Status.Differs() && f.State != record.StateChanged:
		case result.Status == model.HostDrifted && x.pending[hostFinding{host, f}]:
			pending = append(pending, int(ids[i]))
		default:
			if result.Status == model.HostDrifted && f.By[host] != nil {
				causes[ids[i]] = f.By[host]
			}
			if result.Finding == 0 && !f.Rescued[host] {
				explained = append(explained, host)
			}
		}
	}
	row := &store.Finding{
		Number: f.Number, Task: f.Task, Path: clipped(f.Path, maxTitle), Message: x.message(f), State: f.State, Varied: f.Varied,
		Members: record.Ranges(members), Pending: record.Ranges(pending), Incidental: incidental(f),
	}
	if len(causes) > 0 {
		row.ChangedBy = encode(causes)
	}
	if err := x.tx.AddFinding(ctx, x.run, row, len(ids)); err != nil {
		return err
	}
	for _, host := range explained {
		result := x.results[host]
		result.Finding = row.ID
		if f.By[host] != nil {
			result.ChangedBy = encode(f.By[host])
		}
	}
	return nil
}

// message is a finding's message or diff, in a form that is the same in every checkout.
func (x *indexer) message(f *record.Finding) string {
	if len(x.report.Dir) <= 1 {
		return f.Message + f.Diff
	}
	return f.Message + strings.ReplaceAll(f.Diff, x.report.Dir+"/", "")
}

// encode returns causes as JSON, or "" if a record has an impossible time.
func encode(causes any) string {
	text, err := json.Marshal(causes)
	if err != nil {
		return ""
	}
	return string(text)
}

// saveResults records the status of each host.
func (x *indexer) saveResults(ctx context.Context) error {
	if x.results == nil {
		return nil
	}
	plain := x.report.Variant.IsZero()
	if r := x.report; plain && r.Hosts != nil && r.Limit == "" && len(r.UnreadInventory) == 0 && !r.State.Bad() {
		if err := x.tx.SaveCompleteRun(ctx, x.run.JobID, x.run.Inventory, x.run.Started); err != nil {
			return err
		}
	}
	for _, host := range x.recaps {
		if result := x.results[host.Host]; result != nil && x.before[result.Host].Run <= x.run.ID { // records may arrive late
			if err := x.tx.SaveHostJob(ctx, result, x.run.Inventory); err != nil {
				return err
			}
		}
	}
	if !plain {
		return nil
	}
	return x.tx.AdvanceHostsInSync(ctx, x.run)
}

// A run with a record.Variant does not stand for its job. It never marks a host as in sync, never
// replaces findings, and is no baseline for drift.

// variantRun returns the row of the table runs. Baselines and previous runs are looked up by
// inventory, so a variant gets one of its own.
func (x *indexer) variantRun() *store.IndexedRun {
	run := *x.run
	if v := x.report.Variant; !v.IsZero() {
		run.Inventory += store.VariantSuffix(v)
	}
	if run.Undo {
		run.Inventory += " " + undoCommand + " " + run.ID
	}
	return &run
}

// keepWorsened leaves of a variant's results only those of hosts that it shows to be no longer in sync.
func (x *indexer) keepWorsened() {
	maps.DeleteFunc(x.results, func(_ string, result *store.HostJob) bool {
		return x.before[result.Host].Status != model.HostInSync || result.Status == model.HostInSync || result.Status == model.HostUnknown
	})
}
