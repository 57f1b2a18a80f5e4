package store

import (
	"context"
	"database/sql"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"volant/controller/report/record"
)

// HostUpdates is what a job last learned about the updates of a host.
type HostUpdates struct {
	Project, Job, Host string
	Run                string
	At                 time.Time
	Machine, Hostname  string
	Answers            record.UpdateAnswers
	// Pending is sorted by ID. While the updates are unknown it has the last known ones, so that
	// their ages continue with the next answer.
	Pending []PendingUpdate
}

// PendingUpdate is an update that a host lacks. A row stores each as two varints, the differences
// from the previous one. That is about two bytes.
type PendingUpdate struct {
	ID    uint32 // see PackageUpdates
	Since uint32 // when it was first seen, in seconds since 1970
}

var errPendingUpdates = errors.New("a list of updates is damaged")

func encodePending(list []PendingUpdate) []byte {
	out := make([]byte, 0, 2*len(list)+binary.MaxVarintLen64)
	var last PendingUpdate
	for _, p := range list {
		out = binary.AppendVarint(out, int64(p.ID)-int64(last.ID))
		out = binary.AppendVarint(out, int64(p.Since)-int64(last.Since))
		last = p
	}
	return out
}

func decodePending(data []byte) ([]PendingUpdate, error) {
	list := make([]PendingUpdate, 0, len(data)/2)
	var last PendingUpdate
	for len(data) > 0 {
		for _, field := range [...]*uint32{&last.ID, &last.Since} {
			difference, size := binary.Varint(data)
			if size <= 0 {
				return nil, errPendingUpdates
			}
			*field += uint32(difference) // it wraps around for a negative one
			data = data[size:]
		}
		list = append(list, last)
	}
	return list, nil
}

const selectHostUpdates = "SELECT project, job, host, run, at, machine, hostname, answers, pending FROM host_updates u WHERE "

// hostUpdates returns the rows that match a condition. Equal answers share their details.
func (r Reader) hostUpdates(ctx context.Context, where string, args ...any) ([]HostUpdates, error) {
	decoded := map[string]record.UpdateAnswers{}
	return selectAll(ctx, r, func(rows *sql.Rows, h *HostUpdates) error {
		var answers string
		var pending sql.RawBytes
		err := rows.Scan(&h.Project, &h.Job, &h.Host, &h.Run, unixMillis{&h.At}, &h.Machine, &h.Hostname, &answers, &pending)
		if err != nil {
			return err
		}
		if h.Pending, err = decodePending(pending); err != nil {
			return err
		}
		var seen bool
		if h.Answers, seen = decoded[answers]; !seen {
			err = json.Unmarshal([]byte(answers), &h.Answers)
			decoded[answers] = h.Answers
		}
		return err
	}, selectHostUpdates+where, args...)
}

// CurrentUpdates returns the answers of all jobs, without those of hosts that have departed since.
// A host other than "" limits it to that name, and to other names of its machines.
func (r Reader) CurrentUpdates(ctx context.Context, host string) ([]HostUpdates, error) {
	const present = "NOT EXISTS (SELECT 1 FROM departures d WHERE d.name = u.host AND d.until > u.at)"
	if host == "" {
		return r.hostUpdates(ctx, present)
	}
	return r.hostUpdates(ctx, present+" AND (host = $1 OR machine IN (SELECT machine FROM host_updates WHERE host = $1 AND machine <> ''))", host)
}

// UpdatesOfHosts returns the answers of some hosts in a job.
func (r Reader) UpdatesOfHosts(ctx context.Context, project, job string, hosts []string) ([]HostUpdates, error) {
	var f filter
	f.add("project = ? AND job = ?", project, job)
	addIn(&f, "host", hosts)
	return r.hostUpdates(ctx, f.and(), f.args...)
}

// UpdatesOfMachines is UpdatesOfHosts for the hosts with some machine IDs.
func (r Reader) UpdatesOfMachines(ctx context.Context, project, job string, machines []string) ([]HostUpdates, error) {
	var f filter
	f.add("project = ? AND job = ?", project, job)
	addIn(&f, "machine", machines)
	return r.hostUpdates(ctx, f.and(), f.args...)
}

// HostsAskedForUpdates returns when a job last asked each of its hosts.
func (r Reader) HostsAskedForUpdates(ctx context.Context, project, job string) (map[string]time.Time, error) {
	return r.selectTimes(ctx, "SELECT host, at FROM host_updates WHERE project = $1 AND job = $2", project, job)
}

// JobsAskedForUpdates returns when each PROJECT/JOB last asked a host.
func (r Reader) JobsAskedForUpdates(ctx context.Context) (map[string]time.Time, error) {
	return r.selectTimes(ctx, "SELECT project || '/' || job, max(at) FROM host_updates GROUP BY project, job")
}

// HasUpdates reports whether a job has stored any answer.
func (r Reader) HasUpdates(ctx context.Context, project, job string) (bool, error) {
	return selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1 FROM host_updates WHERE project = $1 AND job = $2)", project, job)
}

// CurrentHosts returns the hosts that PROJECT/JOB has run on and still includes, each with the
// start of its last run.
func (r Reader) CurrentHosts(ctx context.Context, job string) (map[string]time.Time, error) {
	return r.selectTimes(ctx, "SELECT o.name, h.at"+hostJobsWithInventories+
		" JOIN hosts o ON o.id = h.host WHERE h.job = (SELECT id FROM jobs WHERE name = $1) AND "+currentResult, job)
}

