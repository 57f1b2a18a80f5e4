package undo

import (
	"iter"
	"slices"

	"volant/controller/report/record"
)

// maxOthers bounds the records that InEffect reads.
const maxOthers = 1000

// Other is a recorded run that has changed hosts, and that no later run has undone.
type Other struct {
	*record.Summary          // only its outline
	Changed         []string // sorted
	// OnlyRestarted says that it did no more on those hosts than restart and reload services.
	OnlyRestarted bool
}

// InEffect returns such runs with an ID above after, the latest first. wanted selects them by their
// outline, and hosts are the sorted ones that count, or nil for all. It skips records that cannot
// be read.
func InEffect(dir record.Dir, after string, wanted func(*record.Summary) bool, hosts []string) iter.Seq[Other] {
	return func(yield func(Other) bool) {
		ids, _ := dir.IDs()
		ids = slices.DeleteFunc(ids, func(id string) bool { return id <= after || !record.IsID(id) })
		later := reversals{undone: hostsByRun{}, remains: hostsByRun{}}
		for _, id := range ids[:min(len(ids), maxOthers)] {
			e, err := dir.Entry(id)
			if err != nil || e.Outline.Hosts == nil || e.Outline.Check {
				continue
			}
			later.add(e, hosts)
			if !wanted(e.Outline) {
				continue
			}

			run := Other{Summary: e.Outline, OnlyRestarted: true}
			for host, part := range e.Hosts(hosts, func(p record.Part) bool { return p.Extent > record.ExtentNone }) {
				if !later.undone[id][host] {
					run.Changed = append(run.Changed, host)
					run.OnlyRestarted = run.OnlyRestarted && part.Extent == record.ExtentRestarts
				}
			}
			if len(run.Changed) > 0 && !yield(run) {
				return
			}
		}
	}
}

type hostsByRun map[string]map[string]bool

func (m hostsByRun) add(run, host string) {
	if m[run] == nil {
		m[run] = map[string]bool{}
	}
	m[run][host] = true
}

// reversals has the hosts on which runs were reversed.
type reversals struct {
	undone  hostsByRun
	remains hostsByRun // although the run's own record expects a revert
}

// add adds what a run has reversed on hosts. Later runs come first, since they may have reversed
// it.
func (r reversals) add(e *record.Entry, hosts []string) {
	for host, part := range e.Hosts(hosts, func(p record.Part) bool { return len(p.Reversed)+len(p.Remaining) > 0 }) {
		stands := !r.undone[e.Outline.ID][host]
		for _, run := range part.Reversed {
			if stands && !r.remains[run][host] {
				r.undone.add(run, host)
			}
		}
		for _, run := range part.Remaining {
			r.remains.add(run, host)
		}
	}
}

// Later returns the runs that have changed some of hosts since the run id, with only those hosts, the
// latest first. Undos of that run and of later ones do not count.
func Later(dir record.Dir, id string, hosts []string) []Other {
	if len(hosts) == 0 {
		return nil
	}
	wanted := func(s *record.Summary) bool { return s.Command != Command || s.Pattern < id }
	return slices.Collect(InEffect(dir, id, wanted, slices.Sorted(slices.Values(hosts))))
}
