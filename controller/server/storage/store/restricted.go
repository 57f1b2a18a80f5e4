package store

import "context"

// RestrictedProjects returns the projects that were last seen with access.
func (r Reader) RestrictedProjects(ctx context.Context) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], "SELECT name FROM restricted_projects ORDER BY name")
}

// SetRestrictedProjects replaces what RestrictedProjects returns.
func (tx *Tx) SetRestrictedProjects(ctx context.Context, names []string) error {
	if err := tx.execute(ctx, "DELETE FROM restricted_projects"); err != nil {
		return err
	}
	for _, name := range names {
		if err := tx.execute(ctx, "INSERT INTO restricted_projects (name) VALUES ($1)", name); err != nil {
			return err
		}
	}
	return nil
}
