package undo

import (
	"iter"
	"slices"

	"volant/controller/change"
	"volant/controller/record"
)

// maxOthers bounds the records that InEffect reads.
const maxOthers = 1000

// Other is a recorded run that has changed hosts, and that no later run has undone.
type Other struct {
	*record.Summary
	Changed []string // sorted
	// OnlyRestarted says that it did no more on those hosts than restart and reload services.
	OnlyRestarted bool
}

// InEffect returns such runs with an ID above after, the latest first. It skips records that cannot be read.
func InEffect(dir record.Dir, after string) iter.Seq[Other] {
	return func(yield func(Other) bool) {
		ids, _ := dir.IDs()
		ids = slices.DeleteFunc(ids, func(id string) bool { return id <= after || !record.IsID(id) })
		type runOnHost struct{ run, host string }
		undone := map[runOnHost]bool{}
		remains := map[runOnHost]bool{} // although the run's own record expects a revert
		for _, id := range ids[:min(len(ids), maxOthers)] {
			s, err := dir.Summary(id)
			if err != nil || s.Hosts == nil || s.Check {
				continue
			}
			list, err := change.List(s.Path)
			if err != nil {
				continue
			}
			for run, hosts := range list.Reversed {
				for _, host := range hosts {
					counts := !undone[runOnHost{id, host}] && !remains[runOnHost{run, host}]
					undone[runOnHost{run, host}] = undone[runOnHost{run, host}] || counts
				}
			}
			for _, r := range list.Remaining {
				remains[runOnHost{r[0], r[1]}] = true
			}
			run := Other{Summary: s, OnlyRestarted: true}
			for _, h := range list.Hosts {
				if hasChanges(h.Steps) && !undone[runOnHost{id, h.Name}] {
					run.Changed = append(run.Changed, h.Name)
					run.OnlyRestarted = run.OnlyRestarted && onlyRestarts(h.Steps)
				}
			}
			if len(run.Changed) == 0 {
				continue
			}
			if !yield(run) {
				return
			}
		}
	}
}

// Later returns the runs that have changed some of hosts since the run id, with only those hosts, the
// latest first. Undos of that run and of later ones do not count.
func Later(dir record.Dir, id string, hosts []string) (runs []Other) {
	hosts = slices.Sorted(slices.Values(hosts))
	for run := range InEffect(dir, id) {
		run.Changed = slices.DeleteFunc(run.Changed, func(name string) bool {
			_, found := slices.BinarySearch(hosts, name)
			return !found
		})
		if len(run.Changed) > 0 && (run.Command != Command || run.Pattern < id) {
			runs = append(runs, run)
		}
	}
	return runs
}
