package store

import (
	"context"
	"maps"
	"slices"
)

// DrainedHosts returns the hosts that a job has left drained, each with the run that has last
// reported on it. Hosts that have left the job do not count, because nothing could undrain them.
func (r Reader) DrainedHosts(ctx context.Context, project, job string) (map[string]string, error) {
	runs, err := selectMap[string, string](ctx, r, "SELECT host, run FROM drained_hosts WHERE project = $1 AND job = $2 AND drained", project, job)
	if len(runs) == 0 || err != nil {
		return nil, err
	}
	former, err := r.FormerHosts(ctx, project+"/"+job)
	maps.DeleteFunc(runs, func(host, _ string) bool { return former[host] })
	return runs, err
}

// DrainedInProject returns the sorted hosts that any job of a project has left drained. A host that
// another job has undrained since is in service again.
func (r Reader) DrainedInProject(ctx context.Context, project string) ([]string, error) {
	jobOf, err := selectMap[string, string](ctx, r, `SELECT d.host, d.job FROM drained_hosts d WHERE d.project = $1 AND d.drained AND NOT EXISTS
		(SELECT 1 FROM drained_hosts later WHERE later.project = d.project AND later.host = d.host AND later.run > d.run)`, project)
	if err != nil {
		return nil, err
	}
	for _, job := range slices.Compact(slices.Sorted(maps.Values(jobOf))) {
		former, err := r.FormerHosts(ctx, project+"/"+job)
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(jobOf, func(host, drainedBy string) bool { return drainedBy == job && former[host] })
	}
	return slices.Sorted(maps.Keys(jobOf)), nil
}

// SetDrained stores whether a run has left a host drained, unless a later run has reported on it.
// Runs are not always indexed in their order.
func (tx *Tx) SetDrained(ctx context.Context, project, job, host, run string, drained bool) error {
	return tx.execute(ctx, `INSERT INTO drained_hosts (project, job, host, run, drained) VALUES ($1, $2, $3, $4, $5)
		ON CONFLICT (project, job, host) DO UPDATE SET run = excluded.run, drained = excluded.drained WHERE drained_hosts.run <= excluded.run`,
		project, job, host, run, drained)
}