// SaveHostUpdates adds or replaces the answer of a host.
func (tx *Tx) SaveHostUpdates(ctx context.Context, h *HostUpdates) error {
	answers, err := json.Marshal(h.Answers)
	if err != nil {
		return err
	}
	return tx.execute(ctx, `INSERT INTO host_updates (project, job, host, run, at, machine, hostname, answers, pending)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) ON CONFLICT (project, job, host) DO UPDATE SET run = excluded.run, at = excluded.at,
		machine = excluded.machine, hostname = excluded.hostname, answers = excluded.answers, pending = excluded.pending`,
		h.Project, h.Job, h.Host, h.Run, millisOrZero(h.At), h.Machine, h.Hostname, string(answers), encodePending(h.Pending))
}

// UpdatesSuperseded is the reason for an answer that is older than one that no longer counts.
const UpdatesSuperseded = "the job with the latest answer no longer asks the host"

// DeleteHostUpdates removes the answer of a host in a job. The older answers of its machine in
// other jobs become unknown, because they would otherwise count again.
func (tx *Tx) DeleteHostUpdates(ctx context.Context, project, job, host string) error {
	if err := tx.LockIndex(ctx); err != nil {
		return err
	}
	unknown, err := json.Marshal(record.UnknownUpdates(UpdatesSuperseded))
	if err != nil {
		return err
	}
	err = tx.execute(ctx, `UPDATE host_updates SET answers = $4 WHERE (project, job, host) IN (
		SELECT o.project, o.job, o.host FROM host_updates u JOIN host_updates o ON o.machine = u.machine AND o.hostname = u.hostname
		WHERE u.project = $1 AND u.job = $2 AND u.host = $3 AND u.machine <> '' AND o.at < u.at AND (o.project <> u.project OR o.job <> u.job))`,
		project, job, host, string(unknown))
	if err != nil {
		return err
	}
	return tx.execute(ctx, "DELETE FROM host_updates WHERE project = $1 AND job = $2 AND host = $3", project, job, host)
}

// ExpireHostUpdates makes the earlier answers of some hosts of a project unknown, and those of
// their machines in all jobs. The project "" stands for all.
func (tx *Tx) ExpireHostUpdates(ctx context.Context, project string, hosts []string, before time.Time, reason string) error {
	unknown, err := json.Marshal(record.UnknownUpdates(reason))
	if err != nil {
		return err
	}
	f := filter{args: []any{string(unknown), before.UnixMilli()}}
	f.addIf("project = ?", project)
	addIn(&f, "host", hosts)
	return tx.execute(ctx, "UPDATE host_updates SET answers = $1 WHERE at < $2 AND ("+f.and()+
		" OR (machine, hostname) IN (SELECT machine, hostname FROM host_updates WHERE machine <> '' AND "+f.and()+"))", f.args...)
}

// DeleteJobUpdates removes the answers of a job.
func (tx *Tx) DeleteJobUpdates(ctx context.Context, project, job string) error {
	return tx.execute(ctx, "DELETE FROM host_updates WHERE project = $1 AND job = $2", project, job)
}

// PackageUpdates returns the updates that answers refer to, by ID. It does not depend on the
// caller's permissions.
func (r Reader) PackageUpdates(ctx context.Context) (map[uint32]record.Update, error) {
	return selectKeyed(ctx, r, func(rows *sql.Rows, id *uint32, u *record.Update) error {
		return rows.Scan(id, &u.Package, &u.Installed, &u.Version, &u.Security, &u.Note)
	}, "SELECT id, package, installed, version, security, note FROM package_updates")
}

// AddPackageUpdate stores an update that PackageUpdates lacks, and returns its ID.
func (tx *Tx) AddPackageUpdate(ctx context.Context, u record.Update) (uint32, error) {
	if err := tx.LockIndex(ctx); err != nil { // two runs must not add the same update
		return 0, err
	}
	return selectValue[uint32](ctx, tx.Reader, "INSERT INTO package_updates (package, installed, version, security, note) VALUES ($1, $2, $3, $4, $5) RETURNING id",
		u.Package, u.Installed, u.Version, u.Security, u.Note)
}

// DeleteUnusedPackageUpdates removes the updates that no host lacks. It keeps the last one, so that
// SQLite does not give a new update the ID of one that a reader still refers to.
func (tx *Tx) DeleteUnusedPackageUpdates(ctx context.Context) error {
	if err := tx.LockIndex(ctx); err != nil {
		return err
	}
	ids, err := selectAll(ctx, tx.Reader, scanValue[int64], "SELECT id FROM package_updates ORDER BY id")
	if err != nil || len(ids) == 0 {
		return err
	}

	used := map[int64]bool{ids[len(ids)-1]: true}
	err = tx.each(ctx, func(rows *sql.Rows) error {
		var data sql.RawBytes
		if err := rows.Scan(&data); err != nil {
			return err
		}
		list, err := decodePending(data)
		for _, p := range list {
			used[int64(p.ID)] = true
		}
		return err
	}, "SELECT pending FROM host_updates")
	if err != nil {
		return err
	}

	for batch := range slices.Chunk(slices.DeleteFunc(ids, func(id int64) bool { return used[id] }), 1000) {
		if err := tx.execute(ctx, "DELETE FROM package_updates WHERE id IN "+idList(batch)); err != nil {
			return err
		}
	}
	return nil
}
