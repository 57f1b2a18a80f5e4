package store

import "context"

// indexTables are derived from the records. The table days is not.
var indexTables = []string{
	"findings", "contents", "host_jobs", "job_inventories", "job_tasks", "jobs", "runs", "texts", "set_hosts", "host_sets",
	"host_groups", "inventories", "package_sets", "packages", "hosts", "host_owners", "inventory_owners", "status_changes", "reversals",
	"run_inputs", "input_sets", "host_updates", "package_updates", "job_resources",
}

// ClearIndex removes all that is derived from records.
func (tx *Tx) ClearIndex(ctx context.Context) error {
	if tx.db.pg == nil {
		if err := tx.execute(ctx, "INSERT INTO texts_index (texts_index) VALUES ('delete-all')"); err != nil {
			return err
		}
	}
	for _, table := range indexTables {
		if err := tx.execute(ctx, "DELETE FROM "+table); err != nil {
			return err
		}
	}
	return nil
}
