package runindex

import (
	"context"
	"errors"
	"slices"
	"strings"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/store"
)

// Check mode skips commands, so a check may say nothing about the task that has failed on a host.
// The host then stays failed, and the check gets a copy of the finding. A run that loses the host,
// or a check that fails before the task, keeps its own status and gets an incidental copy.

// skippedByPlan ends the message of such a finding after a plan. No run follows on a host without
// planned changes, so only a user can tell that the failure has ended.
const skippedByPlan = "\nThe plan has skipped this task. If no run follows, verify the host, acknowledge this finding, and run the job."

// keepSkippedFailures keeps the failures whose tasks a run has not evaluated.
func (x *indexer) keepSkippedFailures(ctx context.Context) error {
	candidates := map[int64]string{}
	for host, r := range x.results {
		was := x.before[r.Host].Status
		mayHaveFailed := was == model.HostFailed || was == model.HostUnreachable || was == model.HostUnknown
		mayHideFailure := r.Status == model.HostUnreachable || (x.run.Check && r.Status != model.HostFailed)
		if mayHaveFailed && mayHideFailure {
			candidates[r.Host] = host
		}
	}
	if len(candidates) == 0 {
		return nil
	}

	failures, failuresErr := x.earlierFailures(ctx, candidates)
	isPlan, err := x.isPlanOfRequest(ctx)
	if err := errors.Join(failuresErr, err); err != nil {
		return err
	}
	if isPlan {
		if err := x.dropAcknowledgedFailures(ctx, failures); err != nil {
			return err
		}
	}

	for _, f := range failures {
		if isPlan {
			f.Message = strings.TrimSuffix(f.Message, skippedByPlan) + skippedByPlan
		}
		x.keepFailure(f)
	}
	return nil
}

// keepFailure keeps an earlier failure on those of its hosts where the run has not evaluated it.
func (x *indexer) keepFailure(f *record.Finding) {
	skipped, reached := map[string]bool{}, map[string]bool{}
	for _, t := range x.report.Tasks {
		if t.Name != f.Task {
			continue
		}
		f.Number = t.Number
		for host, outcome := range t.ByHost {
			skipped[host] = skipped[host] || outcome == record.Skipped
			reached[host] = reached[host] || outcome != record.Unreachable
		}
	}

	unfinished := setOf(x.report.End.Unfinished)
	kept, hidden := *f, *f
	kept.Hosts, hidden.Hosts = nil, nil
	hidden.Unjudged = "the run did not reach the task"
	for _, host := range f.Hosts {
		r := x.results[host]
		stopped := r.Status == model.HostUnknown || r.Status == model.HostUnreachable || unfinished[host]
		isOpen := skipped[host] || (stopped && !reached[host])
		switch {
		case !isOpen:
		case r.Status == model.HostUnreachable, r.Status == model.HostUnknown && !skipped[host]:
			hidden.Hosts = append(hidden.Hosts, host)
		default:
			r.Status = model.HostFailed
			kept.Hosts = append(kept.Hosts, host)
		}
	}
	if len(kept.Hosts) > 0 {
		x.keptFailures = append(x.keptFailures, &kept)
	}
	if len(hidden.Hosts) > 0 {
		x.hiddenFailures = append(x.hiddenFailures, &hidden)
	}
}

// earlierFailures returns the tasks that had failed on some hosts before this run, except on
// machines that were rebuilt since.
func (x *indexer) earlierFailures(ctx context.Context, hosts map[int64]string) (failures []*record.Finding, _ error) {
	before, beforeErr := x.tx.HostJobs(ctx, store.HostJobQuery{Job: x.run.JobID, OutOfSync: true})
	rebuilt, rebuiltErr := x.tx.RebuiltHosts(ctx, x.run.Job)
	rows, err := x.tx.LastFailures(ctx, x.run.JobID)
	if err := errors.Join(beforeErr, rebuiltErr, err); err != nil {
		return nil, err
	}

	failed, others := map[int64][]string{}, map[string][]store.HostJob{} // by finding and by run
	for _, b := range before {
		switch host := hosts[b.Host]; {
		case host == "", b.Started.Before(rebuilt[host]):
		case b.Status == model.HostFailed:
			failed[b.Finding] = append(failed[b.Finding], host)
		default:
			others[b.Run] = append(others[b.Run], b)
		}
	}

	for _, row := range rows {
		f := &record.Finding{Task: row.Task, Path: row.Path, State: record.StateFailed, Message: row.Message, Hosts: failed[row.ID]}
		members := parseRanges(row.Members)
		for _, b := range others[row.Run] {
			isCopy := row.Incidental && row.ID != b.Finding
			if isCopy && members.has(int(b.Host)) {
				f.Hosts = append(f.Hosts, hosts[b.Host])
			}
		}
		isOfTask := row.Number > 0 || row.Path != "" || row.Message != "" // and not of a gate or a due handler
		if isOfTask && len(f.Hosts) > 0 {
			failures = append(failures, f)
		}
	}
	return failures, nil
}

func (x *indexer) isPlanOfRequest(ctx context.Context) (bool, error) {
	if _, job := x.serverJob(); job == "" {
		return false, nil
	}
	q, err := x.tx.Request(ctx, x.run.Request)
	return q != nil && q.Options.PlanFor != 0, err
}

// dropAcknowledgedFailures removes the hosts on which a user has done what skippedByPlan asks for.
func (x *indexer) dropAcknowledgedFailures(ctx context.Context, failures []*record.Finding) error {
	marks, marksErr := x.tx.Marks(ctx, x.run.Started)
	results, err := x.tx.HostResults(ctx, x.run.JobID)
	for _, f := range failures {
		for _, m := range marks {
			acknowledges := m.Until.IsZero() && m.Key.Matches(model.HostFailed, x.run.Job, f.Task)
			if !acknowledges || !strings.HasSuffix(f.Message, skippedByPlan) {
				continue
			}
			marked := setOf(m.Key.Hosts)
			f.Hosts = slices.DeleteFunc(f.Hosts, func(host string) bool { return marked[host] && !m.At.Before(results[host].Since) })
		}
	}
	return errors.Join(marksErr, err)
}
