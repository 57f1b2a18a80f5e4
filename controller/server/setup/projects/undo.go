package projects

import (
	"context"
	"path/filepath"

	"filippo.io/age"

	"volant/controller/server/model"
)

// UndoIdentity returns the age identity for the undo data of a project's runs.
func (s *services) UndoIdentity(project string) (string, error) {
	return s.secrets.UndoIdentity(project)
}

// PlanIdentity returns the age identity for the private diffs in a project's plans.
func (s *services) PlanIdentity(project string) (*age.X25519Identity, error) {
	return s.secrets.PlanIdentity(project)
}

// Restore checks out an earlier commit again, so that At finds it. The commit must be an ancestor
// of the current one, since a stored request alone must not select the code that runs.
func (m *Manager) Restore(ctx context.Context, current *Project, commit string) error {
	s := m.state(current.Name)
	if !commitForm.MatchString(commit) || s.user.Exists(filepath.Join(s.directory(), commit)) {
		return nil
	}
	ctx, cancel := s.whileCurrent(ctx)
	defer cancel()
	if _, err := s.git(ctx, "-C", mirror, "merge-base", "--is-ancestor", commit, current.Commit); err != nil {
		return model.Errorf("The run's commit %.12s is not in the history of the project, and this server has no checkout of it.", commit)
	}
	if _, err := s.checkoutInto(ctx, s.directory(), commit); err != nil {
		return model.Errorf("The run's commit %.12s cannot be checked out: %s.", commit, printable(err.Error()))
	}
	return nil
}
