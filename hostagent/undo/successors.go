package undo

import (
	"context"
	"slices"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// keepSuccessors keeps the services that the run added if one that it took away cannot come back.
// A successor need not share a port or a name with that one, so all of them stay.
func keepSuccessors(ctx context.Context, s *services) {
	lost := slices.DeleteFunc(lostServices(s), isFirewall) // see keepFirewalls
	if len(lost) == 0 {
		return
	}
	successors := slices.DeleteFunc(endingServices(s), func(v system.ServiceStatus) bool {
		return isFirewall(v.Name) || (s.plan.host.Lockout && !isHarmlessServer(ctx, v))
	})
	if len(successors) == 0 {
		return
	}

	reason := "a new service may have replaced " + nameInReason(s.plan, lost[0]) + ", which cannot be started again"
	for _, v := range successors {
		keepService(s.plan, &v, reason)
	}
	leaveStopped(s.plan, lost)
	s.plan.decide(ctx)
}

// isHarmlessServer reports whether a service has TCP clients and is unlikely to cause a lockout.
func isHarmlessServer(ctx context.Context, v system.ServiceStatus) bool {
	listening, _ := system.AddPorts([]system.ServiceStatus{v})
	servesTCP := slices.ContainsFunc(listening[0].Ports, func(port system.Port) bool { return !port.UDP })
	return servesTCP && !isAccessService(v.Name) && !flushesRules(system.UnitText(ctx, v.Name))
}

// lostServices returns the services that the run stopped or removed, and whose unit or program is
// gone.
func lostServices(s *services) (names []string) {
	p := s.plan
	removesPackages := slices.ContainsFunc(p.host.Items, isRemovedPackage)
	for i := range s.list {
		v := &s.list[i]
		if v.Up() || v.Temporary || !serves(v) || system.OfUser(v.Name) || !s.ranBefore(v) {
			continue
		}

		first := s.firstEntry(v)
		endedByRun := removesPackages || (first != nil && first.stopsService())
		if endedByRun && cannotStart(p, definitionOf(p, v.Name)) {
			names = append(names, v.Name)
		}
	}
	return names
}

// endingServices returns the running services and sockets that the plan stops or removes.
func endingServices(s *services) (list []system.ServiceStatus) {
	planned := s.planned()
	for _, v := range s.list {
		if v.Up() && serves(&v) && hasAction(planned, v.Name, verbStop, verbRemove) {
			list = append(list, v)
		}
	}
	return list
}

// serves reports whether a unit is a service or a socket, rather than a timer or a path unit.
func serves(v *system.ServiceStatus) bool { return !system.IsTrigger(v.Name) || isSocket(v) }

// nameInReason returns the name of a service, unless a task with no_log changed it.
func nameInReason(p *plan, service string) string {
	if p.sim.private(&entry{Kind: wire.ChangeUnit, Name: service}) {
		return "a service of a task with no_log"
	}
	return service
}

// keepService leaves a service as the run left it: its state, its packages and the files that it
// uses. A lockout revert still restores the files that decide access.
func keepService(p *plan, v *system.ServiceStatus, reason string) {
	name := decide.UnitName(v.Name)
	described := &decide.Service{Name: name}
	if i := slices.IndexFunc(p.services(), func(s *usage.Service) bool { return s.Name == name }); i >= 0 {
		described = &p.services()[i].Service
	}
	// The unit and its program may be in different packages.
	commands := decide.Words([]byte(v.Unit.Settings))
	runsService := func(file string) bool { return decide.ServiceOf(file) == name || slices.Contains(commands, file) }

	obstacle := &decide.Action{Status: wire.UndoNotReversed, Reason: reason}
	for it := range p.undecided(wire.ChangeUnit) {
		if decide.UnitName(it.Name) == name {
			it.Obstacle = obstacle
		}
	}
	for it := range p.undecided(wire.ChangePackage) {
		if slices.ContainsFunc(it.Files, runsService) {
			it.Obstacle = obstacle
		}
	}
	for it := range p.undecided(wire.ChangeFile) {
		if described.Uses(it.Name) || runsService(it.Name) {
			it.Obstacle = obstacle
		}
	}
}

// leaveStopped keeps lost services stopped and disabled. That is no failure, since their successors
// stay.
func leaveStopped(p *plan, lost []string) {
	isLost := func(name string) bool {
		return slices.ContainsFunc(lost, func(service string) bool { return decide.UnitName(service) == name })
	}
	for i, it := range p.host.Items {
		isState := it.Kind == wire.ChangeUnit && isLost(decide.UnitName(it.Name))
		isUnitFile := it.Kind == wire.ChangeFile && isLost(decide.ServiceOf(it.Name)) && it.Obstacle == nil
		if (isState || isUnitFile) && it.Origin == decide.ThisStore && !it.Done {
			obstruct(p, i, notReversed("the unit or program of the service is gone"))
		}
	}
}

// lostBothServices reports whether a service that the run stopped has failed to start, while the
// undo has stopped a new one that worked in its place.
func (j *journal) lostBothServices() bool {
	failedToReturn := func(f baseline.Failure) bool {
		return !isAccessService(f.Name) && slices.Contains(j.Actions, serviceAction{Name: f.Name, Verb: verbStart})
	}
	stoppedByUndo := func(s baseline.Expected) bool {
		mayReplace := s.Worked && !isAccessService(s.Name) && serves(&s.ServiceStatus)
		return mayReplace && hasAction(j.Actions, s.Name, verbStop, verbRemove)
	}
	return slices.ContainsFunc(j.Failures, failedToReturn) && slices.ContainsFunc(j.Expected, stoppedByUndo)
}
