package relay

import (
	"context"
	"fmt"
	"slices"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// awaitRestore postpones an enrollment with a link from before a restore, until the releases of
// the link's jobs are confirmed. The link may have been revoked or used up since the backup.
func (h *Hosts) awaitRestore(ctx context.Context, link *model.Enrollment) error {
	if h.Projects == nil || link.Who == model.EnrolledByRuns {
		return nil
	}

	unconfirmed, err := h.Projects.Unconfirmed(model.Unrestricted(ctx))
	if slices.ContainsFunc(unconfirmed, link.WaitsFor) {
		return postpone("the server was restored from a backup, and its earlier enrollment links wait until the releases of their jobs are confirmed")
	}
	return err
}

// awaitCreator postpones an enrollment while the user who has created the link is suspended. The
// link would give the secrets of its groups to a machine of someone who has left.
func (h *Hosts) awaitCreator(ctx context.Context, link *model.Enrollment) error {
	creator, err := h.DB.EnrollmentCreator(ctx, link.ID)
	if err != nil {
		return fmt.Errorf("looking up the creator of an enrollment link: %w", err)
	}
	switch {
	case creator == nil || !auth.Suspended(creator):
		return nil
	case creator.Restored:
		return postpone("the server was restored from a backup, and this enrollment link waits for volant serve confirm-users")
	}
	return postpone("this enrollment link is suspended until its creator logs in with single sign-on")
}

// storeReturn stores the first connection of a host since a restore at once. Until then, it would
// count as terminated whenever it is disconnected. After a failure, the next flush stores it.
func (h *Hosts) storeReturn(ctx context.Context, known *model.EnrolledHost) {
	ctx, cancel := context.WithTimeout(ctx, updateWithin)
	defer cancel()
	restored, err := h.DB.LatestRestore(ctx)
	if err == nil && known.Seen.Before(restored) {
		seen := []store.Sighting{{Agent: known.Agent, At: h.Now()}}
		err = h.writeForAgent(ctx, func(ctx context.Context, tx *store.Tx) error { return tx.AddSightings(ctx, 0, seen) })
	}
	if err != nil {
		h.Log.Warn("Recording when a host was last seen failed and will be retried", "host", known.Name, "error", err)
	}
}
