package store

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"time"

	"volant/controller/server/model"
)

// maxAuditEntries is how many entries one query returns at most.
const maxAuditEntries = 1000

// AuditEntries returns entries of the audit log, the latest first.
func (r Reader) AuditEntries(ctx context.Context, q model.AuditQuery) ([]model.AuditEntry, error) {
	where, args := r.auditCondition(q)
	if q.Most <= 0 || q.Most > maxAuditEntries {
		q.Most = maxAuditEntries
	}
	return selectAll(ctx, r, scanAuditEntry, fmt.Sprintf("%s%s ORDER BY id DESC LIMIT %d", selectAuditEntries, where, q.Most), args...)
}

const selectAuditEntries = "SELECT id, at, who, token, address, action, target, detail FROM audit WHERE "

func scanAuditEntry(rows *sql.Rows, e *model.AuditEntry) error {
	return rows.Scan(&e.ID, unixMillis{&e.At}, &e.Who, &e.Token, &e.Address, &e.Action, &e.Target, &e.Detail)
}

// auditCondition returns the SQL condition of a query and its arguments.
func (r Reader) auditCondition(q model.AuditQuery) (string, []any) {
	query := "TRUE"
	var args []any
	filter := func(wanted bool, condition string, arg any) {
		if wanted {
			args = append(args, arg)
			query += " AND " + strings.ReplaceAll(condition, "?", fmt.Sprint("$", len(args)))
		}
	}
	filter(q.Who != "", "who = ?", q.Who)
	filter(q.Action != "", "action = ?", q.Action)
	filter(q.Text != "", fmt.Sprintf(`(target %[1]s ? ESCAPE '\' OR detail %[1]s ? ESCAPE '\' OR address %[1]s ? ESCAPE '\')`, r.db.like()),
		"%"+strings.NewReplacer(`\`, `\\`, "%", `\%`, "_", `\_`).Replace(q.Text)+"%")
	filter(!q.Since.IsZero(), "at >= ?", q.Since.UnixMilli())
	filter(!q.Until.IsZero(), "at < ?", q.Until.UnixMilli())
	filter(q.Before > 0, "id < ?", q.Before)
	return query, args
}

// AuditActions returns the distinct actions of the audit log.
func (r Reader) AuditActions(ctx context.Context) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], "SELECT DISTINCT action FROM audit ORDER BY action LIMIT 200")
}

// LoggedInFrom reports whether a user has logged in from an address since a time.
func (r Reader) LoggedInFrom(ctx context.Context, name, address string, since time.Time) (bool, error) {
	return selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1 FROM audit WHERE who = $1 AND action = $2 AND address = $3 AND at > $4)",
		name, model.ActionLogin, address, since.UnixMilli())
}

// AddAuditEntry appends an entry to the audit log.
func (tx *Tx) AddAuditEntry(ctx context.Context, e model.AuditEntry) error {
	return tx.execute(ctx, "INSERT INTO audit (at, who, token, address, action, target, detail) VALUES ($1, $2, $3, $4, $5, $6, $7)",
		e.At.UnixMilli(), e.Who, e.Token, e.Address, e.Action, e.Target, e.Detail)
}

// DeleteAuditEntriesBefore deletes the entries from before a time.
func (tx *Tx) DeleteAuditEntriesBefore(ctx context.Context, before time.Time) error {
	return tx.execute(ctx, "DELETE FROM audit WHERE at < $1", before.UnixMilli())
}
