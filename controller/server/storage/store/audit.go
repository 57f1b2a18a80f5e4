package store

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"
	"time"

	"volant/controller/server/model"
)

// maxAuditEntries is how many entries one query returns at most.
const maxAuditEntries = 1000

// AuditEntries returns entries of the audit log, the latest first.
func (r Reader) AuditEntries(ctx context.Context, q model.AuditQuery) ([]model.AuditEntry, error) {
	if q.Most <= 0 || q.Most > maxAuditEntries {
		q.Most = maxAuditEntries
	}
	return r.AuditPage(ctx, AuditFilter{AuditQuery: q}, "time", true, 0, q.Most)
}

func (r Reader) auditFilter(q AuditFilter) (f filter) {
	f.addIf("who = ?", q.Who)
	f.addIf("action = ?", q.Action)
	if text := containing(q.Text); text != "" {
		f.add("("+r.matches("target", "?")+" OR "+r.matches("detail", "?")+" OR "+r.matches("address", "?")+")", text, text, text)
	}
	f.addPeriod("at", q.Since, q.Until)
	if q.Before > 0 {
		f.add("id < ?", q.Before)
	}
	if q.NoScheduledChecks { // a user with that name has an address
		f.add("NOT (action = ? AND who = ? AND address = '' AND detail LIKE '%check mode')", model.ActionRequest, string(model.BySchedule))
	}
	return f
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
	tx.audited = true
	return tx.execute(ctx, "INSERT INTO audit (at, who, token, address, action, target, detail) VALUES ($1, $2, $3, $4, $5, $6, $7)",
		e.At.UnixMilli(), e.Who, e.Token, e.Address, e.Action, e.Target, e.Detail)
}

// DeleteAuditEntriesBefore deletes the entries from before a time.
func (tx *Tx) DeleteAuditEntriesBefore(ctx context.Context, before time.Time) error {
	return tx.execute(ctx, "DELETE FROM audit WHERE at < $1", before.UnixMilli())
}

// AuditFilter selects the entries of a paged list. It ignores Most.
type AuditFilter struct {
	model.AuditQuery
	// NoScheduledChecks leaves out the requests of schedules for check runs.
	NoScheduledChecks bool
}

// CountAuditEntries returns the number of entries that match.
func (r Reader) CountAuditEntries(ctx context.Context, q AuditFilter) (int, error) {
	f := r.auditFilter(q)
	return selectValue[int](ctx, r, "SELECT COUNT(*) FROM audit"+f.where(), f.args...)
}

// AuditPage returns a page of the entries that match. order is time, user or action.
func (r Reader) AuditPage(ctx context.Context, q AuditFilter, order string, descending bool, offset, size int) ([]model.AuditEntry, error) {
	column, ok := map[string]string{"time": "id", "user": "who", "action": "action"}[order]
	if !ok {
		return nil, fmt.Errorf("the audit log cannot be sorted by %q", order)
	}
	if descending {
		column += " DESC"
	}
	if order != "time" {
		column += ", id DESC"
	}
	f := r.auditFilter(q)
	limit := " LIMIT " + strconv.Itoa(min(size, maxAuditEntries)) + " OFFSET " + strconv.Itoa(offset)
	return selectAll(ctx, r, func(rows *sql.Rows, e *model.AuditEntry) error {
		return rows.Scan(&e.ID, unixMillis{&e.At}, &e.Who, &e.Token, &e.Address, &e.Action, &e.Target, &e.Detail)
	}, "SELECT id, at, who, token, address, action, target, detail FROM audit"+f.where()+" ORDER BY "+column+limit, f.args...)
}
