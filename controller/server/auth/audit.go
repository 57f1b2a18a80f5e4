package auth

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"time"

	"volant/controller/record"
)

// Entry is a line of the log: who did what.
type Entry struct {
	ID      int64
	At      time.Time
	Who     string // "" for somebody who was not logged in
	Token   string // its name, where one was used
	Address string
	Action  string
	Target  string // what or whom it was done to
	Detail  string // how and why
}

const insertEntry = "INSERT INTO audit (at, who, token, address, action, target, detail) VALUES ($1, $2, $3, $4, $5, $6, $7)"

// entryOf are the values of insertEntry.
func entryOf(ctx context.Context, action, target, detail string) []any {
	const longest = 1000
	clip := func(s string) string {
		if len(s) > longest {
			s = s[:longest] + "..."
		}
		return record.Cell(strings.ToValidUTF8(s, "?"))
	}
	p := From(ctx)
	if p == nil {
		p = &Person{}
	}
	return []any{time.Now().UnixMilli(), p.Name, p.Token, addressIn(ctx), clip(action), clip(target), clip(detail)}
}

// Log notes what the person of ctx did, such as "record removed", to what, and how or
// why. None of it may be a secret. It never fails: what the database does not take now
// is written later.
func (a *Access) Log(ctx context.Context, action, target, detail string) {
	a.later.add(statement{query: insertEntry, args: entryOf(ctx, action, target, detail)})
	a.later.flush(ctx)
}

// note is Log for what is done in a transaction: both are written, or none.
func (a *Access) note(ctx context.Context, tx *sql.Tx, action, target, detail string) error {
	return execute(ctx, tx, insertEntry, entryOf(ctx, action, target, detail)...)
}

// LogQuery says which entries are wanted. Zero fields ask for nothing.
type LogQuery struct {
	Who    string
	Action string
	Text   string // in target, detail or address
	Since  time.Time
	Until  time.Time
	Before int64 // entries older than this one
	Most   int
}

const mostEntries = 1000

// Entries lists what was done, the latest first.
func (a *Access) Entries(ctx context.Context, q LogQuery) ([]Entry, error) {
	a.later.flush(ctx)
	var where []string
	var args []any
	add := func(text string, arg any) {
		args = append(args, arg)
		where = append(where, strings.ReplaceAll(text, "?", fmt.Sprintf("$%d", len(args))))
	}
	if q.Who != "" {
		add("who = ?", q.Who)
	}
	if q.Action != "" {
		add("action = ?", q.Action)
	}
	if q.Text != "" {
		pattern := "%" + strings.NewReplacer(`\`, `\\`, "%", `\%`, "_", `\_`).Replace(q.Text) + "%"
		add(fmt.Sprintf(`(target %[1]s ? ESCAPE '\' OR detail %[1]s ? ESCAPE '\' OR address %[1]s ? ESCAPE '\')`, a.db.Like()), pattern)
	}
	if !q.Since.IsZero() {
		add("at >= ?", q.Since.UnixMilli())
	}
	if !q.Until.IsZero() {
		add("at < ?", q.Until.UnixMilli())
	}
	if q.Before > 0 {
		add("id < ?", q.Before)
	}
	if q.Most <= 0 || q.Most > mostEntries {
		q.Most = mostEntries
	}
	text := "SELECT id, at, who, token, address, action, target, detail FROM audit"
	if len(where) > 0 {
		text += " WHERE " + strings.Join(where, " AND ")
	}
	return list(ctx, a.db.Read(), func(r *sql.Rows, e *Entry) error {
		var at int64
		err := r.Scan(&e.ID, &at, &e.Who, &e.Token, &e.Address, &e.Action, &e.Target, &e.Detail)
		e.At = timeOf(at)
		return err
	}, fmt.Sprintf("%s ORDER BY id DESC LIMIT %d", text, q.Most), args...)
}

// Actions are the kinds of entries, for a choice.
func (a *Access) Actions(ctx context.Context) ([]string, error) {
	return list(ctx, a.db.Read(), func(r *sql.Rows, s *string) error { return r.Scan(s) }, "SELECT DISTINCT action FROM audit ORDER BY action LIMIT 200")
}
