package undo

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// portSurvey finds the changes whose reversal would leave configuration that leads to a closed
// port. The service with that configuration keeps running, so the check would not notice.
type portSurvey struct {
	*services
	listening []system.ServiceStatus // the services with their ports
	open      []system.Port
	local     []string // see decide.PortUses
}

// keepConnections keeps the settings whose earlier backend is gone, and the backends that have
// come into use since the run.
func (s *services) keepConnections(ctx context.Context) {
	if s.plan.host.Lockout || s.beforeRun == nil || len(s.list) == 0 { // each rule is about a service
		return
	}

	survey := portSurvey{services: s, local: localNames()}
	survey.listening, survey.open = system.AddPorts(slices.Clone(s.list))
	survey.keepForLostBackends(ctx)
	survey.keepForNewClients(ctx)
	survey.keepUsedAddresses(ctx)
}

// localNames returns the name and the addresses of this host, as far as they can be read.
func localNames() (names []string) {
	if name, err := os.Hostname(); err == nil {
		names = append(names, name)
	}
	addresses, _ := net.InterfaceAddrs()
	for _, address := range addresses {
		if network, ok := address.(*net.IPNet); ok {
			names = append(names, network.IP.String())
		}
	}
	return names
}

// versions returns the content to which an item led before the run, and that to which it leads now.
func (s *services) versions(item int) (old, now []byte) {
	p := s.plan
	name := p.host.Items[item].Name
	chain := p.sim.chains[subject{wire.ChangeFile, name}]
	old, _ = p.oldContent(chain)
	if len(chain) > 0 && chain[0].oldTarget() != "" {
		old = readTarget(chain[0].oldTarget())
	}
	return old, readTarget(name)
}

// restoredConfiguration returns this store's settings whose content the plan changes.
func (s portSurvey) restoredConfiguration() (items []int) {
	p := s.plan
	for i, it := range p.host.Items {
		restored := it.Kind == wire.ChangeFile && it.Origin == decide.ThisStore && p.decided.Items[i].Verb == decide.Restore
		if !restored || it.Dir || !decide.IsConfig(it.Name) || resource.DecidesAccess(it.Kind, it.Name) {
			continue
		}
		if rewrites(p.sim.chains[subject{it.Kind, it.Name}]) && len(items) < maxMentionBytes/minMentionCost {
			items = append(items, i)
		}
	}
	return items
}

// nameOfPort names a port that is in an item's content, unless that content must not be shown.
func (s portSurvey) nameOfPort(item int, number uint16) string {
	if s.plan.sim.hidesDiff(&entry{Kind: wire.ChangeFile, Name: s.plan.host.Items[item].Name}) {
		return "a port"
	}
	return fmt.Sprint("port ", number)
}

// keepForLostBackends keeps the files whose old content leads to a port that was open before the
// run, is closed now, and that the undo does not open.
func (s portSurvey) keepForLostBackends(ctx context.Context) {
	var closed []uint16
	for _, port := range s.beforeRun.Ports {
		if !port.UDP && !slices.Contains(s.open, port) {
			closed = append(closed, port.Number)
		}
	}
	if len(closed) == 0 {
		return
	}

	actions, _ := s.actions(ctx)
	if s.mayReopen(actions) {
		return
	}

	revised := false
	for _, i := range s.restoredConfiguration() {
		old, now := s.versions(i)
		if port := s.lostBackend(ctx, s.plan.host.Items[i].Name, old, now, closed); port != 0 {
			const format = "its old content leads to %s, on which nothing listens any more; start what listened there, and undo again"
			obstruct(s.plan, i, conflict(fmt.Sprintf(format, s.nameOfPort(i, port))))
			revised = true
		}
	}
	if revised {
		s.plan.decide(ctx)
	}
}

// mayReopen reports whether the undo starts a service that is down, or gives its old files to one
// that has moved to another port. Nothing records which service had a port before the run.
func (s portSurvey) mayReopen(actions []serviceAction) bool {
	return slices.ContainsFunc(s.listening, func(v system.ServiceStatus) bool {
		addedByRun := func(port system.Port) bool {
			return !port.UDP && !slices.Contains(s.beforeRun.Ports, port) && !namesPort(s.newerWords(&v), port)
		}
		loads := hasAction(actions, v.Name, verbStart, verbRestart, verbReload)
		return loads && (!v.Up() || slices.ContainsFunc(v.Ports, addedByRun))
	})
}

// lostBackend returns a closed port that only the old content of a file uses, or 0. There has to be
// evidence that the port was not that of the file's own service.
func (s portSurvey) lostBackend(ctx context.Context, file string, old, now []byte, closed []uint16) uint16 {
	present := decide.PortUses(now, s.local)
	for _, use := range decide.PortUses(old, s.local) {
		samePort := func(other decide.PortUse) bool { return other.Number == use.Number }
		if !slices.Contains(closed, use.Number) || slices.ContainsFunc(present, samePort) {
			continue
		}

		wasBackend := func(v system.ServiceStatus) bool {
			down := !v.Up() && !v.Temporary && !v.OnDemand && s.ranBefore(&v)
			return down && !s.inputsOf(&v).Has(file) && (use.Addressed || s.hasPort(ctx, &v, use.Number))
		}
		leadsToOther := func(other decide.PortUse) bool {
			return use.Addressed && other.Option == use.Option && s.belongsToOther(other.Number, file)
		}
		if slices.ContainsFunc(s.listening, wasBackend) || slices.ContainsFunc(present, leadsToOther) {
			return use.Number
		}
	}
	return 0
}

// hasPort reports whether the unit or the configuration of a service has a port.
func (s portSurvey) hasPort(ctx context.Context, v *system.ServiceStatus, number uint16) bool {
	if decide.MayListenOn([]byte(v.Unit.Settings), number) {
		return true
	}
	found := usage.Services(ctx, nil, []string{v.Name}, nil)
	return slices.ContainsFunc(found, func(service *usage.Service) bool {
		return slices.ContainsFunc(service.SortedPaths(), func(file string) bool {
			return decide.IsConfig(file) && decide.MayListenOn(readStart(file), number)
		})
	})
}

// belongsToOther reports whether a service that does not read a file listens on a port.
func (s portSurvey) belongsToOther(number uint16, file string) bool {
	return slices.ContainsFunc(s.listening, func(v system.ServiceStatus) bool {
		hasPort := slices.ContainsFunc(v.Ports, func(port system.Port) bool { return port.Number == number })
		return hasPort && !v.Unmanaged && !s.reads(&v, file)
	})
}
