package undo

import (
	"context"
	"net/netip"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/internal/lazyregexp"
	"volant/wire"
)

// Split says that other hosts keep the run that this one reverts, and what access depends on.
type Split struct {
	LoginInputs []string `cbor:"1,keyasint,omitempty"`
	SSHPort     int      `cbor:"2,keyasint,omitempty"`
}

const neededByOtherHosts = "other hosts keep the run, and may depend on its service's new address, port or password"

// plainServer matches the services that root may start, but that leave the network as it is.
var plainServer = lazyregexp.New(`^(apache2|caddy|haproxy|httpd|mariadb|mysqld?|nginx|postgresql|redis|valkey|varnish)($|[-@])`)

// splitSurvey finds what a lockout revert keeps for the sake of other hosts.
type splitSurvey struct {
	*services
	apps    *Applications
	servers []system.ServiceStatus // that cannot be the cause of the lockout, with their ports
}

// keepForOtherHosts makes a lockout revert keep this host's side of the connections that the run
// changed, if other hosts keep theirs.
func (a *Applications) keepForOtherHosts(ctx context.Context, s *services) {
	if !a.haveOtherCause(s.plan.host.Items) || a.Split == nil {
		return
	}

	listening, _ := system.AddPorts(slices.Clone(s.list))
	var added []system.Listener
	if s.beforeRun != nil {
		now, _ := system.ReadListeners()
		added = addedListeners(s.beforeRun, now)
	}
	splitSurvey{s, a, slices.DeleteFunc(listening, a.mayBeCause)}.keepConnected(ctx, added)
}

// mayBeCause reports whether a service may have caused the lockout.
func (a *Applications) mayBeCause(v system.ServiceStatus) bool {
	hasSSHPort := slices.ContainsFunc(v.Ports, func(p system.Port) bool { return int(p.Number) == a.Split.SSHPort })
	if !v.Up() || v.Unmanaged || hasSSHPort || isAccessService(v.Name) {
		return true
	}
	if slices.Contains(a.Services, v.Name) || plainServer.MatchString(v.Name) {
		return false
	}

	isServer := slices.ContainsFunc(v.Ports, func(p system.Port) bool { return !p.UDP && !p.Ephemeral })
	return !isServer || a.NetworkChanged
}

// keepConnected keeps the servers that have one of the added listeners, and the servers and clients
// whose settings have another address or login.
func (s splitSurvey) keepConnected(ctx context.Context, added []system.Listener) {
	p := s.plan
	var changed, clients []int
	for _, f := range p.rewrittenFiles() {
		if !decide.ChangesConnection(f.old, f.now) {
			continue
		}

		i := p.index[subject{f.Kind, f.Name}]
		changed = append(changed, i)
		usesDatabase := databaseSetting.MatchString(string(f.now)) && !rootRunsFrom(p, []string{f.Name})
		if s.apps.owns(f.Item, nil) || (usesDatabase && s.apps.owns(f.Item, []string{f.Name})) {
			clients = append(clients, i)
		}
	}

	for i := range s.servers {
		v := &s.servers[i]
		reachable, lost := judgeListeners(v, added)
		parts := s.partsOf(v)
		reconnected := slices.ContainsFunc(parts, func(item int) bool { return slices.Contains(changed, item) })
		if lost {
			clients = slices.DeleteFunc(clients, func(item int) bool { return slices.Contains(parts, item) })
		} else if reachable || reconnected {
			s.keepUnlessCause(ctx, parts)
		}
	}
	for _, i := range clients {
		s.keepUnlessCause(ctx, []int{i})
	}
}

// judgeListeners reports whether a service has one of some listeners that other hosts can reach,
// and whether it has one on an address that the revert has removed.
func judgeListeners(v *system.ServiceStatus, listeners []system.Listener) (reachable, lost bool) {
	for _, l := range listeners {
		address, _ := netip.ParseAddr(l.Address) // the kernel has reported it
		address = address.Unmap()
		switch {
		case l.Port.UDP, l.Port.Ephemeral, address.IsLoopback(), !slices.Contains(v.Ports, l.Port):
		case address.IsUnspecified(), slices.Contains(localNames(), address.String()):
			reachable = true
		default:
			lost = true
		}
	}
	return reachable, lost
}

// partsOf returns the restored files of a service, and its state if the run started it.
func (s splitSurvey) partsOf(v *system.ServiceStatus) []int {
	parts := s.restoredInputs(v)
	for i, it := range s.plan.host.Items {
		if it.Kind == wire.ChangeUnit && it.New && v.Is(it.Name) {
			parts = append(parts, i)
		}
	}
	return parts
}

// keepUnlessCause keeps all items, or none if access may depend on them or on what they need.
func (s splitSurvey) keepUnlessCause(ctx context.Context, items []int) {
	p := s.plan
	before := p.decided
	original := map[int]decide.Item{}
	for _, i := range items {
		it := &p.host.Items[i]
		if it.Origin == decide.ThisStore && !it.Access && before.Items[i].Verb == decide.Restore {
			original[i] = *it
			keepForData(it, "", neededByOtherHosts)
		}
	}
	if len(original) == 0 {
		return
	}
	p.decide(ctx)

	safe := true
	for i, action := range p.decided.Items {
		newlyKept := action.Verb == decide.Keep && before.Items[i].Verb != decide.Keep
		if newlyKept && s.mayAffectAccess(&p.host.Items[i]) {
			safe = false
		}
	}
	if safe {
		return
	}

	for i, old := range original {
		it := &p.host.Items[i]
		it.Obstacle = old.Obstacle
		it.Data = old.Data
		it.Binds = old.Binds
	}
	p.decide(ctx)
}

// mayAffectAccess reports whether a login, or a service that may be the cause, depends on an item.
func (s splitSurvey) mayAffectAccess(it *decide.Item) bool {
	if ofAccount(it.Kind) {
		return !it.New
	}
	if it.Access || resource.DecidesAccess(it.Kind, it.Name) || overlapsAny(s.apps.Split.LoginInputs, it.Name) {
		return true
	}

	ofServer := slices.ContainsFunc(s.servers, func(v system.ServiceStatus) bool { return v.Is(it.Name) || s.reads(&v, it.Name) })
	ofOtherService := it.Kind == wire.ChangeUnit || overlapsAny(s.apps.Shared, it.Name)
	return ofOtherService && !ofServer
}
