package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
)

// Salvaged says how much of a table was saved.
type Salvaged struct {
	Table    string
	Rows     int
	Complete bool
}

// Salvage copies every readable row of a damaged SQLite file into the empty database d, except
// for the index of the records. It may change the file, so that must be a copy.
func (d *DB) Salvage(ctx context.Context, path string) ([]Salvaged, error) {
	from, err := openDamaged(ctx, path)
	if err != nil {
		return nil, err
	}
	defer from.Close() //nolint:errcheck // a copy that is only read

	have, _ := versionOf(ctx, from) // 0 if it is unreadable
	switch {
	case have > d.version:
		return nil, fmt.Errorf("the database belongs to a newer release, which must repair it: its schema has version %d, not %d", have, d.version)
	case have > 0 && have < d.version:
		return d.salvageOlder(ctx, from, have, path+".salvaged")
	}
	return d.copyReadable(ctx, from)
}

// salvageOlder saves the rows of an older schema in a temporary file of that schema, and migrates
// them there. Copied directly, they would miss the migrations that rewrite data.
func (d *DB) salvageOlder(ctx context.Context, from *sql.DB, version int64, temporary string) (saved []Salvaged, err error) {
	older, err := openAt(ctx, temporary, version)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, older.Close(), os.Remove(temporary)) }()

	if saved, err = older.copyReadable(ctx, from); err != nil {
		return nil, err
	}
	if _, err := migrateSQLite(ctx, older.write, latestVersion); err != nil {
		return nil, fmt.Errorf("migrating the saved rows: %w", err)
	}

	migrated, err := d.copyReadable(ctx, older.write)
	if i := slices.IndexFunc(migrated, func(s Salvaged) bool { return !s.Complete }); i >= 0 && err == nil {
		err = fmt.Errorf("copying the saved rows of the table %s failed", migrated[i].Table)
	}
	return saved, err
}

// copyReadable copies the readable rows of the tables that d has.
func (d *DB) copyReadable(ctx context.Context, from *sql.DB) (saved []Salvaged, _ error) {
	tables, err := schema(ctx, d.version)
	if err != nil {
		return nil, err
	}
	err = d.Update(ctx, func(tx *Tx) error {
		for _, t := range tables {
			if slices.Contains(indexTables, t.name) {
				continue
			}
			// A file whose version is unreadable may lack the columns of later migrations.
			names, _ := queryStrings(ctx, from, "SELECT name FROM pragma_table_info($1)", t.name) // none if it is unreadable
			t.columns = slices.DeleteFunc(t.columns, func(c column) bool { return !slices.Contains(names, c.name) })
			s := &salvage{from: from, to: tx, table: t, Salvaged: Salvaged{Table: t.name, Complete: len(t.columns) > 0}}
			if len(t.columns) > 0 {
				s.copyTable(ctx)
			}
			if err := errors.Join(s.failed, ctx.Err()); err != nil {
				return err
			}
			if t.name == "sessions" || t.name == "tokens" { // a new user could get the ID of a lost one
				orphans, err := selectAll(ctx, tx.Reader, scanValue[int64], "DELETE FROM "+t.name+" WHERE person NOT IN (SELECT id FROM people) RETURNING id")
				if err != nil {
					return err
				}
				s.Rows, s.Complete = s.Rows-len(orphans), s.Complete && len(orphans) == 0
			}
			saved = append(saved, s.Salvaged)
		}
		return nil
	})
	return saved, err
}

// salvage copies one table.
type salvage struct {
	Salvaged
	from   *sql.DB
	to     *Tx
	table  *table
	failed error // of writing
}

// copyTable reads the rows in order. After a damaged page it doubles its step until rows are
// readable again, and then reads backward to the other edge of the damage.
func (s *salvage) copyTable(ctx context.Context) {
	if _, _, err := s.copyRows(ctx, "0", ""); err == nil {
		return
	}
	s.Complete = false
	for last, step := int64(0), int64(1); step < math.MaxInt32 && s.failed == nil && ctx.Err() == nil; {
		from := last + step
		n, reached, err := s.copyRows(ctx, "rowid", "WHERE rowid >= $1 ORDER BY rowid", from)
		if n == 0 && err != nil {
			step *= 2
			continue
		}
		_, _, _ = s.copyRows(ctx, "rowid", "WHERE rowid > $1 AND rowid < $2 ORDER BY rowid DESC", last, from) // it ends at the damage
		if err == nil || reached < from {
			return
		}
		last, step = reached, 1
	}
}

// copyRows copies rows until one cannot be read. It returns how many it read, and the key of the
// last one.
func (s *salvage) copyRows(ctx context.Context, key, clause string, args ...any) (n int, last int64, err error) {
	t := s.table
	keyed := &table{columns: append(slices.Clone(t.columns), column{kind: "INTEGER"})}
	err = eachRow(ctx, s.from, func(r *sql.Rows) error {
		values, _, err := keyed.read(r)
		if err != nil {
			return err
		}
		n++
		last, _ = values[len(t.columns)].(int64)
		if values = values[:len(t.columns)]; !t.fits(values) {
			s.Complete = false
			return nil
		}
		added, err := s.to.modifies(ctx, t.insertSQL(len(values))+" ON CONFLICT DO NOTHING", values...)
		if added {
			s.Rows++
		}
		s.failed = errors.Join(s.failed, err)
		return err
	}, fmt.Sprintf("SELECT %s, %s FROM %q NOT INDEXED %s", t.columnNames(), key, t.name, clause), args...)
	return n, last, err
}

// fits reports whether values have the types of the columns. Those of a damaged row may not.
func (t *table) fits(values []any) bool {
	for i, c := range t.columns {
		var ok bool
		switch values[i].(type) {
		case nil:
			ok = !c.notNull
		case int64:
			ok = c.kind == "INTEGER" || c.kind == "BIGINT"
		case bool:
			ok = c.kind == "BOOLEAN"
		case string:
			ok = c.kind == "TEXT"
		case []byte:
			ok = c.kind == "BLOB"
		}
		if !ok {
			return false
		}
	}
	return true
}
