package runindex

import (
	"context"
	"errors"
	"io/fs"

	"volant/controller/server/storage/store"
)

// Reindex rebuilds the index from the records. done is called with the number indexed. Unreadable records are
// left out, and named in the error.
func (h *History) Reindex(ctx context.Context, done func(n, of int)) error {
	if err := h.write(ctx, func(tx *store.Tx) error { return tx.ClearIndex(ctx) }); err != nil {
		return err
	}
	list := h.Stale
	if h.archive != nil {
		list = h.archive.IDs
	}
	ids, err := list(ctx)
	if err != nil {
		return err
	}
	done(0, len(ids))
	var unreadable []error
	for i, id := range ids {
		if err := h.Add(ctx, id); errors.Is(err, ErrRecord) {
			unreadable = append(unreadable, err)
		} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if h.archive != nil {
			if err := h.archive.Close(); err != nil { // no copy is read twice
				return err
			}
		}
		done(i+1, len(ids))
	}

	restored, err := h.db.LatestRestore(ctx)
	if err == nil && !restored.IsZero() { // no record has it
		err = h.write(ctx, func(tx *store.Tx) error { return MarkRestored(ctx, tx, restored) })
	}
	return errors.Join(append(unreadable, err)...)
}
