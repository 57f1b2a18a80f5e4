package holds

import (
	"context"
	"errors"
	"slices"

	"volant/controller/change/summary"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

// holdsProvisionally reports whether only the end of an undo tells which hosts stay held.
func holdsProvisionally(o model.Options) bool {
	return o.Undo != nil && !o.Check
}

// FinishStep returns what the end of a request does about holds, or nil.
func (hs *Service) FinishStep(ctx context.Context, q *model.Request) (func(*store.Tx) error, error) {
	if !holdsProvisionally(q.Options) {
		return hs.LockoutHold(ctx, q)
	}

	var leftAlone []string // without a record, any host may have been undone
	if r, err := hs.History.Report(ctx, q.Run); err == nil {
		leftAlone = summary.LeftAlone(r.Undone)
	} else if errors.Is(err, store.ErrUnavailable) {
		return nil, err
	}
	if q.Options.Parent != nil && len(leftAlone) > 0 {
		history, err := hs.History.Revisions(model.Unrestricted(ctx), q.Project, q.Job)
		if err != nil {
			return nil, err
		}
		// The undo of a rollout may reject its revision, so the hosts that keep that stay held.
		leftAlone = slices.DeleteFunc(leftAlone, func(host string) bool { return !hasLaterRevision(history, host, q.Options.Parent.Pipeline) })
	}
	return func(tx *store.Tx) error { return confirmHold(ctx, tx, q, leftAlone) }, nil
}

// hasLaterRevision reports whether a later request than a rollout has given a host the revision
// that it runs, and nothing speaks against that revision.
func hasLaterRevision(history revision.History, host string, rollout int64) bool {
	r := history.ByID(history.Hosts[host].Revision)
	return r != nil && r.Status != revision.Rejected && r.Request > rollout && history.Hosts[host].Rollout != rollout
}

// confirmHold ends the provisional hold of an undo on the hosts that it left alone, which keep the
// holds that they had before. On the others, it replaces those.
func confirmHold(ctx context.Context, tx *store.Tx, q *model.Request, leftAlone []string) error {
	holds, err := tx.Holds(ctx, q.Project, q.Job)
	own := slices.IndexFunc(holds, func(h model.Hold) bool { return h.Request == q.ID })
	if own < 0 {
		return err
	}

	confirmed := model.Without(holds[own].Hosts, leftAlone)
	for _, earlier := range holds[:own] {
		if _, err := tx.ReleaseHosts(ctx, earlier, confirmed); err != nil {
			return err
		}
	}

	released, err := tx.ReleaseHosts(ctx, holds[own], leftAlone)
	if len(released) == 0 || err != nil {
		return err
	}
	return auth.Audit(ctx, tx, "hold released", q.FullName(), "the undo left hosts alone: on "+model.HostList(released))
}
