package store

import (
	"context"
	"fmt"
	"strconv"

	"volant/controller/server/model"
)

// AuditFilter selects the entries of a paged list. It ignores Most.
type AuditFilter struct {
	model.AuditQuery
	// NoScheduledChecks leaves out the requests of schedules for check runs.
	NoScheduledChecks bool
}

func (r Reader) auditWhere(f AuditFilter) (string, []any) {
	where, args := r.auditCondition(f.AuditQuery)
	if f.NoScheduledChecks { // a user with that name has an address
		where += fmt.Sprintf(" AND NOT (action = '%s' AND who = '%s' AND address = '' AND detail LIKE '%%check mode')",
			model.ActionRequest, model.BySchedule)
	}
	return where, args
}

// CountAuditEntries returns the number of entries that match.
func (r Reader) CountAuditEntries(ctx context.Context, f AuditFilter) (int, error) {
	where, args := r.auditWhere(f)
	return selectValue[int](ctx, r, "SELECT COUNT(*) FROM audit WHERE "+where, args...)
}

// AuditPage returns a page of the entries that match. order is time, user or action.
func (r Reader) AuditPage(ctx context.Context, f AuditFilter, order string, descending bool, offset, size int) ([]model.AuditEntry, error) {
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
	where, args := r.auditWhere(f)
	limit := " LIMIT " + strconv.Itoa(min(size, maxAuditEntries)) + " OFFSET " + strconv.Itoa(offset)
	return selectAll(ctx, r, scanAuditEntry, selectAuditEntries+where+" ORDER BY "+column+limit, args...)
}
