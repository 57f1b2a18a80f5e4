package store

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
)

// A lock guards some tables against the transactions of all servers. A transaction takes locks in
// the order of these constants, so no two can wait for each other. SQLite has only one writer and
// needs none of them. It checks their order all the same, so that every test does.
type lock int

const (
	noLock lock = iota
	mainLock
	enrolledLock
	indexLock
	commitLock // see Tx.commit
)

// String returns the name of a lock.
func (l lock) String() string { return [...]string{"no", "main", "enrolled", "index", "commit"}[l] }

// key returns the number of the advisory lock. migrationLock comes before these.
func (l lock) key() int64 { return migrationLock + int64(l) }

var (
	enrolledTables = []string{
		"callers", "caller_changes", "caller_identities", "caller_vars", "removed_callers", "enrolments", "departures", "left_hosts", "relay_clock",
	}
	// unlockedTables are only appended to, or their writers lock single rows.
	unlockedTables = []string{"audit", "caller_relays", "records", "record_chunks", "record_facts"}
)

// lockOf returns the lock that guards a table.
func lockOf(table string) lock {
	switch {
	case table == "", slices.Contains(unlockedTables, table):
		return noLock
	case slices.Contains(enrolledTables, table):
		return enrolledLock
	case slices.Contains(indexTables, table), table == "texts_index", table == "drained_hosts":
		return indexLock
	}
	return mainLock
}

// writtenTable returns the table that a statement starts by writing, or "".
func writtenTable(statement string) string {
	for _, verb := range [...]string{"INSERT INTO ", "UPDATE ", "DELETE FROM "} {
		if rest, ok := strings.CutPrefix(strings.TrimSpace(statement), verb); ok {
			if end := strings.IndexAny(rest, " \t\n(;"); end >= 0 {
				return rest[:end]
			}
			return rest
		}
	}
	return ""
}

// LockEnrolled waits until no other transaction can change enrolled hosts or enrollment links.
// A transaction calls it before it reads what it is going to change there.
func (tx *Tx) LockEnrolled(ctx context.Context) error { return tx.lock(ctx, enrolledLock) }

// LockIndex waits until no other transaction can change the index of runs and hosts. A transaction
// calls it before it reads what it is going to change there. See also [DB.UpdateHosts].
func (tx *Tx) LockIndex(ctx context.Context) error { return tx.lock(ctx, indexLock) }

// lock takes a lock until the transaction ends.
func (tx *Tx) lock(ctx context.Context, l lock) error {
	if l == noLock || tx.held[l] {
		return nil
	}
	if l != commitLock && (tx.hosts != nil || slices.Contains(tx.held[l:], true)) {
		if tx.missed == noLock {
			tx.missed = l
		}
		return fmt.Errorf("writing to the database: the transaction needs the %s lock, but already holds a later one", l)
	}

	if tx.db.pg != nil {
		if _, err := tx.sql.ExecContext(ctx, "SELECT pg_advisory_xact_lock($1)", l.key()); err != nil {
			return fmt.Errorf("waiting for the %s lock of the database: %w", l, err)
		}
	}
	tx.held[l] = true
	return nil
}

// lockFor takes the lock of the table that a statement writes.
func (tx *Tx) lockFor(ctx context.Context, statement string) error {
	l := lockOf(writtenTable(statement))
	if tx.unchecked || (l == indexLock && tx.hosts != nil) {
		return nil
	}
	return tx.lock(ctx, l)
}

// locking is the queryer of Tx. Its queries may write, with RETURNING.
type locking struct{ tx *Tx }

// QueryContext implements queryer.
func (l locking) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	if err := l.tx.lockFor(ctx, query); err != nil {
		return nil, err
	}
	return l.tx.sql.QueryContext(ctx, query, args...)
}

// QueryRowContext implements queryer. It takes no lock, because it cannot return an error.
func (l locking) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	return l.tx.sql.QueryRowContext(ctx, query, args...)
}
