package store

import (
	"context"
	"time"
	"unicode/utf8"
)

// RebuiltHosts returns the hosts of PROJECT/JOB whose machine ID has changed, each with the start
// of the request that first saw the present one.
func (r Reader) RebuiltHosts(ctx context.Context, job string) (map[string]time.Time, error) {
	return r.RebuiltHostsAmong(ctx, job, nil)
}

// RebuiltHostsAmong is RebuiltHosts for some hosts.
func (r Reader) RebuiltHostsAmong(ctx context.Context, job string, among Among) (map[string]time.Time, error) {
	return r.selectTimes(ctx, `SELECT o.name, h.rebuilt FROM host_jobs h JOIN hosts o ON o.id = h.host
		WHERE h.job = (SELECT id FROM jobs WHERE name = $1) AND h.rebuilt > 0 AND `+among.has("h.host"), job)
}

// Machines returns the digest of the machine ID that a job last saw on each host, by the host's id.
// It leaves out the hosts that a run after the given one has visited.
func (r Reader) Machines(ctx context.Context, job int64, run string, among Among) (map[int64]string, error) {
	return selectMap[int64, string](ctx, r, "SELECT host, machine FROM host_jobs WHERE job = $1 AND run <= $2 AND "+among.has("host"), job, run)
}

// MachinesOfLaterRuns returns what Machines leaves out, except for the hosts on which a rebuild has
// been found since a time.
func (r Reader) MachinesOfLaterRuns(ctx context.Context, job int64, run string, since time.Time, among Among) (map[int64]string, error) {
	return selectMap[int64, string](ctx, r, "SELECT host, machine FROM host_jobs WHERE job = $1 AND run > $2 AND rebuilt < $3 AND "+among.has("host"),
		job, run, since.UnixMilli())
}

// SetMachine records the first machine ID that a job sees on a host.
func (tx *Tx) SetMachine(ctx context.Context, job, host int64, machine string) error {
	return tx.executeOnDetails(ctx, "UPDATE host_jobs SET machine = $1 WHERE job = $2 AND host = $3", machine, job, host)
}

// ReplaceMachine records that a host was rebuilt, for all jobs that knew the old machine, and
// returns those. Another job may have the same name for another host. The caller must call
// ChangeFacts.
func (tx *Tx) ReplaceMachine(ctx context.Context, host int64, old, machine string, at time.Time) (jobs []int64, err error) {
	err = tx.onHosts(func() ([]int, error) {
		jobs, err = selectAll(ctx, tx.Reader, scanValue[int64], "UPDATE host_jobs SET machine = $1, rebuilt = $2 WHERE host = $3 AND machine = $4 RETURNING job",
			machine, at.UnixMilli(), host, old)
		return []int{int(host)}, err
	})
	return jobs, err
}

// otherJobsOnHost selects the results of other jobs than $1 on the host $2 that are older than $3.
const otherJobsOnHost = `SELECT other.job, o.name FROM host_jobs own
	JOIN host_jobs other ON other.host = own.host AND other.job <> own.job
	JOIN hosts o ON o.id = own.host JOIN jobs j ON j.id = other.job
	WHERE own.job = $1 AND own.host = $2 AND other.at < $3 AND own.machine <> '' AND other.machine <> ''`

// OtherJobsOnMachine returns the name of a host for each other job that knows the same machine as a
// job does, and has not run there since a time.
func (r Reader) OtherJobsOnMachine(ctx context.Context, job, host int64, since time.Time) (map[int64]string, error) {
	return selectMap[int64, string](ctx, r, otherJobsOnHost+" AND other.machine = own.machine", job, host, since.UnixMilli())
}

// JobsOnOtherMachine is OtherJobsOnMachine for the jobs that know another machine, although they
// have the same project and inventory.
func (r Reader) JobsOnOtherMachine(ctx context.Context, project string, job, host int64, since time.Time) (map[int64]string, error) {
	prefix := project + "/"
	return selectMap[int64, string](ctx, r, otherJobsOnHost+`
		AND other.machine <> own.machine AND other.inventory = own.inventory AND substr(j.name, 1, $4) = $5`,
		job, host, since.UnixMilli(), utf8.RuneCountInString(prefix), prefix)
}
