package runindex

import (
	"context"
	"maps"
	"slices"

	"volant/controller/server/storage/store"
)

// No run can clear the results of a job that its project no longer has, so they do not count. They
// stay in the index, and count again if the job returns. A host without another job is Unknown,
// until it leaves its inventory.

func (p Projects) isRemoved(job store.IndexedJob) bool {
	return job.IsOfServer() && p.Removed != nil && p.Removed(job.Name)
}

// removedJobs returns the IDs of the jobs that their projects no longer have.
func (p Projects) removedJobs(jobs map[int64]store.IndexedJob) map[int64]bool {
	removed := map[int64]bool{}
	for id, job := range jobs {
		if p.isRemoved(job) {
			removed[id] = true
		}
	}
	return removed
}

// dropJobs deletes the results of some jobs.
func (r *fleetRows) dropJobs(ctx context.Context, db store.Reader, jobs map[int64]bool) (err error) {
	if len(jobs) == 0 {
		return nil
	}
	r.results = exceptJobs(r.results, jobs)
	maps.DeleteFunc(r.inSync, func(job int64, _ []int64) bool { return jobs[job] })
	r.ofRemovedJobs, err = db.HostsStillInInventories(ctx, slices.Sorted(maps.Keys(jobs)))
	return err
}

// exceptJobs returns the results of all other jobs. It does not change its argument.
func exceptJobs(results []store.HostJob, jobs map[int64]bool) []store.HostJob {
	if len(jobs) == 0 {
		return results
	}
	return slices.DeleteFunc(slices.Clone(results), func(r store.HostJob) bool { return jobs[r.Job] })
}
