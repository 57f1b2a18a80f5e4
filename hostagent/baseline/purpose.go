package baseline

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"volant/hostagent/undo/system"
)

// matches reports whether one of some names or patterns is that of a service.
func matches(patterns []string, u *system.ServiceStatus) bool {
	for _, name := range append([]string{u.Name}, u.Aliases...) {
		name = strings.TrimSuffix(name, system.ProcessSuffix)
		for _, pattern := range patterns {
			for _, form := range []string{name, shownName(name), system.UnitFileName(name)} {
				if ok, _ := path.Match(pattern, form); ok || pattern == form { // a name may have backslashes
					return true
				}
			}
		}
	}
	return false
}

// mayBeDown reports whether a service with a problem was not meant to keep running.
func (c *comparison) mayBeDown(ctx context.Context, e *Expected) bool {
	if e.Unmanaged { // nothing relates a daemon to the init script that stops it
		return matches(c.opt.Stopped, &e.ServiceStatus) || slices.ContainsFunc(c.opt.Stopped, system.IsScript) || c.replaced(e.Ports)
	}

	u := Find(c.current, e.Name)
	before := c.before.find(&e.ServiceStatus)
	worked := before != nil && !before.wasBroken()
	switch u.Condition {
	case system.ServiceAbsent: // it was removed or masked
		return true
	case system.ServiceFailed: // many programs exit with an error when they are stopped
		verb, _ := c.lastJob(ctx, u.Name)
		startedAgain := worked && verb == "start"
		return !startedAgain && c.stoppedOnPurpose(u, 0)
	case system.ServiceStopped:
	default:
		return false
	}

	if c.stoppedOnPurpose(u, 0) || c.replaced(e.Ports) || u.Unit.Background {
		return true
	}
	if !worked { // it counts if it was meant to be a daemon, and has exited by itself
		verb, _ := c.lastJob(ctx, u.Name)
		return c.booted || !u.Unit.Wanted || verb != "start"
	}
	if c.booted && !u.Unit.Started.After(c.since) { // programs start static units when they need them
		return before.State == done || u.Unit.Static
	}
	return before.State == done || (!u.Unit.Wanted && c.finished(ctx, e))
}

// stoppedOnPurpose reports whether the change meant to stop a unit, or one that it stops with.
func (c *comparison) stoppedOnPurpose(u *system.ServiceStatus, depth int) bool {
	if u.Up() || depth > maxDependencyDepth {
		return false
	}
	if matches(c.opt.Stopped, u) {
		return true
	}

	if before := c.before.find(u); before != nil {
		disabled := before.Wanted && !u.Unit.Wanted
		// The init script of a removed package stays, and systemd makes a unit of it.
		removed := u.Condition == system.ServiceAbsent || (u.Unit.Generated && !before.Generated)
		if disabled || removed {
			return true
		}
	}

	displaces := func(name string) bool { return Find(c.all, name).Up() }
	takesAlong := func(name string) bool { return c.stoppedOnPurpose(Find(c.all, name), depth+1) }
	return slices.ContainsFunc(u.Unit.Conflicts, displaces) || slices.ContainsFunc(u.Unit.StopsWith(), takesAlong)
}

// replaced reports whether a unit has taken over one of some ports since the snapshot.
func (c *comparison) replaced(ports []system.Port) bool {
	return slices.ContainsFunc(slices.Concat(c.current, c.all), func(other system.ServiceStatus) bool {
		var had []system.Port
		if before := c.before.find(&other); before != nil {
			had = before.ports()
		}
		return !other.Unmanaged && slices.ContainsFunc(other.Ports, func(p system.Port) bool {
			return slices.Contains(ports, p) && !slices.Contains(had, p)
		})
	})
}

// awaitsSuccessor reports whether a service that has just started may still take over the ports of
// one that is stopped.
func (c *comparison) awaitsSuccessor(u *system.ServiceStatus, before *service) bool {
	listened := before != nil && len(before.ports()) > 0
	return listened && c.opt.Watch && !u.Unit.Started.After(c.since) && time.Since(c.lastStart) < Stable
}

// lacksBackend reports whether a service that ran is down on purpose or ignored, so that a site
// which passed its requests to it is expected to fail.
func (c *comparison) lacksBackend() bool {
	return slices.ContainsFunc(c.before.Services, func(s service) bool {
		u := Find(c.all, s.Name)
		ran := (s.State == running || s.State == unmanaged) && !system.IsTrigger(s.Name)
		idle := mayIdle(u) && !matches(c.opt.Stopped, u)
		return ran && !u.Up() && !Find(c.current, s.Name).Up() && !idle && !c.replaced(s.ports())
	})
}
