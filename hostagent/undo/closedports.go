package undo

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/internal/lazyregexp"
	"volant/wire"
)

// containerTool matches the programs that start containers or hold their published ports.
var containerTool = lazyregexp.New(`\b(conmon|containerd|dockerd?|nerdctl|podman|rootlessport)\b`)

// portSurvey relates the ports of a host to its services.
type portSurvey struct {
	*services
	listening []system.ServiceStatus // the services with their ports
	local     []string               // see decide.IsLocal
}

// newPort is a listener that the host did not have before the run.
type newPort struct {
	Listener system.Listener `cbor:"1,keyasint"`
	Clients  []string        `cbor:"2,keyasint,omitempty"` // see wire.UndoPort
	WasLocal bool            `cbor:"3,keyasint,omitempty"` // likewise
}

// covers reports whether some listeners receive everything that l receives.
func covers(listeners []system.Listener, l system.Listener) bool {
	address, _ := netip.ParseAddr(l.Address) // the kernel has reported it
	accepted := !l.Port.UDP && system.Accepts(listeners, netip.AddrPortFrom(address.Unmap(), l.Port.Number))
	return accepted || slices.Contains(listeners, l)
}

// addedListeners returns those of now that are new.
func addedListeners(before *system.Running, now []system.Listener) []system.Listener {
	return slices.DeleteFunc(now, func(l system.Listener) bool {
		mayBeOld := len(before.Listeners) == 0 && slices.Contains(before.Ports, l.Port)
		return mayBeOld || covers(before.Listeners, l)
	})
}

// wasLocal reports whether a listener opens a port to other machines that had only loopback
// addresses. That implies clients, and those that close their connections first leave no trace.
func wasLocal(before []system.Listener, l system.Listener) bool {
	isExternal := func(other system.Listener) bool {
		address, _ := netip.ParseAddr(other.Address) // the kernel has reported it
		return !address.IsLoopback()
	}
	old := slices.DeleteFunc(slices.Clone(before), func(other system.Listener) bool { return other.Port != l.Port })
	return isExternal(l) && len(old) > 0 && !slices.ContainsFunc(old, isExternal)
}

// readNewPorts returns the new ports of the host's services. A preview gets only those that
// the undo may close.
func readNewPorts(t *transaction) (ports []newPort) {
	s := t.services
	if t.req.Lockout || s.beforeRun == nil || len(t.Actions) == 0 {
		return nil
	}
	survey := portSurvey{services: s, local: localNames()}
	survey.listening, _ = system.AddPorts(slices.Clone(s.list))
	before := survey.withoutNewPackages()
	now, _ := system.ReadListeners()
	added := addedListeners(before, now)
	if len(added) == 0 {
		return nil
	}

	clients := system.ReadClients(added, func(server netip.AddrPort, client netip.Addr) bool {
		return !decide.IsLocal(client.String(), survey.local) && !system.Accepts(before.Listeners, server)
	})
	for _, l := range added {
		used := clients[l][:min(len(clients[l]), wire.MaxUndoAddresses)]
		mayBeRandom := l.Port.Ephemeral && len(used) == 0
		owners := ownersOfPort(survey.listening, l.Port)
		if t.opt.Check || mayBeRandom {
			owners = slices.DeleteFunc(owners, func(v *system.ServiceStatus) bool { return !mayClose(t, v, l.Port, mayBeRandom) })
		}
		switch {
		case len(owners) == 0:
		case isAccessService(owners[0].Name): // the controller itself is a client
			ports = append(ports, newPort{Listener: l})
		default:
			ports = append(ports, newPort{l, used, wasLocal(before.Listeners, l)})
		}
	}
	return ports
}

// withoutNewPackages returns the ports from before the run. The services of its first package may
// have been listening already when those were noted.
func (s portSurvey) withoutNewPackages() *system.Running {
	var added []uint16
	for i := range s.listening {
		if v := &s.listening[i]; s.plan.addsService(decide.UnitName(v.Name)) {
			added = append(added, s.addedPorts(v)...)
		}
	}

	isAdded := func(p system.Port) bool { return slices.Contains(added, p.Number) }
	return &system.Running{
		Ports:     slices.DeleteFunc(slices.Clone(s.beforeRun.Ports), isAdded),
		Listeners: slices.DeleteFunc(slices.Clone(s.beforeRun.Listeners), func(l system.Listener) bool { return isAdded(l.Port) }),
	}
}

// ownersOfPort returns the services and socket units that have a port. One that a container engine
// holds may belong to any service that runs containers.
func ownersOfPort(listening []system.ServiceStatus, port system.Port) (owners []*system.ServiceStatus) {
	published := slices.ContainsFunc(listening, func(v system.ServiceStatus) bool {
		return slices.Contains(v.Ports, port) && containerTool.MatchString(v.Name)
	})
	for i := range listening {
		v := &listening[i]
		ofSocket := strings.Contains(v.Unit.Listen, fmt.Sprintf(":%d (", port.Number))
		ofContainer := published && containerTool.MatchString(v.Unit.Settings)
		if slices.Contains(v.Ports, port) || ofSocket || ofContainer {
			owners = append(owners, v)
		}
	}
	return owners
}

// mayClose reports whether the undo stops, restarts or reloads the owner of a new port. Settings
// need not name a port to open it, but one that may be random changes with every restart.
func mayClose(t *transaction, v *system.ServiceStatus, port system.Port, mayBeRandom bool) bool {
	if t.does(v.Name, verbStop, verbRemove) {
		return true
	}
	if !t.does(v.Name, verbRestart, verbReload) {
		return false
	}
	return !mayBeRandom || slices.ContainsFunc(t.services.restoredSettings(v), func(item int) bool {
		_, now := t.services.versions(item)
		return namesPort(decide.Words(now), port)
	})
}

// closedPorts returns wire.UndoReply.Ports. Those with clients come first.
func closedPorts(t *transaction) (closed []wire.UndoPort) {
	ports := slices.Clone(t.NewPorts)
	if t.opt.Check {
		ports = readNewPorts(t)
	} else if len(ports) > 0 {
		now, known := system.ReadListeners()
		ports = slices.DeleteFunc(ports, func(p newPort) bool { return !known || covers(now, p.Listener) })
	}

	slices.SortStableFunc(ports, func(a, b newPort) int { return cmp.Compare(len(b.Clients), len(a.Clients)) })
	for _, p := range ports[:min(len(ports), wire.MaxUndoPorts)] {
		closed = append(closed, wire.UndoPort{Address: p.Listener.String(), Clients: p.Clients, WasLocal: p.WasLocal})
	}
	return closed
}

// addedPorts returns the ports of a service that the host did not have before the run.
func (s portSurvey) addedPorts(v *system.ServiceStatus) (numbers []uint16) {
	for _, port := range v.Ports {
		ofNewPackage := s.plan.addsService(decide.UnitName(v.Name)) && !s.servedByAnother(v, port)
		if ofNewPackage || !slices.Contains(s.beforeRun.Ports, port) {
			numbers = append(numbers, port.Number)
		}
	}
	return numbers
}

// servedByAnother reports whether another service had a port before the run. Those of the run's
// first package may have started before its first change was recorded.
func (s *services) servedByAnother(v *system.ServiceStatus, port system.Port) bool {
	before := s.beforeRun
	return before != nil && slices.Contains(before.Ports, port) && !slices.ContainsFunc(before.Services, v.Is)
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
