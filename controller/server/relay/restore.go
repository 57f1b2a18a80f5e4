package relay

import (
	"context"
	"slices"

	"volant/controller/server/model"
)

// awaitRestore postpones an enrollment with a link from before a restore, until the releases of
// the link's jobs are confirmed. The link may have been revoked or used up since the backup.
func (h *Hosts) awaitRestore(ctx context.Context, link *model.Enrollment) error {
	if h.Projects == nil || link.Who == model.EnrolledByRuns {
		return nil
	}

	unconfirmed, err := h.Projects.Unconfirmed(model.Unrestricted(ctx))
	if slices.ContainsFunc(unconfirmed, func(f model.Failure) bool { return delaysLink(f, link) }) {
		return postpone("the server was restored from a backup, and its earlier enrollment links wait until the releases of their jobs are confirmed")
	}
	return err
}

// delaysLink reports whether a link must wait for the job of a restore failure. A link that names
// no jobs waits for all that can reach its hosts.
func delaysLink(f model.Failure, link *model.Enrollment) bool {
	switch {
	case link.Created.After(f.Since):
		return false
	case len(link.Jobs) > 0:
		return slices.Contains(link.Jobs, f.Project+"/"+f.Job)
	}
	return link.Project == "" || link.Project == f.Project
}
