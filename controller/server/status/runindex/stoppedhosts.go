package runindex

import (
	"maps"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
)

// The states of hosts that neither failed nor finished in a run, as in the terminal's summary.
const (
	StateIncomplete record.State = "incomplete"
	StateNotRun     record.State = "not run"
)

// StoppedHosts has the hosts that neither failed nor finished in a run.
type StoppedHosts struct {
	Incomplete, NotRun []string // sorted
	// Others counts the remaining hosts.
	Others record.Counts
}

// StoppedHostsOf finds the hosts on which a run has ended early or never started.
func StoppedHostsOf(r *record.Report) (s StoppedHosts) {
	unfinished := map[string]bool{}
	if r.End != nil {
		unfinished = setOf(r.End.Unfinished)
	}

	// The hosts of an interrupted batch may have started a task that has no result.
	started := map[string]bool{}
	interrupted := r.State == record.StateInterrupted || r.State == record.StateCancelled
	if interrupted && len(r.Tasks) > 0 {
		started = setOf(r.Tasks[len(r.Tasks)-1].Play.Hosts)
	}

	// The record of a killed run does not say which hosts had finished.
	killed := interrupted && r.End == nil
	if killed {
		maps.Copy(unfinished, started)
	}

	var others []*record.HostRecap
	for _, recap := range r.Recaps() {
		if (killed || unfinished[recap.Host]) && recap.State().Succeeded() {
			unfinished[recap.Host], started[recap.Host] = true, true
		} else {
			delete(unfinished, recap.Host)
			others = append(others, recap)
		}
	}
	s.Others = record.Count(others)

	for host := range unfinished {
		if started[host] {
			s.Incomplete = append(s.Incomplete, host)
		} else {
			s.NotRun = append(s.NotRun, host)
		}
	}
	slices.Sort(s.Incomplete)
	slices.Sort(s.NotRun)
	return s
}

// State returns the state of a host in the run.
func (s StoppedHosts) State(recap *record.HostRecap) record.State {
	if _, found := slices.BinarySearch(s.Incomplete, recap.Host); found {
		return StateIncomplete
	}
	if _, found := slices.BinarySearch(s.NotRun, recap.Host); found {
		return StateNotRun
	}
	return recap.State()
}

// AddTo returns recaps with an empty one for each stopped host that has none.
func (s StoppedHosts) AddTo(recaps []*record.HostRecap) []*record.HostRecap {
	listed := map[string]bool{}
	for _, recap := range recaps {
		listed[recap.Host] = true
	}
	all := slices.Clone(recaps)
	for _, host := range slices.Concat(s.Incomplete, s.NotRun) {
		if !listed[host] {
			all = append(all, &record.HostRecap{Host: host})
		}
	}
	return all
}

// Len returns the number of stopped hosts.
func (s StoppedHosts) Len() int { return len(s.Incomplete) + len(s.NotRun) }

// pack returns store.IndexedRun.StoppedOutcomes for the recaps of a run's host set.
func (s StoppedHosts) pack(recaps []*record.HostRecap) store.Outcomes {
	if s.Len() == 0 {
		return ""
	}
	all := s.AddTo(recaps)
	letters := make([]byte, len(all))
	for place, recap := range all {
		switch state := s.State(recap); {
		case state == StateNotRun:
			letters[place] = store.StoppedBeforeStart
		case state != StateIncomplete:
			letters[place] = store.NotStopped
		case place >= len(recaps):
			letters[place] = store.StoppedInFirstTask
		case recap.State() == record.StateChanged:
			letters[place] = store.StoppedChanged
		default:
			letters[place] = store.StoppedUnchanged
		}
	}
	return store.PackOutcomes(letters)
}

// stoppedPlaces returns the places in a run's host set of the hosts that were stopped by the
// failures of others.
func stoppedPlaces(run *store.IndexedRun) map[int]bool {
	places := map[int]bool{}
	if run.State != record.StateSomeFailed && run.State != record.StateSomeUnreachable {
		return places
	}
	for place, outcome := range run.StoppedOutcomes.All {
		places[place] = outcome != store.NotStopped
	}
	return places
}
