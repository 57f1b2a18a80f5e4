package undo

import (
	"context"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// keepReplaced leaves the services that the run stopped as they are, if one that it started stays
// and has taken over a port. Otherwise two enabled services would compete for that port.
func (s *services) keepReplaced(ctx context.Context) {
	p := s.plan
	stopped := map[string]bool{}
	for i, it := range p.host.Items {
		if it.Kind == wire.ChangeUnit && !it.New && it.Absent && p.decided.Items[i].Verb == decide.Restore {
			stopped[decide.UnitName(it.Name)] = true
		}
	}
	if len(stopped) == 0 || p.host.Lockout || !s.portTakenOver() {
		return
	}

	for i, it := range p.host.Items {
		isState := it.Kind == wire.ChangeUnit && stopped[decide.UnitName(it.Name)]
		isUnitFile := it.Kind == wire.ChangeFile && stopped[decide.ServiceOf(it.Name)]
		if (isState || isUnitFile) && it.Origin == decide.ThisStore && p.decided.Items[i].Verb == decide.Restore {
			obstruct(p, i, notReversed("a service that the run started stays, and may have taken over the port of this one"))
		}
	}
	p.decide(ctx)
}

// portTakenOver reports whether a new service that stays has a port that was open before the run.
func (s *services) portTakenOver() bool {
	if s.beforeRun == nil {
		return false
	}

	listening, _ := system.AddPorts(slices.Clone(s.list))
	return slices.ContainsFunc(listening, func(v system.ServiceStatus) bool { return s.isNewOnOldPort(&v) && s.stays(&v) })
}

// isNewOnOldPort leaves out the managers of users, since beforeRun never lists them. One of them
// may have the agent's own port.
func (s *services) isNewOnOldPort(v *system.ServiceStatus) bool {
	unrecorded := v.Unmanaged || strings.HasPrefix(v.Name, "user@")
	wasOpen := func(port system.Port) bool { return slices.Contains(s.beforeRun.Ports, port) }
	return !unrecorded && !s.ranBefore(v) && slices.ContainsFunc(v.Ports, wasOpen)
}

// stays reports whether the plan leaves a service running.
func (s *services) stays(v *system.ServiceStatus) bool {
	return v.Up() && !hasAction(s.planned(), v.Name, verbStop, verbRemove)
}
