package runindex

import (
	"context"
	"maps"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
)

// noteSkipped notes the hosts on which a check has skipped tasks that it cannot evaluate. It is no
// proof where the last run is missing, incomplete, or older than an edit of those tasks.
func (x *indexer) noteSkipped(ctx context.Context) error {
	if _, job := x.serverJob(); job == "" || !x.run.Check {
		return nil
	}

	skipped := map[string][]*record.TaskReport{} // on the hosts without a difference
	for _, t := range x.report.Tasks {
		if t.Unjudged == "" {
			continue
		}
		for host, outcome := range t.ByHost {
			if v := x.visits[host]; v != nil && outcome == record.Skipped {
				v.Skipped = v.Skipped || !t.ByCondition[host]
				if v.Found == model.HostInSync {
					skipped[host] = append(skipped[host], t)
				}
			}
		}
	}
	// A false condition may rest on the result of a skipped command. Without one, it is reliable.
	maps.DeleteFunc(skipped, func(host string, _ []*record.TaskReport) bool { return !x.visits[host].Skipped })
	if len(skipped) == 0 {
		return nil
	}

	history, err := x.history(ctx)
	if err != nil {
		return err
	}
	edited, err := x.hostsWithEditedTasks(ctx, skipped, history)
	for host := range skipped {
		applied, hasRun := history.Hosts[host]
		hasRelease := history.Released != nil && applied.Of(history.Released.ID)
		isIncomplete := applied.Incomplete || (applied.PartOf != "" && !hasRelease)
		wasInSync := x.before[x.hosts[host]].Status == model.HostInSync
		task := edited[host]
		if !hasRun || (isIncomplete && !wasInSync) {
			// The advice does not fit a task whose condition is false.
			task = skipped[host][max(0, slices.IndexFunc(skipped[host], func(t *record.TaskReport) bool { return !t.ByCondition[host] }))]
		}
		if task != nil {
			x.addEvent(host, model.Event{Kind: model.ReasonUnapplied, Names: []string{clipped(task.Name, maxTitle)}})
		}
	}
	return err
}

// hostsWithEditedTasks returns, by host, a skipped task that a file can affect which has changed
// since the host's last run. It returns none for the plan of a request, which lists those tasks
// itself and may never be applied.
func (x *indexer) hostsWithEditedTasks(ctx context.Context, skipped map[string][]*record.TaskReport, history revision.History) (map[string]*record.TaskReport, error) {
	if x.request == nil || x.isPlan() {
		return nil, nil
	}

	checked := revision.ID(x.request.RunSpec)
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
	edited := map[string]*record.TaskReport{}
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
			i := slices.IndexFunc(skipped[host], func(t *record.TaskReport) bool {
				return c == nil || c.pending(host, groups[host], &record.Finding{Task: t.Name, Path: t.Path})
			})
			if i >= 0 {
				edited[host] = skipped[host][i]
			}
		}
	}
	return edited, nil
}
