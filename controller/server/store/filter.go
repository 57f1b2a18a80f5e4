package store

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"
	"strings"
)

// filter builds a WHERE clause.
type filter struct {
	conditions []string
	args       []any
}

// add adds a condition. Each ? stands for the next argument.
func (f *filter) add(condition string, args ...any) {
	for _, a := range args {
		f.args = append(f.args, a)
		condition = strings.Replace(condition, "?", "$"+strconv.Itoa(len(f.args)), 1)
	}
	f.conditions = append(f.conditions, condition)
}

// addIf adds a condition unless its argument is empty.
func (f *filter) addIf(condition, arg string) {
	if arg != "" {
		f.add(condition, arg)
	}
}

func (f *filter) where() string {
	if len(f.conditions) == 0 {
		return ""
	}
	return " WHERE " + f.and()
}

func (f *filter) and() string { return strings.Join(f.conditions, " AND ") }

// matches is the condition that column matches the LIKE pattern arg, ignoring ASCII case.
func (r Reader) matches(column, arg string) string {
	return column + " " + r.db.like() + " " + arg + ` ESCAPE '\'`
}

// containing is the LIKE pattern for texts that contain s, or "" if s is empty.
func containing(s string) string {
	if s == "" {
		return ""
	}
	return "%" + strings.NewReplacer(`\`, `\\`, "%", `\%`, "_", `\_`).Replace(s) + "%"
}

// selectMap returns the rows of a query with two columns, by the first.
func selectMap[K comparable, V any](ctx context.Context, r Reader, query string, args ...any) (map[K]V, error) {
	out := map[K]V{}
	var key K
	var value V
	err := eachRow(ctx, r.q, func(rows *sql.Rows) error {
		err := rows.Scan(&key, &value)
		out[key] = value
		return err
	}, query, args...)
	if err != nil {
		return nil, fmt.Errorf("reading the database: %w", err)
	}
	return out, nil
}

// nullID stores the id 0 as NULL.
func nullID(id int64) sql.NullInt64 { return sql.NullInt64{Int64: id, Valid: id != 0} }
