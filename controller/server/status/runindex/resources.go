package runindex

import (
	"context"
	"maps"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/storage/store"
	"volant/wire"
)

// The resources of a job are those that its modules have changed on any host, and the files that
// they have found right. A run of another job that changes one of them may have overwritten what
// the job manages, so a check must decide.

// maxResourceNames bounds the names in an event.
const maxResourceNames = 3

// listChanges returns what a real run has changed, or nil. It reads the record, so it is called
// before the transaction that indexes the run.
func listChanges(r *record.Report) *change.Listing {
	mayHaveChanged := func(h *record.HostRecap) bool { return h.HasChanges() || h.State() == record.StateFailed }
	if r.Job == "" || r.Hosts == nil || r.Check || r.State == record.StateRunning {
		return nil
	}
	if r.State.Succeeded() && !slices.ContainsFunc(r.Recaps(), mayHaveChanged) {
		return nil
	}

	listing, err := change.List(r.Path)
	if err != nil { // the report has all else that the record says
		return nil
	}
	return listing
}

// resourceOf names what a change is of, or returns "" if it leaves nothing that a task could
// manage. The upgrade of a package does not count, or patching would put every job in doubt.
func resourceOf(c wire.Change) string {
	switch c.Kind {
	case wire.ChangeRestart, wire.ChangeReload, wire.ChangeProgram, wire.ChangeExternal:
		return ""
	case wire.ChangePackage:
		if c.Before != "" && c.After != "" {
			return ""
		}
	case wire.ChangeFile:
		return c.Name
	default:
	}
	if c.Name == "" {
		return ""
	}
	return string(c.Kind) + " " + c.Name
}

// changedResources returns the resources that the run has changed on each host, and those that the
// job manages. What a command or a package has changed on the way is not managed.
func (x *indexer) changedResources() (byHost map[string]map[string]bool, managed map[string]bool) {
	byHost, managed = map[string]map[string]bool{}, map[string]bool{}
	add := func(host string, c wire.Change) {
		resource := clipped(resourceOf(c), maxTitle)
		if resource == "" {
			return
		}
		if byHost[host] == nil {
			byHost[host] = map[string]bool{}
		}
		byHost[host][resource] = true
		if !c.Observed && !x.run.Undo {
			managed[resource] = true
		}
	}

	for _, u := range x.report.Undone {
		for _, item := range u.Items {
			if item.Status != wire.UndoUnchanged && item.Status != wire.UndoNotReversed && !u.Refused() {
				add(u.Host, item.Change)
			}
		}
	}
	if x.changes != nil {
		for _, h := range x.changes.Hosts {
			for _, s := range h.Steps {
				for _, c := range s.Changes {
					add(h.Name, c)
				}
			}
		}
	}
	return byHost, managed
}

// attributeDrift names the run of another job as the author of a difference in what it has changed.
// The logs of the host do not, since Volant's own changes are ignored there.
func (x *indexer) attributeDrift(ctx context.Context) error {
	if x.visits == nil || !x.run.Check || len(x.report.Changed) == 0 {
		return nil
	}
	hosts, err := x.tx.HostsWithEvent(ctx, x.run.JobID, model.ReasonOtherRun, x.among())
	if len(hosts) == 0 {
		return err
	}

	results, err := x.tx.HostResultsAmong(ctx, x.run.JobID, x.among())
	for _, f := range x.report.Changed {
		for _, host := range f.Hosts {
			e, _ := results[host].Facts.Event(model.ReasonOtherRun)
			isInDiff := func(resource string) bool { return slices.Contains(strings.Fields(f.Diff), resource) }
			if slices.ContainsFunc(e.Names, isInDiff) {
				x.authors[hostFinding{host, f}] = &events.Cause{Who: "run " + e.Run + " of another job", At: e.At}
			}
		}
	}
	return err
}

// authorOf returns who has caused the drift of a host, or nil. What the host's logs prove comes
// first, and what they only suggest last.
func (x *indexer) authorOf(host string, f *record.Finding) *events.Cause {
	isCertain := func(by *events.Cause) bool { return by != nil && by.Who != "" && !by.Guess }
	if known := x.authors[hostFinding{host, f}]; isCertain(known) && !isCertain(f.By[host]) {
		return known
	}
	return f.By[host]
}

// noteOtherJobs stores the resources of the run's job, and tells other jobs about changes of
// theirs.
func (x *indexer) noteOtherJobs(ctx context.Context) error {
	project, job := x.serverJob()
	if job == "" || x.run.JobID == 0 || x.run.State == record.StateRunning {
		return nil
	}
	byHost, managed := x.changedResources()
	for _, path := range x.report.Kept {
		managed[clipped(path, maxTitle)] = true
	}
	if len(managed) > 0 {
		if err := x.tx.AddJobResources(ctx, x.run, slices.Sorted(maps.Keys(managed))); err != nil {
			return err
		}
	}
	if x.run.Check || len(byHost) == 0 {
		return nil
	}

	all := map[string]bool{}
	for _, resources := range byHost {
		maps.Copy(all, resources)
	}
	shared, err := x.tx.OtherJobsWithResources(ctx, x.run.JobID, slices.Collect(maps.Keys(all)))
	if len(shared) == 0 || err != nil {
		return err
	}
	changed, err := x.tx.HostIDs(ctx, slices.Collect(maps.Keys(byHost)))
	if err != nil {
		return err
	}

	at := finishedAt(x.run)
	for other, resources := range shared {
		hosts, err := x.tx.SharedHosts(ctx, project, x.run.JobID, other, amongHosts(changed))
		if err != nil {
			return err
		}
		slices.Sort(resources)
		names := map[int64][]string{}
		for id, host := range hosts {
			for _, resource := range resources {
				if byHost[host][resource] && len(names[id]) < maxResourceNames {
					names[id] = append(names[id], resource)
				}
			}
		}

		c := store.FactsChange{Job: other, Hosts: slices.Collect(maps.Keys(names)), At: at}
		err = x.tx.ChangeFacts(ctx, c, func(host int64, f *status.Facts) {
			if f.Last.Kind != status.DelegateVisit {
				f.Add(model.Event{Kind: model.ReasonOtherRun, At: at, Run: x.run.ID, Names: names[host]})
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}
