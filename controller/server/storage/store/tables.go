package store

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
)

// table describes a table that holds data.
type table struct {
	name    string
	columns []column
}

type column struct {
	name, kind string // kind is the type in SQLite; INTEGER is $ID
	notNull    bool
}

// schema returns the tables that the migrations up to a version make, in that order.
// It leaves out those that describe the database itself, and the index of texts.
func schema(ctx context.Context, version int64) (tables []*table, err error) {
	db, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		return nil, err
	}
	defer db.Close() //nolint:errcheck // it is in memory
	db.SetMaxOpenConns(1)
	if _, err := migrateSQLite(ctx, db, version); err != nil {
		return nil, err
	}
	err = eachRow(ctx, db, func(r *sql.Rows) error {
		var name string
		var c column
		err := r.Scan(&name, &c.name, &c.kind, &c.notNull)
		if len(tables) == 0 || tables[len(tables)-1].name != name {
			tables = append(tables, &table{name: name})
		}
		t := tables[len(tables)-1]
		t.columns = append(t.columns, c)
		return err
	}, `SELECT m.name, c.name, c.type, c."notnull" FROM sqlite_schema m, pragma_table_info(m.name) c
		WHERE m.name IN (SELECT name FROM pragma_table_list WHERE type = 'table') AND m.name NOT IN ('goose_db_version', 'sqlite_sequence', 'compatibility')
		ORDER BY m.rowid, c.cid`)
	return tables, err
}

func versionOf(ctx context.Context, q queryer) (version int64, err error) {
	err = q.QueryRowContext(ctx, "SELECT max(version_id) FROM goose_db_version").Scan(&version)
	return version, err
}

func (t *table) columnNames() string {
	var names []string
	for _, c := range t.columns {
		names = append(names, `"`+c.name+`"`)
	}
	return strings.Join(names, ", ")
}

// read returns a row with values that both engines take, and its size.
func (t *table) read(r *sql.Rows) (values []any, size int, err error) {
	values = make([]any, len(t.columns))
	into := make([]any, len(values))
	for i := range values {
		into[i] = &values[i]
	}
	if err := r.Scan(into...); err != nil {
		return nil, 0, err
	}
	for i, c := range t.columns {
		switch v := values[i].(type) { // SQLite gives back what it was given, whatever the column's type
		case int64:
			if c.kind == "BOOLEAN" {
				values[i] = v != 0
			}
		case string:
			size += len(v)
			if c.kind == "BLOB" {
				values[i] = []byte(v)
			}
		case []byte:
			size += len(v)
			if c.kind == "TEXT" {
				values[i] = string(v)
			} else if v == nil && c.notNull {
				values[i] = []byte{}
			}
		}
	}
	return values, size, nil
}

// insert adds rows, whose values are given one after the other.
func (t *table) insert(ctx context.Context, tx *sql.Tx, values []any) error {
	if len(values) == 0 {
		return nil
	}
	_, err := tx.ExecContext(ctx, t.insertSQL(len(values)), values...)
	return err
}

// insertSQL returns the statement that adds rows with n values in all.
func (t *table) insertSQL(n int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "INSERT INTO %q (%s) VALUES ($1", t.name, t.columnNames())
	for i := 1; i < n; i++ {
		if i%len(t.columns) == 0 {
			fmt.Fprintf(&b, "), ($%d", i+1)
		} else {
			fmt.Fprintf(&b, ", $%d", i+1)
		}
	}
	return b.String() + ")"
}
