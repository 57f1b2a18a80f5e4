package store

import (
	"context"
	"time"
)

// RebuiltHosts returns the hosts of PROJECT/JOB whose machine ID has changed, each with the start
// of the request that first saw the present one.
func (r Reader) RebuiltHosts(ctx context.Context, job string) (map[string]time.Time, error) {
	return r.selectTimes(ctx, `SELECT o.name, h.rebuilt FROM host_jobs h JOIN hosts o ON o.id = h.host
		WHERE h.job = (SELECT id FROM jobs WHERE name = $1) AND h.rebuilt > 0`, job)
}

// Machines returns the digest of the machine ID that a job last saw on each host, by the host's id.
// It leaves out the hosts that a run after the given one has visited.
func (r Reader) Machines(ctx context.Context, job int64, run string) (map[int64]string, error) {
	return selectMap[int64, string](ctx, r, "SELECT host, machine FROM host_jobs WHERE job = $1 AND run <= $2", job, run)
}

// SetMachine records the first machine ID that a job sees on a host.
func (tx *Tx) SetMachine(ctx context.Context, job, host int64, machine string) error {
	return tx.execute(ctx, "UPDATE host_jobs SET machine = $1 WHERE job = $2 AND host = $3", machine, job, host)
}

// ReplaceMachine records that a host was rebuilt, for all jobs that knew the old machine. Another
// job may have the same name for another host.
func (tx *Tx) ReplaceMachine(ctx context.Context, host int64, old, machine string, at time.Time) error {
	return tx.execute(ctx, "UPDATE host_jobs SET machine = $1, rebuilt = $2 WHERE host = $3 AND machine = $4", machine, at.UnixMilli(), host, old)
}
