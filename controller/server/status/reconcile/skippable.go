package reconcile

import (
	"volant/controller/server/status/inputs"
	"volant/controller/server/status/revision"
)

// Convergence runs, repairs and checks of the released revision leave out the tasks with the job's
// skip_tags. They neither apply a change to those tasks nor show what those read, so that comes
// from the full runs of the host's revision.

const waitSkippable = "A task that skip_tags leaves out reads it. Run the job to apply the change."

// fullRuns returns History.FullRuns, or nil if no run of the job skips further tags.
func (e *evidence) fullRuns() map[string][]string {
	if len(e.job.Converge.SkipTags)+len(e.job.Remediate.SkipTags) == 0 {
		return nil
	}
	return e.history.FullRuns
}

// skippableOf returns what the tasks with the job's skip_tags have read in the full runs of a
// revision.
func (e *evidence) skippableOf(id string) *inputs.Skippable {
	if e.skippable[id] != nil {
		return e.skippable[id]
	}

	s := &inputs.Skippable{}
	for _, run := range e.fullRuns()[id] {
		s.Add(e.snapshotOf(run))
	}
	if e.skippable == nil {
		e.skippable = map[string]*inputs.Skippable{}
	}
	e.skippable[id] = s
	return s
}

// changesSinceFullRun compares the last run on a host that had those tasks with the present.
// Without one, it returns applied, which is the comparison of the run that gave the host its
// revision.
func (e *evidence) changesSinceFullRun(host string, run revision.Applied, applied *inputs.Comparison) *inputs.Comparison {
	if applied != nil && applied.RanSkippable(host) {
		return applied
	}
	for _, full := range e.fullRuns()[run.Revision] {
		if e.snapshotOf(full).RanSkippable(host) {
			return e.changesSince(full, e.sharesInventory(run))
		}
	}
	return applied
}
