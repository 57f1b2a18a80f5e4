package store

import "context"

// ClearIndex removes all that is derived from records. The table days is not, and stays.
func (tx *Tx) ClearIndex(ctx context.Context) error {
	if tx.db.pg == nil {
		if err := tx.execute(ctx, "INSERT INTO texts_index (texts_index) VALUES ('delete-all')"); err != nil {
			return err
		}
	}
	for _, table := range []string{
		"findings", "contents", "host_jobs", "job_inventories", "job_tasks", "jobs", "runs", "texts", "set_hosts", "host_sets",
		"host_groups", "inventories", "package_sets", "packages", "hosts",
	} {
		if err := tx.execute(ctx, "DELETE FROM "+table); err != nil {
			return err
		}
	}
	return nil
}
