package history

import (
	"context"
	"database/sql"
	"errors"
	"io/fs"
)

// Reindex makes the index again from the records. done is told how many of them are in it.
// Records that cannot be read are left out, and named in the error.
func (h *History) Reindex(ctx context.Context, done func(n, of int)) error {
	err := h.write(ctx, func(tx *sql.Tx) error {
		if !h.db.Shared() {
			if err := execute(ctx, tx, "INSERT INTO texts_index (texts_index) VALUES ('delete-all')"); err != nil {
				return err
			}
		}
		// The table days has what no record tells, and stays.
		for _, table := range []string{
			"findings", "contents", "host_jobs", "job_inventories", "job_tasks", "jobs", "runs", "texts", "set_hosts", "host_sets", "host_groups", "inventories", "package_sets", "packages", "hosts",
		} {
			if err := execute(ctx, tx, "DELETE FROM "+table); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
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
	return errors.Join(unreadable...)
}
