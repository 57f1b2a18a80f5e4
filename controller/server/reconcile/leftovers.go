package reconcile

import (
	"context"
	"slices"
	"strings"
	"time"

	"volant/controller/server/revision"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
)

// A rollback removes nothing that the released revision does not manage, and no run or check of
// that revision sees such leftovers. A later release may not manage them either, so they count
// until a user acknowledges their finding, their own revision is released, or a later run replaces
// the file.

// keepUnusedLeftovers is how long leftovers are stored that do not count. Their host may return.
const keepUnusedLeftovers = 90 * 24 * time.Hour

// readLeftovers sets evidence.leftovers. It deletes those that a user has acknowledged, because
// acknowledgments expire.
func (e *evidence) readLeftovers(ctx context.Context, db *store.DB, h *runindex.History, now time.Time) error {
	isRejected := func(r *revision.Revision) bool { return r.Status == revision.Rejected }
	if !slices.ContainsFunc(e.history.Revisions, isRejected) {
		return nil
	}
	stored, err := db.Leftovers(ctx, e.project, e.job.Name)
	if len(stored) == 0 {
		e.memory.rewrites = nil
		return err
	}

	type hostCause struct{ host, text string }
	acknowledged := map[hostCause]bool{}
	marks, err := runindex.Acknowledgments(ctx, db.Reader, e.project+"/"+e.job.Name, now)
	if err != nil {
		return err
	}
	for _, m := range marks {
		for _, host := range m.Key.Hosts {
			acknowledged[hostCause{host, m.Key.Task}] = true
		}
	}

	var ended []store.Leftovers
	e.leftovers = map[string]runindex.Cause{}
	rewritten := map[int64]map[string][]string{} // by rollback
	for _, l := range stored {
		counts := e.countsLeftovers(l)
		if counts && rewritten[l.Request] == nil {
			if rewritten[l.Request], err = e.rewrittenFiles(ctx, db, h, l.Request); err != nil {
				return err
			}
		}
		l.Names = withoutNames(l.Names, rewritten[l.Request][l.Host])

		switch cause := runindex.LeftoversCause(l); {
		case acknowledged[hostCause{l.Host, cause.Text}]:
			ended = append(ended, l)
		case counts && l.Names != "":
			e.leftovers[l.Host] = cause
		case now.Sub(l.At) > keepUnusedLeftovers:
			ended = append(ended, l)
		}
	}
	if len(ended) == 0 {
		return nil
	}
	return db.Update(ctx, func(tx *store.Tx) error { return tx.DeleteLeftovers(ctx, e.project, e.job.Name, ended) })
}

// countsLeftovers reports whether their machine is present, and one of their revisions rejected.
func (e *evidence) countsLeftovers(l store.Leftovers) bool {
	if r, isPresent := e.results[l.Host]; !isPresent || r.Rebuilt.After(l.At) {
		return false
	}
	return slices.ContainsFunc(strings.Fields(l.Revisions), func(id string) bool {
		r := e.history.ByID(id)
		return r != nil && r.Status == revision.Rejected
	})
}
