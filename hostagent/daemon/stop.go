package daemon

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"volant/hostagent/proc"
	"volant/hostagent/subtask"
	"volant/wire"
)

// runStopsWithin is how long an undo waits for the sub-tasks of its run.
const runStopsWithin = 2 * time.Minute

// stopRun ends the sub-tasks that a killed controller has left running, before their run is undone.
// It lets those that change packages finish.
func (a *Agent) stopRun(ctx context.Context, req *wire.UndoRequest) error {
	jobs := a.jobsOf(req.Run, req.Host)
	for _, j := range jobs {
		if !j.changesPackages() {
			j.cancel(subtask.ErrCancelled)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, runStopsWithin)
	defer cancel()
	for _, j := range jobs {
		select {
		case <-j.done:
		case <-ctx.Done():
			return fmt.Errorf("the task %q of the run is still in progress; undo the run again when it has ended", j.scope.Task)
		}
	}
	return nil
}

// jobsOf returns the sub-tasks of a run on one host, in all sessions.
func (a *Agent) jobsOf(run, host string) (jobs []*job) {
	a.mu.Lock()
	sessions := slices.Collect(maps.Values(a.sessions))
	a.mu.Unlock()

	for _, s := range sessions {
		s.mu.Lock()
		for _, j := range s.jobs {
			if j.scope != nil && j.scope.Run == run && j.scope.Host == host {
				jobs = append(jobs, j)
			}
		}
		s.mu.Unlock()
	}
	return jobs
}

// stop cancels the sub-task once it is not changing packages. Killing a package manager leaves
// packages half installed, and the services that their scripts have stopped stay down.
func (j *job) stop() {
	defer j.cancel(subtask.ErrCancelled)

	hasProcesses := j.group.Load() != 0
	if j.onlyReads || !hasProcesses {
		return
	}

	proc.AwaitPackages(j.changesPackages, j.done)
}

// stopAll stops sub-tasks, none of which waits for another.
func stopAll(jobs []*job) {
	var stopping sync.WaitGroup
	for _, j := range jobs {
		stopping.Go(j.stop)
	}
	stopping.Wait()
}

func (j *job) changesPackages() bool {
	return proc.ChangesPackages(j.module, int(j.group.Load()))
}
