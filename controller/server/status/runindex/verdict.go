package runindex

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

// tally has the results of the hosts of a request, whether one run or several slices had them.
type tally struct {
	hosts int
	// unfinished has the hosts that failed or were unreachable. The value is true if a task has
	// failed, or if the host was lost after a change, which may be the cause.
	unfinished map[string]bool
	offline    int  // see store.IndexedRun
	completed  bool // a managed host has completed
	stopped    bool // a failed or unreachable host has ended the play for others
}

// addToTally adds a run. A host that it completes no longer counts as unfinished.
func (r *revisionReader) addToTally(ctx context.Context, t *tally, run *store.IndexedRun) (hosts int, _ error) {
	stopped := stoppedPlaces(run)
	lost, lostErr := changedBefore(ctx, r.db, run, record.Unreachable)
	names, err := r.namesOf(ctx, run)
	if err := errors.Join(lostErr, err); err != nil {
		return 0, err
	}
	for place, outcome := range run.Outcomes.All {
		hosts++
		host, known := names[place]
		if !known { // it has been deleted, and must not count as one with other such hosts
			host = fmt.Sprint(run.ID, " ", place)
		}
		switch {
		case outcome == record.Failed, outcome == record.Unreachable:
			t.unfinished[host] = t.unfinished[host] || outcome == record.Failed || lost[place]
		case stopped[place]:
			t.stopped = true
		default:
			delete(t.unfinished, host)
			t.completed = t.completed || model.HasManagedHost([]string{host})
		}
	}
	t.offline += run.Offline
	return hosts, nil
}

// releases reports whether some hosts are unfinished, but too few to prevent a release.
func (t *tally) releases(s model.RunSpec) bool {
	down := t.down(s)
	bad := len(t.unfinished) - down
	tolerated := bad <= s.Rules.StopAboveHosts || 100*float64(bad) <= s.Rules.StopAbovePercent*float64(t.hosts-down)
	return len(t.unfinished) > 0 && tolerated
}

// down counts the unreachable hosts that say nothing about the revision. Otherwise one host that
// stays down would leave the job without releases to roll back to.
func (t *tally) down(s model.RunSpec) (n int) {
	for _, failed := range t.unfinished {
		if !failed {
			n++
		}
	}
	switch {
	// A rollback that has missed a host is unfinished, unless the host gets it on its return.
	case s.LeavesHostsPending() || s.Options.Rollback != nil:
		return min(n, t.offline)
	case t.stopped || !t.completed:
		return 0
	}
	return n
}

// verdict returns what a run on all hosts of its job says about its revision.
func (r *revisionReader) verdict(ctx context.Context, run *store.IndexedRun, s model.RunSpec, finished bool) (_ revision.Status, err error) {
	if undone, err := r.undoneAsAWhole(ctx, run); undone || err != nil {
		return revision.Rejected, err
	}
	if !finished || !ranToItsEnd(run) {
		return "", nil
	}
	if run.State == record.StateSomeFailed || run.State == record.StateSomeUnreachable {
		t := tally{unfinished: map[string]bool{}}
		if t.hosts, err = r.addToTally(ctx, &t, run); err != nil || !t.releases(s) {
			return "", err
		}
	}
	return revision.Released, nil
}

// slicesRelease reports whether slices that have not all succeeded have done what releases the
// revision of one run. Each time that their pipeline has failed counts, or a resume for an
// unreachable host would take the release back.
func (r *revisionReader) slicesRelease(ctx context.Context, q *appliedRequest, p *model.Pipeline) (bool, error) {
	if p.Kind != model.PipelineSlices {
		return false, nil
	}
	if r.released[q.ID] { // the runs may have been deleted since
		return true, nil
	}

	t := tally{unfinished: map[string]bool{}}
	sizes := map[int]int{}  // by slice
	ended := map[int]bool{} // the slices whose latest attempt has gone through all its hosts
	for _, round := range endedRounds(p) {
		for i, a := range round {
			delete(ended, i)
			run, err := r.db.RunOutcomes(ctx, a.Run)
			switch {
			case err != nil:
				return false, err
			case a.Run == "" && p.Stages[i].State == model.StageSucceeded && len(p.Stages[i].Attempts) == 1: // its hosts were held
				ended[i] = true
			case run != nil:
				hosts, err := r.addToTally(ctx, &t, run)
				if err != nil {
					return false, err
				}
				t.hosts += max(0, hosts-sizes[i])
				sizes[i] = max(sizes[i], hosts)
				if !a.NotRun && !a.EndedEarly && a.AwaitsServer == "" {
					ended[i] = true
				}
			}
		}
		if len(ended) == len(p.Stages) && t.completed && t.releases(q.RunSpec) {
			return true, nil
		}
		t.stopped = false // the next round repeats those hosts
	}
	return false, nil
}

// endedRounds returns the attempts of the request and of each resume after which a pipeline has
// failed, by the positions of their slices.
func endedRounds(p *model.Pipeline) (rounds []map[int]model.Attempt) {
	type attempt struct {
		model.Attempt
		slice int
	}
	var attempts []attempt
	for i, s := range p.Stages {
		for _, a := range s.Attempts {
			if a.Request != 0 {
				attempts = append(attempts, attempt{a, i})
			}
		}
	}
	slices.SortFunc(attempts, func(a, b attempt) int { return cmp.Compare(a.Request, b.Request) })

	round := map[int]model.Attempt{}
	for _, a := range attempts {
		if _, repeats := round[a.slice]; repeats {
			rounds = append(rounds, round)
			round = map[int]model.Attempt{}
		}
		round[a.slice] = a.Attempt
	}
	if p.State == model.PipelineFailed {
		rounds = append(rounds, round)
	}
	return rounds
}
