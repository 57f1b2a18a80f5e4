package runner

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/wire"
)

const (
	// jobStop is the file in a job's directory that asks its process to stop the job. Unlike a
	// signal, it cannot reach another process, and it also reaches a job that is only starting.
	jobStop = ".stop"
	// stopPoll is how often a job looks for that file, and how often its end is checked.
	stopPoll = 100 * time.Millisecond
)

// errJobStopped ends a job whose run was canceled.
var errJobStopped = errors.New("the job was stopped because its run was interrupted")

// stopJob runs wire.StopJobModule. A job removes its directory as its last step, so this waits
// until ctx ends if the job's process was killed and cannot confirm anything.
func (r *runner) stopJob(ctx context.Context, henv *subtask.Env, t *wire.Task) (*wire.Outcome, error) {
	dir, err := r.asyncDir(ctx, henv, t)
	if err != nil {
		return fault(wire.FaultInternal, err.Error()), nil
	}
	dir = filepath.Join(dir, jobDirPrefix+filepath.Base(t.JobID))

	if err := os.WriteFile(filepath.Join(dir, jobStop), nil, 0o600); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fault(wire.FaultInternal, "stopping the background job: "+err.Error()), nil
	}
	for {
		if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) {
			return &wire.Outcome{Result: wire.Dict{Dict: value.DictOf("changed", false)}, Path: "job"}, nil
		}
		select {
		case <-time.After(stopPoll):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// awaitStop reports whether the job was asked to stop before ctx ended.
func (s *jobSpec) awaitStop(ctx context.Context) bool {
	for {
		if _, err := os.Lstat(filepath.Join(s.Dir, jobStop)); err == nil {
			return true
		}
		select {
		case <-time.After(stopPoll):
		case <-ctx.Done():
			return false
		}
	}
}
