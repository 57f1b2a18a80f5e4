package runindex

import (
	"context"
	"errors"
	"slices"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/store"
)

// CauseUnevaluated is the cause of a host on which a check has found no difference, but has skipped
// tasks that the host may lack. It ends when the host gets a revision.
const CauseUnevaluated = "The check has skipped commands or other tasks, and no complete run shows that the host has had them. Run the job, or give its commands the option creates"

// markUnevaluated keeps a check from showing hosts as in sync if it has skipped tasks there, and
// their last run is missing, incomplete, or older than a restore or an edit of those tasks.
func (x *indexer) markUnevaluated(ctx context.Context) error {
	project, job := x.serverJob()
	setsStatuses := x.results != nil && x.report.Variant.IsZero()
	if job == "" || !x.run.Check || !setsStatuses {
		return nil
	}
	skipped := x.skippedOnHostsInSync()
	if len(skipped) == 0 {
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

	edited, err := x.hostsWithEditedTasks(ctx, skipped, history)
	if err != nil {
		return err
	}

	cause := Cause{Text: CauseUnevaluated, Status: model.HostUnknown}
	for host := range skipped {
		id := x.hosts[host]
		applied, hasRun := history.Hosts[host]
		wasStopped := slices.ContainsFunc(stops, func(row *findingRow) bool {
			return row.Run >= applied.Run && row.members.has(int(id))
		})
		hasRelease := history.Released != nil && applied.Of(history.Released.ID)
		hasOnlySomeTags := applied.PartOf != "" && !hasRelease
		runIsDoubtful := applied.Incomplete || wasStopped || hasOnlySomeTags || applied.Started.Before(restored)
		wasInSync := x.before[id].Status == model.HostInSync
		if !hasRun || edited[host] || (runIsDoubtful && !wasInSync) {
			x.results[host] = &store.HostJob{Job: x.run.JobID, Host: id, Status: cause.Status, Started: x.run.Started, Run: x.run.ID}
			x.causes[cause] = append(x.causes[cause], id)
		}
	}
	return nil
}

// skippedOnHostsInSync returns the skipped tasks that check mode cannot evaluate, for each host
// that would be in sync after a check.
func (x *indexer) skippedOnHostsInSync() map[string][]*record.TaskReport {
	tasks := map[string][]*record.TaskReport{}
	for _, t := range x.report.Tasks {
		if t.Unjudged == "" {
			continue
		}
		for host, outcome := range t.ByHost {
			status := x.before[x.hosts[host]].Status
			if r := x.results[host]; r != nil {
				status = r.Status
			}
			if status == model.HostInSync && outcome == record.Skipped {
				tasks[host] = append(tasks[host], t)
			}
		}
	}
	return tasks
}

// hostsWithEditedTasks returns the hosts for which a file that can affect a skipped task has
// changed since their last run. It returns none for the plan of a request, which lists those tasks
// itself and may never be applied.
func (x *indexer) hostsWithEditedTasks(ctx context.Context, skipped map[string][]*record.TaskReport, history revision.History) (map[string]bool, error) {
	q, err := x.tx.Request(ctx, x.run.Request)
	if q == nil || q.Options.PlanFor != 0 {
		return nil, err
	}

	checked := revision.ID(q.RunSpec)
	hostsByRun := map[string][]string{}
	for host := range skipped {
		if applied, hasRun := history.Hosts[host]; hasRun && !applied.Of(checked) {
			hostsByRun[applied.Run] = append(hostsByRun[applied.Run], host)
		}
	}
	if len(hostsByRun) == 0 {
		return nil, nil
	}

	now := contentOf(x.report)
	now.run = x.run
	groups := groupsByHost(x.report)
	edited := map[string]bool{}
	for id, hosts := range hostsByRun {
		var c *comparison // stays nil if the run was deleted, so any file may have changed
		run, err := x.tx.RunContent(ctx, id)
		if run != nil {
			c, err = compare(ctx, x.tx, run, now)
		}
		if err != nil {
			return nil, err
		}
		if hasSameFiles := c != nil && c.sameKey && len(c.files) == 0; hasSameFiles {
			continue
		}
		for _, host := range hosts {
			edited[host] = c == nil || slices.ContainsFunc(skipped[host], func(t *record.TaskReport) bool {
				return c.pending(host, groups[host], &record.Finding{Task: t.Name, Path: t.Path})
			})
		}
	}
	return edited, nil
}
