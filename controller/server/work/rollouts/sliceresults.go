package rollouts

import (
	"context"
	"fmt"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline"
)

// HostResult is the one result of a host in a sliced job.
type HostResult struct {
	State record.State // "" if the index does not have the run
	Run   string
}

// SliceResults returns the results of the hosts of a slice, or none until it has ended.
func (ro *Service) SliceResults(ctx context.Context, s model.Stage) (map[string]HostResult, error) {
	results := make(map[string]HostResult, len(s.Hosts))
	if s.State == model.StageNotStarted || s.State == model.StageRunning {
		return results, nil
	}

	states := make([]map[string]record.State, len(s.Attempts))
	for i, a := range s.Attempts {
		var err error
		if states[i], err = hostStates(ctx, ro.DB.Reader, a.Run); err != nil {
			return nil, fmt.Errorf("reading the hosts of run %s: %w", a.Run, err)
		}
	}

	counting := pipeline.CountingAttempts(s)
	for _, host := range s.Hosts {
		i, ran := counting[host]
		if !ran {
			results[host] = HostResult{State: runindex.StateNotRun}
			continue
		}
		a := s.Attempts[i]
		state, listed := states[i][host]
		switch {
		case listed:
		case a.EndedEarly: // it may have started its first task
			state = runindex.StateIncomplete
		case states[i] != nil || a.Run == "": // it was held, or has left the inventory
			state = runindex.StateNotRun
		}
		results[host] = HostResult{state, a.Run}
	}
	return results, nil
}

// hostStates returns the states of the hosts that have a result in a run, or nil if the index does
// not have the run.
func hostStates(ctx context.Context, db store.Reader, id string) (map[string]record.State, error) {
	run, err := db.RunOutcomes(ctx, id)
	if run == nil {
		return nil, err
	}
	names, err := db.HostSetNames(ctx, run.HostSet)
	if err != nil {
		return nil, err
	}

	states := make(map[string]record.State, len(names))
	for place, outcome := range run.Outcomes.All {
		states[names[place]] = record.State(record.Word(outcome))
	}
	for place, stopped := range run.StoppedOutcomes.All {
		name, hasResult := names[place]
		switch {
		case !hasResult || stopped == store.NotStopped:
		case stopped == store.StoppedBeforeStart:
			states[name] = runindex.StateNotRun
		default:
			states[name] = runindex.StateIncomplete
		}
	}
	return states, nil
}
