package history

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"time"

	"volant/controller/record"
	"volant/controller/server/store"
)

// cleaned is how many rows are removed in one transaction: others wait for it.
const cleaned = 1000

// Clean forgets records and what the index has of them, as far as keep says.
func (h *History) Clean(ctx context.Context, keep record.Keep, now time.Time) error {
	if err := h.cleanRecords(ctx, keep, now); err != nil {
		return err
	}
	for _, query := range []string{
		"DELETE FROM runs WHERE id IN (SELECT id FROM runs WHERE begun < $1 LIMIT $2)",
		"DELETE FROM findings WHERE id IN (SELECT id FROM findings WHERE at < $1 LIMIT $2)",
	} {
		limit := now.Add(-keep.Runs)
		if query[12] == 'f' {
			limit = now.Add(-keep.Results)
		}
		for more := true; more; {
			err := h.write(ctx, func(tx *sql.Tx) error {
				r, err := tx.ExecContext(ctx, query, limit.UnixMilli(), cleaned)
				if err != nil {
					return err
				}
				n, err := r.RowsAffected()
				more = n == cleaned
				return err
			})
			if err != nil {
				return err
			}
		}
	}
	err := h.write(ctx, func(tx *sql.Tx) error { // what older runs were made of is not compared any more
		return execute(ctx, tx, `DELETE FROM contents WHERE digest NOT IN
			(SELECT files FROM runs WHERE begun >= $1 UNION SELECT host_variables FROM runs WHERE begun >= $1)`, now.Add(-keep.Results).UnixMilli())
	})
	if err != nil {
		return err
	}
	return h.db.Shrink(ctx)
}

// cleanRecords cleans this server's directory and the archive.
func (h *History) cleanRecords(ctx context.Context, keep record.Keep, now time.Time) error {
	if h.archive == nil {
		return h.records.Clean(keep, now)
	}
	if _, down := h.db.Down(); down { // the directory has records that are nowhere else
		return store.ErrUnavailable
	}
	return errors.Join(h.records.Clean(keep, now), h.archive.Clean(ctx, keep, now))
}

// Forget removes the record of a run and what the index has of it.
func (h *History) Forget(ctx context.Context, id string) error {
	unlist := func(tx *sql.Tx) error {
		if err := execute(ctx, tx, "DELETE FROM findings WHERE run = $1", id); err != nil {
			return err
		}
		return execute(ctx, tx, "DELETE FROM runs WHERE id = $1", id)
	}
	if h.archive != nil {
		defer h.Changes.Add()
		return h.archive.Remove(ctx, id, func(tx *store.Tx) error { return unlist(tx.SQL) })
	}
	if err := h.records.Remove(id); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return h.write(ctx, unlist)
}
