package store

import (
	"context"
	"database/sql"

	"volant/controller/server/model"
	"volant/wire"
)

func (r Reader) selectReversals(ctx context.Context, where string, args ...any) ([]model.Reversal, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, v *model.Reversal) error {
		return rows.Scan(&v.Run, &v.Target, &v.Owner, &v.Lockout, &v.State, &v.Check, jsonColumn{&v.Hosts})
	}, `SELECT coalesce((SELECT id FROM runs WHERE id = v.run), ''), v.target, coalesce(t.owner, ''), v.lockout, v.state, v.checked, v.names
		FROM reversals v JOIN runs t ON t.id = replace(v.target, '`+wire.RevertSuffix+`', '') WHERE `+where+" ORDER BY v.run, v.target, v.state", args...)
}

// ReversalsOf returns what later runs report about the reversal of a run, the oldest first.
func (r Reader) ReversalsOf(ctx context.Context, target string) ([]model.Reversal, error) {
	return r.selectReversals(ctx, "v.target = $1 AND v.run <> v.target", target)
}

// ReversalsBy returns what a run reports about the reversal of runs, including itself.
func (r Reader) ReversalsBy(ctx context.Context, run string) ([]model.Reversal, error) {
	return r.selectReversals(ctx, "v.run = $1", run)
}

// ReversalsUntil returns the reversals of a job's runs that have changed hosts and were reported
// until a run, the oldest first.
func (r Reader) ReversalsUntil(ctx context.Context, job int64, run string) ([]model.Reversal, error) {
	const states = "('undone', 'partly_undone', 'conflict', 'reverted', 'access_restored')"
	return r.selectReversals(ctx, "t.job = $1 AND v.run <= $2 AND NOT v.checked AND v.state IN "+states, job, run)
}

// ReversalCounts counts the hosts of recorded undos or lockout timers by state. Previews do not count.
func (r Reader) ReversalCounts(ctx context.Context, lockout bool) (map[string]int, error) {
	return selectMap[string, int](ctx, r, "SELECT state, CAST(sum(total) AS BIGINT) FROM reversals WHERE lockout = $1 AND NOT checked GROUP BY state", lockout)
}

// RunOwner returns a run with only its JobID and Owner, or nil.
func (tx *Tx) RunOwner(ctx context.Context, id string) (*IndexedRun, error) {
	return selectOne(ctx, tx.Reader, func(rows *sql.Rows, r *IndexedRun) error {
		return rows.Scan(&r.ID, &r.JobID, &r.Owner, unixMillis{&r.Started})
	}, "SELECT id, coalesce(job, 0), coalesce(owner, ''), begun FROM runs WHERE id = $1", id)
}

// SaveReversal adds or replaces a reversal.
func (tx *Tx) SaveReversal(ctx context.Context, v model.Reversal) error {
	return tx.execute(ctx, `INSERT INTO reversals (run, target, lockout, state, checked, total, names) VALUES ($1, $2, $3, $4, $5, $6, $7)
		ON CONFLICT (run, target, lockout, state) DO UPDATE SET total = excluded.total, names = excluded.names`,
		v.Run, v.Target, v.Lockout, v.State, v.Check, len(v.Hosts), encodeList(v.Hosts))
}

// DeleteOrphanedReversals removes the reversals whose run is not in the index.
func (tx *Tx) DeleteOrphanedReversals(ctx context.Context) error {
	return tx.execute(ctx, "DELETE FROM reversals WHERE NOT EXISTS (SELECT 1 FROM runs WHERE id = reversals.run)")
}
