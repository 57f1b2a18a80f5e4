package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// ErrNotEmpty says that a database has data already.
var ErrNotEmpty = errors.New("the database is not empty")

// Bounds of one INSERT. The driver of SQLite is slow with many arguments.
const (
	postgresValues = 5000
	sqliteValues   = 100
	insertBytes    = 4 << 20
)

// Transfer copies every table into an empty database, of either engine. It reads one snapshot,
// so servers may write meanwhile, and it writes all or nothing. prepare, which may be nil, is
// called when to is known to be empty and before from is read.
func Transfer(ctx context.Context, from, to *DB, prepare func() error) error {
	tables, err := schema(ctx, to.version)
	if err != nil {
		return err
	}
	have, err := versionOf(ctx, from.read)
	if err != nil {
		return err
	}
	if have != to.version {
		return fmt.Errorf("the data is from a newer release and cannot be copied completely: its schema has version %d, not %d", have, to.version)
	}
	target := to.write
	if to.pg != nil {
		target = to.pg.unbounded()
		defer target.Close() //nolint:errcheck // the commit tells
	}
	return to.transact(ctx, target, func(t *Tx) error {
		tx := t.sql
		err := to.lockEmpty(ctx, tx, tables)
		if err == nil && prepare != nil {
			err = prepare()
		}
		if err != nil {
			return err
		}
		return to.copyTables(ctx, from, tx, tables)
	})
}

func (d *DB) lockEmpty(ctx context.Context, tx *sql.Tx, tables []*table) error {
	for _, t := range tables {
		if d.pg != nil {
			if _, err := tx.ExecContext(ctx, fmt.Sprintf("LOCK TABLE %q IN EXCLUSIVE MODE", t.name)); err != nil {
				return err
			}
		}
		var used bool
		if err := tx.QueryRowContext(ctx, fmt.Sprintf("SELECT EXISTS (SELECT 1 FROM %q)", t.name)).Scan(&used); err != nil {
			return err
		}
		if used {
			return fmt.Errorf("%w: the table %s has rows", ErrNotEmpty, t.name)
		}
	}
	return nil
}

func (d *DB) copyTables(ctx context.Context, from *DB, tx *sql.Tx, tables []*table) error {
	source, options := from.read, &sql.TxOptions{ReadOnly: true}
	if from.pg != nil {
		source, options.Isolation = from.pg.unbounded(), sql.LevelRepeatableRead
		defer source.Close() //nolint:errcheck // only read
	}
	snapshot, err := source.BeginTx(ctx, options)
	if err != nil {
		return err
	}
	defer snapshot.Rollback() //nolint:errcheck // only read
	for _, t := range tables {
		if err := d.copyTable(ctx, snapshot, tx, t); err != nil {
			return fmt.Errorf("copying the table %s: %w", t.name, err)
		}
	}
	if d.pg == nil {
		_, err = tx.ExecContext(ctx, "INSERT INTO texts_index (texts_index) VALUES ('rebuild')")
	}
	return err
}

func (d *DB) copyTable(ctx context.Context, from, to *sql.Tx, t *table) error {
	most := sqliteValues
	if d.pg != nil {
		most = postgresValues
	}
	var batch []any
	var bytes int
	err := eachRow(ctx, from, func(r *sql.Rows) error {
		values, size, err := t.read(r)
		if batch, bytes = append(batch, values...), bytes+size; err == nil && (len(batch) >= most || bytes >= insertBytes) {
			err = t.insert(ctx, to, batch)
			batch, bytes = batch[:0], 0
		}
		return err
	}, fmt.Sprintf("SELECT %s FROM %q", t.columnNames(), t.name))
	if err == nil {
		err = t.insert(ctx, to, batch)
	}
	if err != nil || d.pg == nil {
		return err
	}
	for _, c := range t.columns {
		if c.kind != "INTEGER" {
			continue
		}
		if _, err := to.ExecContext(ctx, fmt.Sprintf("SELECT setval(pg_get_serial_sequence($1, $2), max(%q)) FROM %q", c.name, t.name), t.name, c.name); err != nil {
			return err
		}
	}
	_, err = to.ExecContext(ctx, fmt.Sprintf("ANALYZE %q", t.name))
	return err
}

// ExportID is the application_id of an SQLite file that is an export.
const ExportID = 0x566f6c78 // Volx

// MarkExport marks an SQLite database as an export.
func (tx *Tx) MarkExport(ctx context.Context) error {
	return tx.execute(ctx, fmt.Sprint("PRAGMA application_id = ", ExportID))
}

// Used reports whether a server has started on the database, or data was imported into it.
func (r Reader) Used(ctx context.Context) (bool, error) {
	return selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1 FROM people) OR EXISTS (SELECT 1 FROM invitations) OR EXISTS (SELECT 1 FROM runs)")
}
