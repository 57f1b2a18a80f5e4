package auth

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/shorten"
)

func auditEntry(ctx context.Context, action, target, detail string) model.AuditEntry {
	const longest = 1000
	clip := func(s string) string {
		return record.Cell(strings.ToValidUTF8(shorten.Text(s, longest, "..."), "?"))
	}
	u := cmp.Or(From(ctx), &model.User{})
	return model.AuditEntry{At: time.Now(), Who: u.Name, Token: u.Token, Address: addressIn(ctx), Action: clip(action), Target: clip(target), Detail: clip(detail)}
}

// Log adds an action of the user of ctx to the audit log: an action such as "record removed", its target, and
// a detail. None of them may hold a secret. It never fails: if the database is unavailable, the entry is
// written later.
func (a *Access) Log(ctx context.Context, action, target, detail string) {
	a.logEntry(ctx, auditEntry(ctx, action, target, detail))
}

// LogWhole is Log for a detail that must not be cut off, such as an ad hoc command. The caller
// bounds its size.
func (a *Access) LogWhole(ctx context.Context, action, target, detail string) {
	e := auditEntry(ctx, action, target, "")
	e.Detail = record.Cell(detail)
	a.logEntry(ctx, e)
}

func (a *Access) logEntry(ctx context.Context, e model.AuditEntry) {
	a.later.add(write{do: func(ctx context.Context, tx *store.Tx) error { return tx.AddAuditEntry(ctx, e) }})
	a.later.flush(ctx)
}

// Audit is Log within the transaction that makes the change.
func Audit(ctx context.Context, tx *store.Tx, action, target, detail string) error {
	return tx.AddAuditEntry(ctx, auditEntry(ctx, action, target, detail))
}

// auditTeams adds an entry if the groups of an identity provider have changed the teams of a user.
func (a *Access) auditTeams(ctx context.Context, tx *store.Tx, old, u *model.User, why string) error {
	policy := a.Policy()
	from, to := policy.TeamsOf(old), policy.TeamsOf(u)
	if slices.Equal(from, to) {
		return nil
	}
	return Audit(ctx, tx, "teams changed", u.Name, fmt.Sprintf("from %v to %v%s", from, to, why))
}

// Entries returns entries of the audit log, the latest first.
func (a *Access) Entries(ctx context.Context, q model.AuditQuery) ([]model.AuditEntry, error) {
	a.later.flush(ctx)
	return a.DB.AuditEntries(ctx, q)
}

// FlushAudit stores the pending entries of the audit log, for callers that query the database directly.
func (a *Access) FlushAudit(ctx context.Context) { a.later.flush(ctx) }
