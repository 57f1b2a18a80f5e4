package undo

import (
	"volant/hostagent/undo/decide"
	"volant/wire"
)

// noteChanges adds the resources of an end frame.
func (run *runSummary) noteChanges(h *head) {
	note := func(s subject) { run.changed[s] = max(run.changed[s], h.Time) }
	for _, b := range h.Files {
		note(subject{wire.ChangeFile, b.Change.Name})
	}
	for _, n := range h.Named {
		note(subject{n.Kind, n.Name})
	}
}

// effect says that a resource got or lost the change of a run at a time.
type effect struct {
	run     string
	applied bool
	time    int64
}

// origin follows a chain of undos to its first run, or to own. An undo of an undo applies the
// changes of that run again.
func (all runSummaries) origin(run, own string) (first string, applied bool) {
	applied = true
	for range len(all) {
		if run == own || all[run] == nil || all[run].reverses == "" {
			break
		}
		run = all[run].reverses
		applied = !applied
	}
	return run, applied
}

// rewriters returns the resources whose change by own was undone, and that have the change of a
// later run now, with that run.
func (all runSummaries) rewriters(own string) map[subject]string {
	type key struct {
		subject subject
		run     string
	}
	last := map[key]effect{}
	for id, run := range all {
		first, applied := all.origin(id, own)
		for s, at := range run.changed {
			if k := (key{s, first}); at > last[k].time {
				last[k] = effect{run: first, applied: applied, time: at}
			}
		}
	}

	runs := map[subject]string{}
	for k, later := range last {
		mine, known := last[key{k.subject, own}]
		rewritten := known && !mine.applied && later.applied && later.time > mine.time
		if rewritten && later.time > last[key{k.subject, runs[k.subject]}].time {
			runs[k.subject] = later.run
		}
	}
	return runs
}

// addRewritten finds what a later run has changed since an earlier undo restored it. Its state may
// equal the one that this run left, yet it is the later run's.
func addRewritten(p *plan) {
	for s, run := range p.runs.rewriters(p.sim.req.Run) {
		addChangedByLater(p, s, run)
	}
}

// addChangedByLater finds a resource changed by a later run, although it is as this run left it.
func addChangedByLater(p *plan, s subject, run string) {
	i, ok := p.index[s]
	if !ok {
		return
	}

	it := &p.host.Items[i]
	restorable := it.Origin == decide.ThisStore && !it.Done && !it.Stays()
	if restorable && !it.Cycled && !it.Packaged {
		it.Add(changedSince("the later run " + run + " changed it"))
	}
}
