// Package sites finds the web sites of this host, and asks them for their status.
package sites

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// webPorts are the conventional ports of web services. Those that map to true have TLS.
var webPorts = map[uint16]bool{80: false, 8000: false, 8080: false, 443: true, 8443: true}

// otherProtocols begin the names of the services that are not asked even on one of webPorts.
var otherProtocols = []string{"dropbear", "mariadb", "memcached", "mongo", "mysql", "openvpn", "postgres", "redis", "ssh", "sslh", "stunnel", "valkey"}

// Site is a server name on a socket of this host. Undo journals store it.
type Site struct {
	Service string // that listens
	Address string // an IP address of this host
	Port    uint16
	TLS     bool
	Name    string // empty for the socket's default site
	File    string // that configures it, if that is known
}

// URL returns that of the site's root.
func (s Site) URL() string {
	host := s.socket()
	if s.Name != "" {
		host = net.JoinHostPort(s.Name, strconv.Itoa(int(s.Port)))
	}
	if s.TLS {
		return "https://" + strings.TrimSuffix(host, ":443") + "/"
	}
	return "http://" + strings.TrimSuffix(host, ":80") + "/"
}

func (s Site) socket() string { return net.JoinHostPort(s.Address, strconv.Itoa(int(s.Port))) }

// Same reports whether two sites get the same request.
func (s Site) Same(other Site) bool { return s.socket() == other.socket() && s.URL() == other.URL() }

// host is what tells where the sites are.
type host struct {
	etc       string
	services  []system.ServiceStatus // with their ports
	listeners []system.Listener
	addresses []string
	seesPorts bool // of the processes of all users
}

// Find returns the sites of some running services. It sends nothing.
func Find(services []string) []Site {
	if len(services) == 0 {
		return nil
	}

	h := host{etc: "/etc", seesPorts: os.Geteuid() == 0}
	for _, name := range services {
		h.services = append(h.services, system.ServiceStatus{Name: name})
	}
	h.services, _ = system.AddPorts(h.services)
	h.listeners, _ = system.ReadListeners()
	addresses, _ := net.InterfaceAddrs() // then only loopback addresses are used
	for _, address := range addresses {
		if network, ok := address.(*net.IPNet); ok {
			h.addresses = append(h.addresses, network.IP.String())
		}
	}
	return slices.DeleteFunc(h.find(), func(s Site) bool { return !slices.Contains(services, s.Service) })
}

func (h *host) find() (list []Site) {
	seen := map[string]bool{}
	for _, service := range h.services {
		for _, s := range h.candidates(&service) {
			s.Service = service.Name
			s.Address = h.localAddress(s)
			ownsPort := hasPort(&service, s.Port) || !h.seesPorts
			shared := slices.ContainsFunc(h.services, func(other system.ServiceStatus) bool {
				return hasPort(&other, s.Port) && hasOtherProtocol(other.Name)
			})
			if s.Address != "" && ownsPort && !shared && !seen[s.URL()] {
				seen[s.URL()] = true
				list = append(list, s)
			}
		}
	}
	return list
}

// candidates returns the sites in the configuration of a service, or else those of its webPorts.
func (h *host) candidates(service *system.ServiceStatus) (list []Site) {
	switch name := strings.TrimSuffix(service.Name, system.ProcessSuffix); name {
	case "nginx":
		return nginxSites(h.etc + "/nginx")
	case "apache2", "httpd":
		list = apacheSites(h.etc + "/" + name)
	}
	if len(list) > 0 {
		return list
	}

	for _, port := range service.Ports {
		if secure, ok := webPorts[port.Number]; ok && !port.UDP {
			list = append(list, Site{Port: port.Number, TLS: secure})
		}
	}
	return list
}

func hasPort(service *system.ServiceStatus, number uint16) bool {
	return slices.ContainsFunc(service.Ports, func(p system.Port) bool { return p.Number == number && !p.UDP })
}

func hasOtherProtocol(service string) bool {
	listed := slices.ContainsFunc(otherProtocols, func(prefix string) bool { return strings.HasPrefix(service, prefix) })
	return listed || resource.DecidesAccess(wire.ChangeUnit, service)
}

// localAddress returns the address at which this host listens for a site, or "". A socket can be
// bound to a floating address that another host has at present.
func (h *host) localAddress(s Site) string {
	for _, l := range h.listeners {
		address, err := netip.ParseAddr(l.Address)
		if err != nil || l.Port.UDP || l.Port.Number != s.Port {
			continue
		}

		address = address.Unmap()
		configured, err := netip.ParseAddr(s.Address)
		specific := err == nil && !configured.IsUnspecified()
		switch {
		case specific && address.IsUnspecified():
			address = configured
		case specific && address != configured:
			continue
		case address == netip.IPv4Unspecified():
			return "127.0.0.1"
		case address.IsUnspecified():
			return "::1"
		}
		if address.IsLoopback() || slices.Contains(h.addresses, address.String()) {
			return address.String()
		}
	}
	return ""
}
