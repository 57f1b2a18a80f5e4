package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"slices"

	"volant/controller/server/model"
)

func encodeList(list []string) string {
	text, _ := json.Marshal(append([]string{}, list...)) // strings always encode
	return string(text)
}

// Holds returns the holds of a job or, if project is "", of all jobs. The oldest comes first.
func (r Reader) Holds(ctx context.Context, project, job string) ([]model.Hold, error) {
	var f filter
	f.add("names <> '[]'")
	if project != "" {
		f.add("project = ? AND job = ?", project, job)
	}
	return selectAll(ctx, r, func(rows *sql.Rows, h *model.Hold) error {
		return rows.Scan(&h.ID, &h.Project, &h.Job, jsonColumn{&h.Hosts}, &h.Run, &h.Request, &h.User, unixMillis{&h.Since}, &h.Digest)
	}, "SELECT id, project, job, names, run, request, who, since, digest FROM holds"+f.where()+" ORDER BY id", f.args...)
}

// HeldHosts returns the sorted hosts on which a job is held.
func (r Reader) HeldHosts(ctx context.Context, project, job string) ([]string, error) {
	return r.HostsHeldFor(ctx, model.RunSpec{Project: project, Job: job})
}

// HostsHeldFor is HeldHosts without the holds that a spec ends.
func (r Reader) HostsHeldFor(ctx context.Context, s model.RunSpec) (hosts []string, err error) {
	holds, err := r.Holds(ctx, s.Project, s.Job)
	for _, h := range holds {
		if !s.Options.IgnoresHold(h) {
			hosts = append(hosts, h.Hosts...)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts), err
}

// HoldFiles returns the files that the digest of a hold covers.
func (r Reader) HoldFiles(ctx context.Context, id int64) (files []string, err error) {
	err = r.each(ctx, func(rows *sql.Rows) error { return scanJSON(rows, &files) }, "SELECT files FROM holds WHERE id = $1", id)
	return files, err
}

// AddHold stores a hold and sets its ID. Unless it is provisional, it replaces the earlier ones of
// its job on the same hosts.
func (tx *Tx) AddHold(ctx context.Context, h *model.Hold, files []string) error {
	earlier, err := tx.Holds(ctx, h.Project, h.Job)
	for i := 0; i < len(earlier) && err == nil && !h.Provisional; i++ {
		_, err = tx.ReleaseHosts(ctx, earlier[i], h.Hosts)
	}
	if err != nil {
		return err
	}
	if h.ID, err = tx.nextID(ctx, "holds"); err != nil {
		return err
	}
	return tx.execute(ctx, `INSERT INTO holds (id, project, job, names, run, request, who, since, digest, files)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)`,
		h.ID, h.Project, h.Job, encodeList(h.Hosts), h.Run, h.Request, h.User, h.Since.UnixMilli(), h.Digest, encodeList(files))
}

// ReleaseHosts removes sorted hosts from a hold that this transaction has read, and returns those
// that it had.
func (tx *Tx) ReleaseHosts(ctx context.Context, h model.Hold, hosts []string) (released []string, err error) {
	left := slices.DeleteFunc(slices.Clone(h.Hosts), func(host string) bool {
		_, found := slices.BinarySearch(hosts, host)
		if found {
			released = append(released, host)
		}
		return found
	})
	if len(left) == 0 {
		return released, tx.execute(ctx, "DELETE FROM holds WHERE id = $1", h.ID)
	}
	return released, tx.execute(ctx, "UPDATE holds SET names = $1 WHERE id = $2", encodeList(left), h.ID)
}

// LastFiles returns the digests of the files that the last complete run of PROJECT/JOB read, by name.
func (r Reader) LastFiles(ctx context.Context, job string) (map[string]string, error) {
	key, err := selectValue[string](ctx, r, `SELECT files FROM runs WHERE job = (SELECT id FROM jobs WHERE name = $1)
		AND files <> '' AND command <> 'undo' AND state IN ('ok', 'changed') ORDER BY id DESC LIMIT 1`, job)
	if err != nil {
		return nil, err
	}
	return r.Content(ctx, key)
}
