package undo

import (
	"cmp"
	"net/netip"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// newPort is a listener that other machines can reach only since the run.
type newPort struct {
	Listener system.Listener `cbor:"1,keyasint"`
	Clients  []string        `cbor:"2,keyasint,omitempty"` // see wire.UndoPort
}

// covers reports whether some listeners receive everything that l receives.
func covers(listeners []system.Listener, l system.Listener) bool {
	address, _ := netip.ParseAddr(l.Address) // the kernel has reported it
	accepted := !l.Port.UDP && system.Accepts(listeners, netip.AddrPortFrom(address.Unmap(), l.Port.Number))
	return accepted || slices.Contains(listeners, l)
}

// addedListeners returns those of now that are new and not on a loopback address.
func addedListeners(before *system.Running, now []system.Listener) []system.Listener {
	return slices.DeleteFunc(now, func(l system.Listener) bool {
		address, _ := netip.ParseAddr(l.Address) // the kernel has reported it
		mayBeOld := len(before.Listeners) == 0 && slices.Contains(before.Ports, l.Port)
		return address.IsLoopback() || mayBeOld || covers(before.Listeners, l)
	})
}

// readNewPorts returns the new ports of the host's services. A preview gets only those that
// it expects to close.
func readNewPorts(t *transaction) (ports []newPort) {
	s := t.services
	if t.req.Lockout || s.beforeRun == nil || len(t.Actions) == 0 {
		return nil
	}
	now, _ := system.ReadListeners()
	added := addedListeners(s.beforeRun, now)
	if len(added) == 0 {
		return nil
	}

	local := localNames()
	clients := system.ReadClients(added, func(server netip.AddrPort, client netip.Addr) bool {
		return !decide.IsLocal(client.String(), local) && !system.Accepts(s.beforeRun.Listeners, server)
	})
	listening, _ := system.AddPorts(slices.Clone(s.list))
	for _, l := range added {
		owner := slices.IndexFunc(listening, func(v system.ServiceStatus) bool {
			return slices.Contains(v.Ports, l.Port) && (!t.opt.Check || wouldClose(t, &v, l))
		})
		switch {
		case owner < 0, l.Port.Ephemeral && len(clients[l]) == 0:
		case isAccessService(listening[owner].Name): // the controller itself is a client
			ports = append(ports, newPort{Listener: l})
		default:
			ports = append(ports, newPort{l, clients[l][:min(len(clients[l]), wire.MaxUndoAddresses)]})
		}
	}
	return ports
}

// wouldClose reports whether the undo stops a service, or has it load settings without a listener.
func wouldClose(t *transaction, v *system.ServiceStatus, l system.Listener) bool {
	s := t.services
	opens := func(item int) bool {
		old, now := s.versions(item)
		if slices.Contains(s.beforeRun.Ports, l.Port) {
			return decide.ChangesListening(old, now, []string{l.Address})
		}
		return namesPort(decide.Words(now), l.Port) && !namesPort(decide.Words(old), l.Port)
	}
	loads := t.does(v.Name, verbRestart, verbReload)
	return t.does(v.Name, verbStop, verbRemove) || (loads && slices.ContainsFunc(s.restoredSettings(v), opens))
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
		closed = append(closed, wire.UndoPort{Address: p.Listener.String(), Clients: p.Clients})
	}
	return closed
}
