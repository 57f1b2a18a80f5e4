package server

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// policy returns the teams and grants of the settings, with the projects that noteRestricted has
// remembered.
func (s *Server) policy() model.Policy {
	p := s.Settings.Current().Policy()
	if names := s.restricted.Load(); names != nil {
		p.WereRestricted = *names
	}
	return p
}

// noteRestricted remembers the projects that have the key access. Removing the last of them from
// the settings would otherwise open its runs to every viewer.
func (s *Server) noteRestricted(ctx context.Context) error {
	p := s.policy()
	current := func(earlier []string) []string {
		names := slices.AppendSeq(slices.Clone(earlier), maps.Keys(p.Restricted))
		return slices.Compact(slices.Sorted(slices.Values(model.Without(names, slices.Sorted(slices.Values(p.Open))))))
	}
	names := current(p.WereRestricted)
	s.restricted.Store(&names) // also if the database cannot be reached
	err := s.db.Update(ctx, func(tx *store.Tx) error {
		stored, err := tx.RestrictedProjects(ctx)
		all := current(slices.Concat(stored, names))
		s.restricted.Store(&all)
		if err != nil || slices.Equal(all, stored) {
			return err
		}
		return tx.SetRestrictedProjects(ctx, all)
	})
	if err != nil {
		return fmt.Errorf("noting the projects that have access: %w", err)
	}
	return nil
}
