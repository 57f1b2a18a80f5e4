package undo

import (
	"context"
	"slices"

	"volant/wire"
)

// checkPackageFiles returns a conflict if a file that came with the packages of a step has been
// edited since, because purging them would delete it.
func (u *undoer) checkPackageFiles(ctx context.Context, s *step) error {
	if s.edited != nil {
		return *s.edited
	}
	s.edited = new(error)
	for _, e := range s.entries {
		if !e.Packaged || e.Kind != wire.ChangeFile || e.Unknown || e.Before.Exists() || !isRegular(e.After) {
			continue
		}
		if now, err := u.current(ctx, e); err == nil && now.Exists() && !now.Equal(e.After) {
			*s.edited = conflict("purging could delete " + e.Name + ", which changed after the task")
			break
		}
	}
	return *s.edited
}

// purged reports whether what was observed while packages changed is as it was before. A preview
// assumes that purging all of them removes their files.
func (u *undoer) purged(ctx context.Context, e *entry) bool {
	if e.Unknown {
		return false
	}
	if u.opt.Check && e.Kind == wire.ChangeFile && !e.Before.Exists() && !slices.ContainsFunc(e.step.entries, func(p *entry) bool {
		return p.Kind == wire.ChangePackage && u.preview.states[p.subject()] != p
	}) {
		u.preview.restored(e, e.After)
		return true
	}
	now, err := u.current(ctx, e)
	return err == nil && now.Equal(e.Before)
}
