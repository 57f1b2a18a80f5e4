package runindex

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// A host whose machine ID changes was rebuilt. No earlier run says anything about it, in any job
// that knew the old machine: it has no revision and no baseline.

// noteRebuilt records the hosts on which the run has found another machine than the job's last run.
func (x *indexer) noteRebuilt(ctx context.Context) error {
	// Revisions date a run by its request, and that of this run must count.
	at := x.run.Started
	if q := x.request; q != nil && !q.Started.IsZero() && q.Started.Before(at) && q.FullName() == x.report.Job {
		at = q.Started
	}

	rebuilt := map[int64][]int64{} // by job
	err := x.eachMachine(ctx, func(host int64, old, machine string) error {
		if old == "" {
			return nil
		}
		jobs, err := x.tx.ReplaceMachine(ctx, host, old, machine, at)
		for _, job := range jobs {
			rebuilt[job] = append(rebuilt[job], host)
		}
		return err
	})
	if err != nil {
		return err
	}

	for job, hosts := range rebuilt {
		if err := x.tx.ChangeFacts(ctx, store.FactsChange{Job: job, Hosts: hosts, At: finishedAt(x.run)}, nil); err != nil {
			return err
		}
	}
	return nil
}

// noteOvertakenMachines tells the other jobs if the run has found another machine on a host that a
// later run has already reported on. That run may not have read the machine ID, as an undo does
// not. The order of the two readings is unknown, so a check must decide.
func (x *indexer) noteOvertakenMachines(ctx context.Context) error {
	if !x.hasMachines() {
		return nil
	}

	stored, err := x.tx.MachinesOfLaterRuns(ctx, x.run.JobID, x.run.ID, x.run.Started, x.among())
	if err != nil {
		return err
	}

	others := otherJobs{}
	err = x.eachOtherMachine(stored, func(host int64, _, _ string) error {
		return others.add(x.tx.OtherJobsOnMachine(ctx, x.run.JobID, host, x.run.Started))
	})
	if err != nil {
		return err
	}
	return others.doubtMachines(ctx, x.tx, finishedAt(x.run))
}

// saveMachines records the machines that the job has not known. Their results must exist. Other
// jobs with its inventory may know another machine. That proves no rebuild, since a playbook can
// choose the address of a host.
func (x *indexer) saveMachines(ctx context.Context) error {
	project, _ := x.serverJob()
	others := otherJobs{}
	err := x.eachMachine(ctx, func(host int64, _, machine string) error {
		if err := x.tx.SetMachine(ctx, x.run.JobID, host, machine); err != nil {
			return err
		}
		return others.add(x.tx.JobsOnOtherMachine(ctx, project, x.run.JobID, host, x.run.Started))
	})
	if err != nil {
		return err
	}
	return others.doubtMachines(ctx, x.tx, finishedAt(x.run))
}

// NoteLostAgents tells the other jobs on some machines that the watch of PROJECT/JOB has found
// their resident agents missing or reinstalled. lost has the time by host.
func NoteLostAgents(ctx context.Context, tx *store.Tx, job string, lost map[string]time.Time, now time.Time) error {
	id, idErr := tx.LockJob(ctx, job)
	names, namesErr := tx.HostIDs(ctx, slices.Collect(maps.Keys(lost)))
	results, err := tx.HostResultsAmong(ctx, id, amongHosts(names))
	if err := errors.Join(idErr, namesErr, err); err != nil {
		return err
	}

	others := otherJobs{}
	for host, at := range lost {
		if err := others.add(tx.OtherJobsOnMachine(ctx, id, results[host].Host, at)); err != nil {
			return err
		}
	}
	return others.doubtMachines(ctx, tx, now)
}

// otherJobs has, by job, the hosts about which another job has learned something.
type otherJobs map[int64][]string

// add takes the result of a query: the name of one host by job.
func (o otherJobs) add(hostByJob map[int64]string, err error) error {
	for job, host := range hostByJob {
		o[job] = append(o[job], host)
	}
	return err
}

// doubtMachines notes that each host may be another machine.
func (o otherJobs) doubtMachines(ctx context.Context, tx *store.Tx, now time.Time) error {
	for job, hosts := range o {
		if err := tx.AddEvent(ctx, job, hosts, model.Event{Kind: model.ReasonOtherMachine}, now); err != nil {
			return err
		}
	}
	return nil
}

// hasMachines reports whether the run has read machine IDs that count for its job.
func (x *indexer) hasMachines() bool {
	return x.hasInputs() && x.report.Reads != nil && len(x.report.Reads.Machines) > 0
}

// eachMachine calls do for each host of the run whose machine differs from the stored one.
func (x *indexer) eachMachine(ctx context.Context, do func(host int64, old, machine string) error) error {
	if !x.hasMachines() {
		return nil
	}

	stored, err := x.tx.Machines(ctx, x.run.JobID, x.run.ID, x.among())
	if err != nil {
		return err
	}
	return x.eachOtherMachine(stored, do)
}

// eachOtherMachine calls do for each host in stored on which the run has found another machine.
func (x *indexer) eachOtherMachine(stored map[int64]string, do func(host int64, old, machine string) error) error {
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
