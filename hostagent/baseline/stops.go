package baseline

import (
	"context"
	"slices"
	"time"

	"volant/hostagent/undo/system"
)

// maxDependencyDepth bounds the chain of units through which a stop is traced.
const maxDependencyDepth = 8

// Stops tells the services that a user has stopped from those that exited, or that systemd stopped
// because of the undo.
type Stops struct {
	// Since is the time before which a stop does not count.
	Since time.Time
	// Touched reports whether the undo starts, restarts or stops a unit.
	Touched func(name string) bool
	// Read and LastJob are the functions of those names in this package and in package system.
	Read    func(ctx context.Context, names []string) ([]system.ServiceStatus, error)
	LastJob func(ctx context.Context, name string) (verb string, at time.Time)
}

// ByUser reports whether a user has stopped a service, or one that it needs. In doubt it is false.
func (s *Stops) ByUser(ctx context.Context, name string) bool {
	return s.byUser(ctx, name, nil)
}

// byUser takes the services that are known to have stopped with this one.
func (s *Stops) byUser(ctx context.Context, name string, dependents []string) bool {
	if s.Touched(name) || len(dependents) > maxDependencyDepth {
		return false
	}
	verb, at := s.LastJob(ctx, name)
	if verb != "stop" || !at.After(s.Since) {
		return false
	}

	list, err := s.Read(ctx, []string{name})
	v := Find(list, name)
	if err != nil || v.Up() || slices.ContainsFunc(v.Unit.Conflicts, s.Touched) {
		return false
	}

	needed := v.Unit.StopsWith()
	list, err = s.Read(ctx, needed)
	if err != nil || slices.ContainsFunc(v.Unit.Follows, s.Touched) {
		return false
	}
	for _, other := range needed {
		unit := Find(list, other)
		stayedUp := unit.Up() && unit.Unit.Started.Before(at) && !s.Touched(unit.Name)
		if !stayedUp && !slices.Contains(dependents, other) && !s.byUser(ctx, unit.Name, append(dependents, name)) {
			return false
		}
	}
	return true
}

// Finished reports whether a service was a job that has come to its end, and the undo has touched
// no unit that it depends on. A service that listened on a fixed port is not a job.
func (s *Stops) Finished(ctx context.Context, service *Expected) bool {
	if slices.ContainsFunc(service.Ports, func(p system.Port) bool { return !p.Ephemeral }) {
		return false
	}

	list, err := s.Read(ctx, []string{service.Name})
	unit := &Find(list, service.Name).Unit
	related := slices.Concat([]string{service.Name}, unit.Needs, unit.Follows, unit.Conflicts)
	if err != nil || !unit.Finished || slices.ContainsFunc(related, s.Touched) {
		return false
	}
	verb, _ := s.LastJob(ctx, service.Name)
	return verb != "stop"
}
