package undo

import (
	"context"
	"slices"

	"volant/controller/change"
	"volant/wire"
)

// maxClients bounds the clients of a port in a result.
const maxClients = 10

// noteAddresses asks several hosts for their addresses, so that the first batch can tell the hosts
// of later ones from other clients. A run that only changed files is not worth the connections.
func (u *undoing) noteAddresses(ctx context.Context, names []string) {
	mayOpenPort := func(s change.Step) bool {
		return slices.ContainsFunc(s.Changes, func(c wire.Change) bool { return c.Kind != wire.ChangeFile })
	}
	mayListen := func(name string) bool { return slices.ContainsFunc(u.plan.hosts[name].steps, mayOpenPort) }
	if len(names) < 2 || !slices.ContainsFunc(names, mayListen) {
		return
	}

	opt := *u.opt
	opt.Request.Check = true
	u.visit(ctx, &opt, [][]string{names}, func(context.Context, *hostUndo) error { return nil })
}

func (u *hostUndo) addAddresses(addresses []string) {
	for _, address := range addresses {
		u.addresses.Store(address, true)
	}
}

// addPorts adds the closed ports of a store, without the clients that are undone too.
func (u *hostUndo) addPorts(ports []wire.UndoPort) {
	for _, port := range ports {
		others := slices.DeleteFunc(port.Clients, func(client string) bool {
			_, isUndone := u.addresses.Load(client)
			return isUndone
		})
		port.Clients = others[:min(len(others), maxClients)]
		known := slices.ContainsFunc(u.ports, func(p wire.UndoPort) bool { return p.Address == port.Address })
		if !known && len(u.ports) < wire.MaxUndoPorts {
			u.ports = append(u.ports, port)
		}
	}
}
