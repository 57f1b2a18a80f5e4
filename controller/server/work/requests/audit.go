package requests

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"volant/controller/server/model"
)

// AuditText begins the detail of an entry of the audit log with the request that it is about.
func AuditText(q *model.Request, detail string) string {
	return strings.TrimSuffix(fmt.Sprintf("request %d by %s: %s", q.ID, q.Initiator(), detail), ": ")
}

// Audit adds what has happened to a request to the audit log.
func (rs *Service) Audit(ctx context.Context, action string, q *model.Request, detail string) {
	rs.Access.Log(ctx, action, q.FullName(), AuditText(q, detail))
}

// SyncProject fetches a git project for the user of ctx. The project keeps the error of a fetch.
func (rs *Service) SyncProject(ctx context.Context, name string) error {
	before := rs.Projects.Commit(name)
	err := rs.Projects.Sync(ctx, name)
	if errors.As(err, new(model.NotFoundError)) || errors.As(err, new(model.ForbiddenError)) {
		return err
	}

	detail := "no new commit"
	if after := rs.Projects.Commit(name); after != before {
		detail = "now at commit " + model.ShortCommit(after)
	} else if err != nil { // its text may quote the project's files
		detail = "failed"
	}
	rs.Access.Log(ctx, "project synced", name, detail)
	return nil
}
