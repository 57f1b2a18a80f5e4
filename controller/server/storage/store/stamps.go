package store

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
)

// A transaction gives each table that it changes a new random number in table_stamps. So one small
// query tells a reader whether any process has changed what it has read. A counter would repeat
// its values after a restore.

// firstStampsVersion is the first schema with the table.
const firstStampsVersion = 62

// isStamped reports whether changes to a table are stamped. The writers of the other tables, such
// as a heartbeat, must not wait for a row that another server has locked.
func isStamped(table string) bool {
	return table != "servers" && !slices.Contains(unlockedTables, table)
}

// noteWrite records that a statement has changed rows. It ignores a query that only reads.
func (tx *Tx) noteWrite(statement string) {
	table := writtenTable(statement)
	if table != "" && isStamped(table) && !slices.Contains(tx.written, table) {
		tx.written = append(tx.written, table)
	}
	if slices.Contains(hostTables, table) {
		tx.changedHosts.all = true
	}
}

// stampTables stamps the tables that the transaction has changed. It locks their rows until the
// commit, so it comes last, and all transactions use the same order.
func (tx *Tx) stampTables(ctx context.Context) error {
	if len(tx.written) == 0 || tx.db.version < firstStampsVersion {
		return nil
	}

	slices.Sort(tx.written)
	args := []any{rand.Int64()} //nolint:gosec // it is no secret
	var rows []string
	for _, table := range tx.written {
		args = append(args, table)
		rows = append(rows, fmt.Sprintf("($%d, $1)", len(args)))
	}
	_, err := tx.sql.ExecContext(ctx, "INSERT INTO table_stamps (name, stamp) VALUES "+strings.Join(rows, ", ")+
		" ON CONFLICT (name) DO UPDATE SET stamp = excluded.stamp", args...)
	if err != nil {
		return fmt.Errorf("stamping the changed tables: %w", err)
	}
	return nil
}

// StampForTests stamps the table of a statement that was run outside a Tx. Only package storetest
// calls it.
func (d *DB) StampForTests(ctx context.Context, statement string) error {
	if writtenTable(statement) == "" {
		return nil
	}
	return d.UpdateUnlocked(ctx, func(tx *Tx) error {
		tx.noteWrite(statement)
		return nil
	})
}

func (r Reader) stamps(ctx context.Context) (map[string]int64, error) {
	return selectMap[string, int64](Untracked(ctx), r, "SELECT name, stamp FROM table_stamps")
}

// Reads records the queries that are made with a context. It is safe for concurrent use.
type Reads struct {
	stamps map[string]int64 // from before the first query

	mu    sync.Mutex
	words map[string]bool // of the queries, which include the names of their tables
	rows  int
}

type readsKey struct{}

// Track returns a context whose queries are recorded.
func (d *DB) Track(ctx context.Context) (context.Context, *Reads, error) {
	stamps, err := d.stamps(ctx)
	reads := &Reads{stamps: stamps, words: map[string]bool{}}
	return context.WithValue(ctx, readsKey{}, reads), reads, err
}

// Untracked returns a context whose queries are not recorded.
func Untracked(ctx context.Context) context.Context {
	return context.WithValue(ctx, readsKey{}, (*Reads)(nil))
}

// noteRead records a query and the number of its rows, if ctx is tracked.
func noteRead(ctx context.Context, query string, rows int) {
	reads, _ := ctx.Value(readsKey{}).(*Reads)
	if reads == nil {
		return
	}

	reads.mu.Lock()
	defer reads.mu.Unlock()
	reads.rows += rows
	for word := range strings.FieldsFuncSeq(query, func(c rune) bool { return c != '_' && (c < 'a' || c > 'z') }) {
		reads.words[word] = true
	}
}

// Rows returns how many rows the queries have returned.
func (r *Reads) Rows() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rows
}

// ChangedTables returns the sorted tables of some reads that may have changed since Track.
func (d *DB) ChangedTables(ctx context.Context, reads *Reads) ([]string, error) {
	stamps, err := d.stamps(ctx)
	if err != nil {
		return nil, err
	}

	reads.mu.Lock()
	defer reads.mu.Unlock()
	isUnchanged := func(word string) bool { return isStamped(word) && stamps[word] == reads.stamps[word] }
	changed := slices.DeleteFunc(slices.Collect(maps.Keys(reads.words)), isUnchanged)
	slices.Sort(changed)
	return changed, nil
}
