package runindex

import (
	"context"
	"errors"
	"slices"
	"strings"

	"volant/controller/record"
	"volant/controller/server/model"
)

// CauseUnevaluated is the cause of a host on which a check has found no difference, but has skipped
// tasks that the host may lack. It ends when the host gets a revision.
const CauseUnevaluated = "The check has skipped commands or other tasks, and no complete run shows that the host has had them. Run the job"

// markUnevaluated keeps a check from bringing hosts in sync if it has skipped tasks there, and
// their last run is incomplete, older than a restore, or missing.
func (x *indexer) markUnevaluated(ctx context.Context) error {
	project, job := x.serverJob()
	if job == "" || !x.run.Check {
		return nil
	}
	hosts := x.clearedWithSkippedTasks()
	if len(hosts) == 0 {
		return nil
	}

	history, _, historyErr := x.revisions.read(ctx, x.tx.Reader, project, job)
	restored, restoredErr := x.restoredAt(ctx)
	rows, err := x.tx.FindingsOfStoppedRuns(ctx, x.run.JobID, unfinishedFinding)
	if err := errors.Join(historyErr, restoredErr, err); err != nil {
		return err
	}
	var stops []*findingRow // the history lacks the runs that were stopped in their first task
	for _, row := range rows {
		stops = append(stops, newFindingRow(row))
	}

	examined := x.examinedHosts()
	cause := Cause{Text: CauseUnevaluated, Status: model.HostUnknown}
	for host := range hosts {
		result := x.results[host]
		applied, hasRun := history.Hosts[host]
		wasStopped := slices.ContainsFunc(stops, func(row *findingRow) bool {
			return row.Run >= applied.Run && row.members.has(int(result.Host))
		})
		lacksRelease := !hasRun && history.Released != nil // a job without one may only check
		predatesRestore := hasRun && applied.Started.Before(restored)
		lacksEvidence := !hasRun && !examined[host]
		if applied.Incomplete || wasStopped || lacksRelease || predatesRestore || lacksEvidence {
			result.Status = cause.Status
			x.causes[cause] = append(x.causes[cause], result.Host)
		}
	}
	return nil
}

// clearedWithSkippedTasks returns the hosts that a check would bring in sync, although it has
// skipped a task there that check mode cannot evaluate.
func (x *indexer) clearedWithSkippedTasks() map[string]bool {
	hosts := map[string]bool{}
	for _, t := range x.report.Tasks {
		if t.Unjudged == "" {
			continue
		}
		for host, outcome := range t.ByHost {
			if r := x.results[host]; r != nil && r.Status == model.HostInSync && outcome == record.Skipped {
				hosts[host] = true
			}
		}
	}
	return hosts
}

// preparatoryActions succeed whatever the state of a host is.
var preparatoryActions = []string{
	"add_host", "debug", "find", "gather_facts", "group_by", "include_role", "include_tasks", "include_vars", "meta",
	"package_facts", "pause", "ping", "service_facts", "set_fact", "set_stats", "setup", "stat", "validate_argument_spec",
}

// examinedHosts returns the hosts on which a check has evaluated a task that could have shown a
// difference.
func (x *indexer) examinedHosts() map[string]bool {
	hosts := map[string]bool{}
	for _, t := range x.report.Tasks {
		action := strings.TrimPrefix(strings.TrimPrefix(t.Action, "ansible.builtin."), "ansible.legacy.")
		if slices.Contains(preparatoryActions, action) {
			continue
		}
		for host, outcome := range t.ByHost {
			if outcome != record.Skipped {
				hosts[host] = true
			}
		}
	}
	return hosts
}
