package archive

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"volant/controller/record"
	"volant/controller/server/store"
)

// state is that of a stored record.
type state string

const (
	absent    state = ""
	open      state = "open"      // its run goes on
	closed    state = "closed"    // all that the run wrote is here
	abandoned state = "abandoned" // its lease ended; the rest may still come
	removed   state = "removed"   // the row tells servers to remove their files
)

// chunkSize bounds the bytes in one row.
const chunkSize = 1 << 20

// entry is a row of the table records.
type entry struct {
	id, digest           string
	state                state
	origin               record.Origin
	size, modified       int64
	stripped             bool
	generation, revision int64
}

const entryColumns = "id, state, digest, origin, started, size, modified, stripped, generation, revision"

func (e *entry) scan(row interface{ Scan(...any) error }) error {
	return row.Scan(&e.id, &e.state, &e.digest, &e.origin.From, &e.origin.Started, &e.size, &e.modified, &e.stripped, &e.generation, &e.revision)
}

func (e *entry) exists() bool { return e.state != absent && e.state != removed }

// entry reads a row. Its state is absent if there is none.
func (a *Archive) entry(ctx context.Context, id string) (entry, error) {
	e := entry{id: id}
	err := e.scan(a.db.Read().QueryRowContext(ctx, "SELECT "+entryColumns+" FROM records WHERE id = $1", id))
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return e, fmt.Errorf("looking up the record: %w", err)
	}
	return e, nil
}

func (a *Archive) entries(ctx context.Context, condition string) (list []entry, err error) {
	err = store.Each(ctx, a.db.Read(), func(r *sql.Rows) error {
		list = append(list, entry{})
		return list[len(list)-1].scan(r)
	}, "SELECT "+entryColumns+" FROM records WHERE "+condition)
	if err != nil {
		return nil, fmt.Errorf("listing the stored records: %w", err)
	}
	return list, nil
}

// lockEntry reads a row, or makes it, and locks it until tx ends.
func lockEntry(ctx context.Context, tx *sql.Tx, id string) (e entry, err error) {
	err = e.scan(tx.QueryRowContext(ctx, "INSERT INTO records (id) VALUES ($1) ON CONFLICT (id) DO UPDATE SET size = records.size RETURNING "+entryColumns, id))
	return e, err
}

// save writes a row and renews its lease.
func (a *Archive) save(ctx context.Context, tx *sql.Tx, e *entry, lease time.Duration) error {
	_, err := tx.ExecContext(ctx, "UPDATE records SET state = $1, digest = $2, origin = $3, started = $4, size = $5, modified = $6, stripped = $7, generation = $8, expires = "+
		a.db.NowSQL()+" + $9 WHERE id = $10", e.state, e.digest, e.origin.From, e.origin.Started, e.size, e.modified, e.stripped, e.generation, lease.Milliseconds(), e.id)
	return err
}

// append adds bytes to a record whose row is locked.
func (e *entry) append(ctx context.Context, tx *sql.Tx, b []byte) error {
	for chunk := range slices.Chunk(b, chunkSize) {
		if _, err := tx.ExecContext(ctx, "INSERT INTO record_chunks (run, start, body) VALUES ($1, $2, $3)", e.id, e.size, chunk); err != nil {
			return err
		}
		e.size += int64(len(chunk))
	}
	return nil
}

// truncate deletes the bytes of a record whose row is locked.
func (e *entry) truncate(ctx context.Context, tx *sql.Tx) error {
	e.size = 0
	e.generation++
	_, err := tx.ExecContext(ctx, "DELETE FROM record_chunks WHERE run = $1", e.id)
	return err
}
