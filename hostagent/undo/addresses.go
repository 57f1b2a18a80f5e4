package undo

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
)

// addedAddresses are the addresses that a service has gained on the TCP ports that were open before
// the run. For new ports, see keepForNewClients.
type addedAddresses struct {
	added, before []system.Listener
	local         []string                // see decide.PortUses
	hosts         map[string][]netip.Addr // of /etc/hosts
}

// has reports whether a connection is accepted now, and was refused before the run.
func (a *addedAddresses) has(to netip.AddrPort) bool {
	return system.Accepts(a.added, to) && !system.Accepts(a.before, to)
}

// resolve returns the addresses of a host, without asking a name server.
func (a *addedAddresses) resolve(host string) []netip.Addr {
	if address, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{address}
	}
	return a.hosts[host]
}

// leadsTo reports whether a host is this one, and can be reached on a port only since the run.
func (a *addedAddresses) leadsTo(host string, port uint16) (added bool) {
	for _, address := range a.resolve(host) {
		to := netip.AddrPortFrom(address, port)
		if system.Accepts(a.before, to) {
			return false
		}
		added = added || (a.has(to) && decide.IsLocal(address.String(), a.local))
	}
	return added
}

// isOwnName reports whether a name is that of this host, which much configuration has anyway.
func (a *addedAddresses) isOwnName(name string) bool {
	short, _, _ := strings.Cut(name, ".")
	same := func(own string) bool { return own == short || strings.HasPrefix(own, short+".") }
	return len(a.hosts[name]) > 0 && (strings.Contains(short, "localhost") || slices.ContainsFunc(a.local, same))
}

// impliesPort reports whether a host without a port stands for a listener: that has this address
// and no other.
func (a *addedAddresses) impliesPort(host string, l system.Listener) bool {
	same := func(address netip.Addr) bool { return address.String() == l.Address }
	return slices.ContainsFunc(a.resolve(host), same) && !a.isOwnName(host) && a.leadsTo(host, l.Port.Number)
}

// usedBy reports whether configuration leads to an added address. A host without a port counts only
// in the configuration of a service.
func (a *addedAddresses) usedBy(content []byte, ofService func() bool) bool {
	words := decide.Words(content)
	for _, use := range decide.HostUses(content) {
		matches := func(l system.Listener) bool {
			if use.Port != 0 {
				return a.leadsTo(use.Host, use.Port)
			}
			portElsewhere := namesPort(words, l.Port) && a.leadsTo(use.Host, l.Port.Number)
			return (portElsewhere || a.impliesPort(use.Host, l)) && ofService()
		}
		if len(a.resolve(use.Host)) > 0 && slices.ContainsFunc(a.added, matches) {
			return true
		}
	}
	return false
}

// namedInHosts reports whether /etc/hosts gives an added address a name besides that of this host.
func (a *addedAddresses) namedInHosts() bool {
	for name := range a.hosts {
		if slices.ContainsFunc(a.added, func(l system.Listener) bool { return a.impliesPort(name, l) }) {
			return true
		}
	}
	return false
}

// keepUsedAddresses keeps the settings with which the run gave a service another address, if that
// has come into use.
func (s portSurvey) keepUsedAddresses(ctx context.Context) {
	before := s.beforeRun.Listeners
	now, _ := system.ReadListeners()
	for i := range s.listening {
		v := &s.listening[i]
		a := &addedAddresses{before: before, local: s.local}
		var named []string
		for _, l := range now {
			oldPort := slices.ContainsFunc(before, func(old system.Listener) bool { return old.Port == l.Port })
			if oldPort && !l.Port.UDP && slices.Contains(v.Ports, l.Port) && !slices.Contains(before, l) {
				a.added = append(a.added, l)
				named = append(named, l.Address)
			}
		}
		if len(a.added) == 0 || v.Unmanaged {
			continue
		}

		items := slices.DeleteFunc(s.restoredConfiguration(), func(item int) bool {
			old, content := s.versions(item)
			return !s.reads(v, s.plan.host.Items[item].Name) || !decide.ChangesListening(old, content, named)
		})
		if len(items) == 0 {
			continue
		}

		a.hosts = decide.HostAddresses(readTarget(hostsFile))
		if user := s.userOf(ctx, v, a, now); user != "" {
			for _, item := range items {
				obstruct(s.plan, item, conflict("it makes its service listen on another address, and "+user))
			}
			s.plan.decide(ctx)
		}
	}
}

// lostAddress reports whether one of some TCP ports has closed at an address. The loopback address
// of IPv6 does not count while that of IPv4 is open.
func lostAddress(ports []system.Port, before, now []system.Listener) bool {
	return slices.ContainsFunc(before, func(l system.Listener) bool {
		isOpen := func(at netip.Addr) bool { return system.Accepts(now, netip.AddrPortFrom(at, l.Port.Number)) }
		address, _ := netip.ParseAddr(l.Address) // the kernel has reported it
		stillLocal := address == netip.IPv6Loopback() && isOpen(netip.MustParseAddr("127.0.0.1"))
		return slices.Contains(ports, l.Port) && !l.Port.UDP && !isOpen(address) && !stillLocal
	})
}

// userOf says what uses the added addresses of a service, or returns "".
func (s portSurvey) userOf(ctx context.Context, v *system.ServiceStatus, a *addedAddresses, now []system.Listener) string {
	p := s.plan
	budget := maxMentionBytes
	for _, file := range p.surroundings().files {
		if budget <= 0 || !p.configuredSince(file) || s.inputsOf(v).Has(file) {
			continue
		}
		content := readStart(file)
		budget -= max(len(content), minMentionCost)

		ofService := func() bool { return len(p.oldServicesOf(file)) > 0 }
		if (file == hostsFile && a.namedInHosts()) || (file != hostsFile && a.usedBy(content, ofService)) {
			return file + " is newer than the run and leads there"
		}
	}

	// If the run moved the service, the clients on other hosts may be about to move back.
	moved := lostAddress(v.Ports, a.before, now)
	actions, _ := s.actions(ctx)
	for _, c := range system.ReadConnections(a.has) {
		client := baseline.Find(s.list, c.Unit)
		switch {
		case !c.Local && c.Client.Addr().IsPrivate() && !moved: // a stranger must not keep it open
			return c.Client.Addr().String() + " is connected there"
		case c.Unit == "", v.Is(c.Unit), client.Temporary && !client.Unit.Supervised:
		case hasAction(actions, c.Unit, verbStop, verbRemove), len(s.changedInputs(client)) > 0:
		default:
			return "the service " + c.Unit + " is connected there"
		}
	}
	return ""
}
