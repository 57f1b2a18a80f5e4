package undo

import (
	"path"
	"slices"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// judgeService returns nil if a service is to be started or stopped. Services are stopped in their
// turn and started last, so one that the run stopped and started again reads its restored files.
func (u *undoer) judgeService(e *entry, now resource.State) error {
	earlier := u.earlier(e)
	switch {
	case now.Equal(e.Before):
		return errUnchanged
	case system.Runs(e.Before) && (!system.Runs(earlier[len(earlier)-1]) || system.Missing(now) && u.installedByRun(e)):
		return errUnchanged
	case !e.settled:
		return errUnknown
	}
	return nil
}

// installedByRun reports whether the run created a unit file, link or script of a service before e.
func (u *undoer) installedByRun(e *entry) bool {
	name := path.Base(e.Name)
	for _, s := range u.h.steps {
		if s.time <= e.step.time && slices.ContainsFunc(s.entries, func(f *entry) bool {
			return f.Kind == wire.ChangeFile && !f.Before.Exists() && strings.TrimSuffix(path.Base(f.Name), ".service") == name &&
				(strings.Contains(f.Name, "/systemd/") || strings.Contains(f.Name, "/init.d/"))
		}) {
			return true
		}
	}
	return false
}
