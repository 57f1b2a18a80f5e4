package runindex

import (
	"context"
	"maps"
	"slices"
	"time"
)

// A host whose machine ID changes was rebuilt. No earlier run says anything about it, in any job
// that knew the old machine: it has no revision and no baseline.

// noteRebuilt records the hosts on which the run has found another machine than the job's last run.
func (x *indexer) noteRebuilt(ctx context.Context) error {
	return x.eachMachine(ctx, func(host int64, old, machine string) error {
		if old == "" {
			return nil
		}

		// Revisions date a run by its request, and that of this run must count.
		at := x.run.Started
		q, err := x.tx.Request(ctx, x.run.Request)
		if err != nil {
			return err
		}
		if q != nil && !q.Started.IsZero() && q.Started.Before(at) && q.FullName() == x.report.Job {
			at = q.Started
		}
		return x.tx.ReplaceMachine(ctx, host, old, machine, at)
	})
}

// saveMachines records the machines that the job has not known. Their results must exist.
func (x *indexer) saveMachines(ctx context.Context) error {
	return x.eachMachine(ctx, func(host int64, _, machine string) error {
		return x.tx.SetMachine(ctx, x.run.JobID, host, machine)
	})
}

// eachMachine calls do for each host of the run whose machine differs from the stored one.
func (x *indexer) eachMachine(ctx context.Context, do func(host int64, old, machine string) error) error {
	if !x.hasInputs() || x.report.Reads == nil || len(x.report.Reads.Machines) == 0 {
		return nil
	}

	stored, err := x.tx.Machines(ctx, x.run.JobID, x.run.ID)
	if err != nil {
		return err
	}

	machines := x.report.Reads.Machines
	for _, host := range slices.Sorted(maps.Keys(machines)) {
		old, current := stored[x.hosts[host]]
		if !current || machines[host] == "" || machines[host] == old {
			continue
		}
		if err := do(x.hosts[host], old, machines[host]); err != nil {
			return err
		}
	}
	return nil
}

// restoredAt returns when the database was last restored, if the run is of a server's job, or zero.
func (x *indexer) restoredAt(ctx context.Context) (time.Time, error) {
	project, job := x.serverJob()
	if job == "" {
		return time.Time{}, nil
	}

	restore, err := x.tx.RestoreOf(ctx, project, job)
	return restore.At, err
}
