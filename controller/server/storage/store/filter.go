package store

import (
	"database/sql"
	"strconv"
	"strings"
	"time"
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

// addPeriod adds that a column is in [since, until). A zero time is no bound.
func (f *filter) addPeriod(column string, since, until time.Time) {
	if !since.IsZero() {
		f.add(column+" >= ?", since.UnixMilli())
	}
	if !until.IsZero() {
		f.add(column+" < ?", until.UnixMilli())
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

// nullID stores the id 0 as NULL.
func nullID(id int64) sql.NullInt64 { return sql.NullInt64{Int64: id, Valid: id != 0} }

// addIn adds the condition that a column has one of some texts, of which there must be at least one.
func addIn[T ~string](f *filter, column string, texts []T) {
	args := make([]any, len(texts))
	for i, text := range texts {
		args[i] = string(text)
	}
	f.add(column+" IN (?"+strings.Repeat(", ?", len(args)-1)+")", args...)
}
