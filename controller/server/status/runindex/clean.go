package runindex

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
)

// Clean removes records and their rows in the index, according to keep.
func (h *History) Clean(ctx context.Context, keep record.Keep, now time.Time) error {
	keep, err := h.withPlans(ctx, keep, now)
	if err != nil {
		return err
	}
	if err := h.cleanRecords(ctx, keep, now); err != nil {
		return err
	}
	for more := true; more; { // in batches, since other writers wait
		err := h.write(ctx, func(tx *store.Tx) (err error) {
			if more, err = tx.DeleteRunsBefore(ctx, now.Add(-keep.Runs)); more || err != nil {
				return err
			}
			if more, err = tx.DeleteStatusChangesBefore(ctx, now.Add(-min(keep.Runs, keepStatusChanges))); more || err != nil {
				return err
			}
			if more, err = tx.DeleteFindingsBefore(ctx, now.Add(-keep.Results)); more || err != nil {
				return err
			}
			return errors.Join(tx.DeleteOrphanedReversals(ctx), tx.DeleteContentsBefore(ctx, now.Add(-keep.Results)))
		})
		if err != nil {
			return err
		}
	}
	return h.db.Shrink(ctx)
}

// cleanRecords cleans this server's directory and the archive.
func (h *History) cleanRecords(ctx context.Context, keep record.Keep, now time.Time) error {
	if h.archive == nil {
		return h.records.Clean(keep, now)
	}
	if _, down := h.db.Down(); down { // the directory has records that are nowhere else
		return store.ErrUnavailable
	}
	return errors.Join(h.records.Clean(keep, now), h.archive.Clean(ctx, keep, now))
}

// Forget removes the record of a run and what the index has of it.
func (h *History) Forget(ctx context.Context, id string) error {
	if keep, err := h.withPlans(ctx, record.Keep{}, time.Time{}); err != nil {
		return err
	} else if slices.Contains(keep.Needed, id) {
		return ErrPlanNeeded
	}
	unlist := func(tx *store.Tx) error { return tx.DeleteRun(ctx, id) }
	if h.archive != nil {
		defer h.Changes.Add()
		return h.archive.Remove(ctx, id, unlist)
	}
	if record.Going(h.records.Path(id)) {
		return record.ErrRunning
	}
	if err := h.write(ctx, unlist); err != nil { // first, so that a full disk leaves no run without its record
		return err
	}
	if err := h.records.Remove(id); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}
