package archive

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"volant/controller/server/store"
)

// revise notes that the index must follow a change. After delay, any server may do that.
func (a *Archive) revise(ctx context.Context, tx *sql.Tx, e *entry, delay time.Duration) error {
	e.revision++
	_, err := tx.ExecContext(ctx, "UPDATE records SET revision = $1, index_due = "+a.db.NowSQL()+" + $2 WHERE id = $3", e.revision, delay.Milliseconds(), e.id)
	return err
}

// MarkIndexed is called in the transaction that indexes a record. It returns false if that
// must not be done: another server did it, or the record has changed since it was located.
func MarkIndexed(ctx context.Context, tx *sql.Tx, id string, at Location) (bool, error) {
	marked, err := store.Strings(ctx, tx, `UPDATE records SET index_due = 0 WHERE id = $1 AND revision = $2 AND state <> 'removed'
		AND (index_due > 0 OR state = 'open' OR NOT EXISTS (SELECT 1 FROM runs WHERE id = $1)) RETURNING id`, id, at.revision)
	return len(marked) > 0, err
}

// Postpone has servers try a record that could not be read only once an hour. One of a later
// release may be able to.
func (a *Archive) Postpone(ctx context.Context, id string) error {
	_, err := a.update(ctx, "UPDATE records SET index_due = "+a.db.NowSQL()+" + $1 WHERE id = $2 AND index_due > 0 RETURNING id", time.Hour.Milliseconds(), id)
	return err
}

// indexDue indexes the records that no server is about to index, the oldest first. Each is
// reserved for a while, so that servers do not read the same one.
func (a *Archive) indexDue(ctx context.Context, index func(ctx context.Context, id string) error) (failed error) {
	now := a.db.NowSQL()
	for {
		ids, err := a.update(ctx, "UPDATE records SET index_due = "+now+" + $1 WHERE id = (SELECT id FROM records WHERE index_due > 0 AND index_due <= "+now+
			" ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id", a.Lease.Milliseconds())
		if len(ids) == 0 {
			return errors.Join(failed, err)
		}
		if err := index(ctx, ids[0]); err != nil {
			failed = fmt.Errorf("indexing %s: %w", ids[0], err)
		}
	}
}

// Pending are the records in this server's directory that the database may lack a part of,
// the oldest first.
func (a *Archive) Pending(ctx context.Context) ([]string, error) {
	ids, err := a.own.IDs()
	if err != nil {
		return nil, err
	}
	files := map[string]int64{}
	for _, id := range ids {
		if st, err := os.Stat(a.own.Path(id)); err == nil && validName(id) {
			files[id] = st.ModTime().UnixNano()
		}
	}
	err = store.Each(ctx, a.db.Read(), func(r *sql.Rows) error {
		var id string
		var modified int64
		err := r.Scan(&id, &modified)
		if files[id] <= modified {
			delete(files, id)
		}
		return err
	}, "SELECT id, modified FROM records WHERE state = 'closed' AND index_due = 0")
	if err != nil {
		return nil, fmt.Errorf("listing the stored records: %w", err)
	}
	slices.Reverse(ids)
	return slices.DeleteFunc(ids, func(id string) bool { _, pending := files[id]; return !pending }), nil
}

// IDs are the names of all records, stored or only here, the oldest first.
func (a *Archive) IDs(ctx context.Context) ([]string, error) {
	own, err := a.own.IDs()
	if err != nil {
		return nil, err
	}
	ids, err := store.Strings(ctx, a.db.Read(), "SELECT id FROM records WHERE state <> 'removed'")
	if err != nil {
		return nil, fmt.Errorf("listing the stored records: %w", err)
	}
	ids = append(ids, own...)
	slices.Sort(ids)
	return slices.Compact(ids), nil
}
