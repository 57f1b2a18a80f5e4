package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"slices"
	"time"

	"volant/controller/server/model"
)

// RunInputSet names the stored inputs of a run.
type RunInputSet struct {
	Started time.Time
	Digest  string // for InputSet
}

// SaveRunInputSet stores the encoded inputs of a run. Runs with equal inputs share them.
func (tx *Tx) SaveRunInputSet(ctx context.Context, run *IndexedRun, body string) error {
	digest := Digest(body)
	err := tx.execute(ctx, "INSERT INTO input_sets (digest, body) VALUES ($1, $2) ON CONFLICT DO NOTHING", digest, body)
	if err != nil {
		return err
	}
	return tx.execute(ctx, `INSERT INTO run_inputs (run, job, begun, digest) VALUES ($1, $2, $3, $4)
		ON CONFLICT (run) DO UPDATE SET job = excluded.job, digest = excluded.digest`, run.ID, run.JobID, run.Started.UnixMilli(), digest)
}

// RunInputSets returns the inputs of those of some runs that have any, by run.
func (r Reader) RunInputSets(ctx context.Context, runs []string) (map[string]RunInputSet, error) {
	sets := map[string]RunInputSet{}
	for batch := range slices.Chunk(runs, 1000) {
		var f filter
		addIn(&f, "run", batch)
		err := r.each(ctx, func(rows *sql.Rows) error {
			var run string
			var set RunInputSet
			err := rows.Scan(&run, unixMillis{&set.Started}, &set.Digest)
			sets[run] = set
			return err
		}, "SELECT run, begun, digest FROM run_inputs"+f.where(), f.args...)
		if err != nil {
			return nil, err
		}
	}
	return sets, nil
}

// EarlierRunsWithInputs returns the real runs of a run's job before it that have inputs, the latest
// first.
func (r Reader) EarlierRunsWithInputs(ctx context.Context, run string, limit int) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], `SELECT i.run FROM run_inputs i JOIN runs r ON r.id = i.run
		WHERE i.job = (SELECT job FROM run_inputs WHERE run = $1) AND i.run < $1 AND NOT r.checked ORDER BY i.run DESC LIMIT $2`, run, limit)
}

// InputSet returns what SaveRunInputSet has stored under a digest, or "".
func (r Reader) InputSet(ctx context.Context, digest string) (string, error) {
	return selectValue[string](ctx, r, "SELECT body FROM input_sets WHERE digest = $1", digest)
}

// ReplacedRunInputs returns the runs of a job before a time that have inputs, and are not the last
// run on any host.
func (r Reader) ReplacedRunInputs(ctx context.Context, job int64, before time.Time) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], `SELECT run FROM run_inputs WHERE job = $1 AND begun < $2
		AND run NOT IN (SELECT run FROM host_jobs WHERE job = $1)`, job, before.UnixMilli())
}

// DeleteRunInputs removes the inputs of some runs.
func (tx *Tx) DeleteRunInputs(ctx context.Context, runs []string) error {
	var f filter
	addIn(&f, "run", runs)
	return tx.execute(ctx, "DELETE FROM run_inputs"+f.where(), f.args...)
}

// DeleteUnusedInputSets removes the inputs that no run has.
func (tx *Tx) DeleteUnusedInputSets(ctx context.Context) error {
	return tx.execute(ctx, "DELETE FROM input_sets WHERE digest NOT IN (SELECT digest FROM run_inputs)")
}

// VisibleHosts returns which hosts the runs of a job see, or nil if they see all.
func (r Reader) VisibleHosts(ctx context.Context, project, job string) (*model.VisibleHosts, error) {
	return selectOne(ctx, r, scanJSON[model.VisibleHosts], "SELECT body FROM visible_hosts WHERE project = $1 AND job = $2", project, job)
}

// SetVisibleHosts stores which hosts the runs of a job see. With nil, they see all.
func (tx *Tx) SetVisibleHosts(ctx context.Context, project, job string, hosts *model.VisibleHosts) error {
	if hosts == nil {
		return tx.execute(ctx, "DELETE FROM visible_hosts WHERE project = $1 AND job = $2", project, job)
	}

	body, err := json.Marshal(hosts)
	if err != nil {
		return err
	}
	return tx.execute(ctx, `INSERT INTO visible_hosts (project, job, body) VALUES ($1, $2, $3)
		ON CONFLICT (project, job) DO UPDATE SET body = excluded.body`, project, job, string(body))
}
