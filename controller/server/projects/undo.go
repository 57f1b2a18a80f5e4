package projects

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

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

// FilesDigest identifies the content of some files and directories of a project, by their names
// in a run's record. If one belongs to an installed role or collection, the requirements count too.
// Every server computes the same digest for a commit.
func (m *Manager) FilesDigest(p *Project, names []string) (string, error) {
	s, sum := m.state(p.Name), sha256.New()
	w, installed := &walk{root: p.Path, visited: map[[2]uint64]bool{}}, false
	versions := m.Branches(p) + m.Lock(p)
	err := s.user.Do(func() error {
		visit := func(name string) error {
			if filepath.IsAbs(name) || !filepath.IsLocal(filepath.Join(p.Directory, name)) {
				return nil
			}
			return w.visit(filepath.Clean(name))
		}
		for _, name := range names {
			before := len(w.entries)
			if err := visit(name); err != nil {
				return err
			}
			installed = installed || len(w.entries) == before && (strings.HasPrefix(name, "roles/") || strings.HasPrefix(name, "ansible_collections/"))
		}
		if installed {
			sum.Write([]byte(versions))
			for _, name := range slices.Sorted(slices.Values(p.requirements)) {
				if err := visit(name); err != nil {
					return err
				}
			}
		}
		for _, e := range w.entries {
			if e.mode.IsRegular() {
				_, _ = fmt.Fprintf(sum, "%q %x\n", e.path, digestFile(filepath.Join(w.root, e.path), e.size)) // a hash never fails
			}
		}
		return nil
	})
	return hex.EncodeToString(sum.Sum(nil)), err
}
