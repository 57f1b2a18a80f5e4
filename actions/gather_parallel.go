package actions

import (
	"cmp"
	"context"
	"path"
	"time"

	"volant/internal/py/value"
)

// ParallelHost is a Host that can start background jobs for a task without `async`.
type ParallelHost interface {
	Host
	// Background starts a module as a job that ends after limit at the latest.
	Background(ctx context.Context, name string, args *value.Dict, limit time.Duration) (Result, error)
}

const (
	longestFactJob = 24 * time.Hour // for a module without a limit
	factJobPoll    = 100 * time.Millisecond
)

// factsInParallel runs the fact modules at the same time, and returns their results in order.
func factsInParallel(ctx context.Context, r *Run, h ParallelHost, modules []string, args *value.Dict, limit time.Duration) ([]Result, error) {
	results := make([]Result, len(modules))
	for i, module := range modules {
		own, within := factArgs(r, module, args), cmp.Or(limit, longestFactJob)
		if own.Has("gather_timeout") {
			within = longestFactJob
		}
		var err error
		if results[i], err = h.Background(ctx, module, own, within); err != nil {
			return nil, err
		}
	}
	for i, job := range results {
		file, started := job.Str("results_file")
		if !started {
			continue // the result says why
		}
		status := value.DictOf("jid", job.Lookup("ansible_job_id"), "_async_dir", path.Dir(file))
		for {
			got, err := h.Module(ctx, "ansible.legacy.async_status", status.Clone())
			if err != nil {
				return nil, err
			}
			results[i] = got
			if value.Truth(got.Lookup("finished")) || got.Bool("failed") {
				break
			}
			if err := sleep(ctx, "parallel facts", factJobPoll); err != nil {
				return nil, err
			}
		}
		status.Set("mode", "cleanup")
		if _, err := h.Module(ctx, "ansible.legacy.async_status", status); err != nil {
			return nil, err
		}
	}
	return results, nil
}
