package runindex

import (
	"context"
	"slices"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/store"
)

// keepSkippedFailures leaves a host failed if a check has skipped the task that failed there, as
// check mode does with commands. The check gets a copy of the finding.
func (x *indexer) keepSkippedFailures(ctx context.Context) error {
	cleared := map[int64]string{}
	for host, r := range x.results {
		if x.run.Check && r.Status == model.HostInSync && x.before[r.Host].Status == model.HostFailed {
			cleared[r.Host] = host
		}
	}
	if len(cleared) == 0 {
		return nil
	}
	if _, job := x.serverJob(); job != "" {
		// No run may follow a plan without changes, so nothing could clear the failure.
		if q, err := x.tx.Request(ctx, x.run.Request); err != nil || (q != nil && q.Options.PlanFor != 0) {
			return err
		}
	}

	before, rows, err := resultsWithFindings(ctx, x.tx.Reader, store.HostJobQuery{Job: x.run.JobID, OutOfSync: true})
	if err != nil {
		return err
	}
	hostsByFinding := map[int64][]string{}
	for _, b := range before {
		if host, ok := cleared[b.Host]; ok {
			hostsByFinding[b.Finding] = append(hostsByFinding[b.Finding], host)
		}
	}

	skippedByTask := map[string]map[string]int{}
	for _, row := range rows {
		if skippedByTask[row.Task] == nil {
			skippedByTask[row.Task] = hostsThatSkipped(x.report, row.Task)
		}
		skipped := skippedByTask[row.Task]
		hosts := slices.DeleteFunc(hostsByFinding[row.ID], func(host string) bool { return skipped[host] == 0 })
		if len(hosts) == 0 {
			continue
		}

		for _, host := range hosts {
			x.results[host].Status = model.HostFailed
		}
		x.keptFailures = append(x.keptFailures, &record.Finding{
			Task: row.Task, Number: skipped[hosts[0]], Path: row.Path, State: row.State, Message: row.Message, Hosts: hosts,
		})
	}
	return nil
}

// hostsThatSkipped returns the hosts that skipped a task with a name, each with the task's number.
func hostsThatSkipped(r *record.Report, name string) map[string]int {
	numbers := map[string]int{}
	for _, t := range r.Tasks {
		if t.Name != name {
			continue
		}
		for host, outcome := range t.ByHost {
			if outcome == record.Skipped {
				numbers[host] = t.Number
			}
		}
	}
	return numbers
}
