package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"volant/controller/server/model"
)

// A transaction that changes something adds a row to the table commits. A server remembers the
// latest row that it has seen, its mark. A database that lacks this row has gone back in time.

const (
	// firstCommitsVersion is the first schema with the table.
	firstCommitsVersion = 54
	// keptCommits bounds the table. The oldest rows are deleted once in pruneEvery commits.
	keptCommits = 100_000
	pruneEvery  = 1000
)

// ErrWentBack is the error of writes to a database that has lost the mark, until a restore is
// noted. Otherwise a run could start although its pause was lost.
var ErrWentBack = fmt.Errorf("%w: it has gone back to an earlier state, which is being recorded", ErrUnavailable)

// marker holds the mark of a DB.
type marker struct {
	mu      sync.Mutex // guards what follows
	mark    model.DatabaseMark
	changed func(model.DatabaseMark) // nil unless the mark is tracked
}

func (m *marker) current() model.DatabaseMark {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mark
}

// advance sets a mark of a database in which the mark verified was not lost. A newer mark that
// another goroutine has set meanwhile stays.
func (m *marker) advance(verified, next model.DatabaseMark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.changed == nil || next.ID == 0 || next == m.mark {
		return
	}
	if m.mark == verified || next.ID > m.mark.ID {
		m.mark = next
		m.changed(next)
	}
}

// TrackMark makes d remember its latest commit, beginning with a stored mark, which may be zero.
// changed gets each new mark before the write that made it returns, and must not use d.
func (d *DB) TrackMark(stored model.DatabaseMark, changed func(model.DatabaseMark)) {
	d.marker.mu.Lock()
	defer d.marker.mu.Unlock()
	d.marker.mark, d.marker.changed = stored, changed
}

// CheckMark returns the tracked mark, and whether the database has lost it. If not, the mark moves
// to the latest commit of any process.
func (d *DB) CheckMark(ctx context.Context) (mark model.DatabaseMark, lost bool, err error) {
	mark = d.marker.current()
	// In the other order, a failover between the two queries would replace a lost mark.
	latest, err := selectOne(ctx, d.Reader, func(rows *sql.Rows, latest *model.DatabaseMark) error {
		return rows.Scan(&latest.ID, unixMillis{&latest.At})
	}, "SELECT id, at FROM commits ORDER BY id DESC LIMIT 1")
	if err != nil {
		return mark, false, err
	}
	if lost, err = d.lostMark(ctx, mark); err != nil || lost {
		return mark, lost, err
	}
	if latest != nil {
		d.marker.advance(mark, *latest)
	}
	return mark, false, nil
}

// lostMark reports whether the database has gone back to a time before a mark, and no restore has
// been noted since.
func (r Reader) lostMark(ctx context.Context, mark model.DatabaseMark) (bool, error) {
	if mark.ID == 0 {
		return false, nil
	}
	id, at := mark.ID, mark.At.UnixMilli()
	present, err := selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1 FROM commits WHERE id = $1 AND at = $2)", id, at)
	if present || err != nil {
		return false, err
	}

	// Without an earlier row, the database is a new one or the mark was pruned. A database from
	// before the table commits has only its audit log, to which the marks of that time refer.
	return selectValue[bool](ctx, r, `SELECT NOT EXISTS (SELECT 1 FROM restores WHERE at > $2)
		AND NOT EXISTS (SELECT 1 FROM audit WHERE id = $1 AND at = $2)
		AND (EXISTS (SELECT 1 FROM commits WHERE at <= $2)
			OR (EXISTS (SELECT 1 FROM audit WHERE at <= $2) AND (SELECT count(*) FROM commits) < $3))`, id, at, keptCommits/2)
}

// changes returns a number that differs once the transaction has written a row.
func (tx *Tx) changes(ctx context.Context) (int64, error) {
	if tx.db.pg != nil {
		return selectValue[int64](ctx, tx.Reader, "SELECT count(pg_current_xact_id_if_assigned())")
	}
	return selectValue[int64](ctx, tx.Reader, "SELECT total_changes()")
}

// markingChanges returns do, extended so that it sets Tx.changed if it writes a row.
// Losing a transaction that has changed nothing is no reason for an alarm.
func markingChanges(ctx context.Context, do func(*Tx) error) func(*Tx) error {
	return func(tx *Tx) (err error) {
		var before int64
		if tx.db.pg == nil { // SQLite counts for the connection
			if before, err = tx.changes(ctx); err != nil {
				return err
			}
		}
		if err := do(tx); err != nil {
			return err
		}
		after, err := tx.changes(ctx)
		tx.changed = after != before
		return err
	}
}

// atCommit has do called just before the commit, while no other transaction can do the same. What
// only such functions write is therefore in the order of the commits, and needs no other lock.
// All writers wait for do, so it must be short.
func (tx *Tx) atCommit(do func(context.Context) error) {
	tx.beforeCommit = append(tx.beforeCommit, do)
}

// finish takes the commit lock, calls the functions of atCommit, and logs the changed hosts.
func (tx *Tx) finish(ctx context.Context) error {
	if err := tx.lock(ctx, commitLock); err != nil {
		return err
	}
	tx.unchecked = true
	for _, do := range tx.beforeCommit {
		if err := do(ctx); err != nil {
			return err
		}
	}
	return tx.logChangedHosts(ctx)
}

// commit commits the transaction, with a row in commits if its loss would count. The commit lock
// keeps those rows in order. Otherwise a standby could have a server's mark, and lack one of its
// later commits that has a lower ID.
func (tx *Tx) commit(ctx context.Context) error {
	lossCounts := tx.changed || tx.audited || len(tx.beforeCommit) > 0 || tx.hasChangedHosts()
	if !lossCounts || tx.db.version < firstCommitsVersion {
		if err := tx.stampTables(ctx); err != nil {
			return err
		}
		return tx.sql.Commit()
	}

	verified := tx.db.marker.current()
	lost, err := tx.lostMark(ctx, verified)
	if err != nil {
		return err
	}
	if lost && !tx.notesRestore {
		return ErrWentBack
	}
	if err := tx.finish(ctx); err != nil {
		return err
	}
	if err := tx.stampTables(ctx); err != nil {
		return err
	}

	next := model.DatabaseMark{At: time.UnixMilli(time.Now().UnixMilli())}
	next.ID, err = selectValue[int64](ctx, tx.Reader, "INSERT INTO commits (at) VALUES ($1) RETURNING id", next.At.UnixMilli())
	if err == nil && next.ID%pruneEvery == 0 {
		err = tx.execute(ctx, "DELETE FROM commits WHERE id < $1", next.ID-keptCommits)
	}
	if err != nil {
		return err
	}
	if err := tx.sql.Commit(); err != nil {
		return err
	}
	// An audited action, such as a pause, must outlive a power failure. Only a server has a mark.
	if tx.audited && verified.ID != 0 {
		_ = tx.db.Sync() // the commit stands, and the next Sync reports the error
	}
	tx.db.marker.advance(verified, next)
	return nil
}

// Sync makes the commits so far outlive a power failure. SQLite does not wait for the disk when it
// commits, and PostgreSQL does.
func (d *DB) Sync() error {
	if d.pg != nil {
		return nil
	}
	log, err := os.Open(d.path + "-wal") // SQLite holds no lock on it that closing would release
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("syncing the database: %w", err)
	}
	return errors.Join(log.Sync(), log.Close())
}
