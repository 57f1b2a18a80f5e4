package promgate

import (
	"net"
	"net/netip"
	"net/url"
	"strings"
)

// matcher finds the host of a wave that a label value refers to.
type matcher struct {
	exact   map[string]bool
	aliases map[string]string // normalized name or address: its host, or "" if several hosts have it
}

// HostMatcher returns a function that finds the one of hosts that a label value refers to, as gates do, or "".
func HostMatcher(hosts []string, addresses map[string]string) func(label string) string {
	return newMatcher(hosts, addresses).host
}

// newMatcher takes the hosts of the wave, and the addresses of any hosts of the inventory.
func newMatcher(hosts []string, addresses map[string]string) matcher {
	m := matcher{exact: map[string]bool{}, aliases: map[string]string{}}
	add := func(alias, host string) {
		alias = normalize(alias)
		if other, taken := m.aliases[alias]; taken && other != host {
			host = ""
		}
		m.aliases[alias] = host
	}
	for host, address := range addresses {
		add(address, host)
	}
	for host := range addresses { // a name outranks another host's address
		delete(m.aliases, normalize(host))
	}
	for _, host := range hosts {
		delete(m.aliases, normalize(host))
	}
	for host := range addresses {
		add(host, host)
	}
	for _, host := range hosts {
		m.exact[host] = true
		add(host, host)
	}
	return m
}

// host returns the host for a value such as web1, web1:9100, [::1]:9100 or https://web1/health, or "".
func (m matcher) host(label string) string {
	if m.exact[label] {
		return label
	}
	if u, err := url.Parse(label); err == nil && u.Host != "" {
		label = u.Hostname()
	} else if name, port, err := net.SplitHostPort(label); err == nil && strings.Trim(port, "0123456789") == "" {
		label = name
	}
	if m.exact[label] {
		return label
	}
	if host := m.aliases[normalize(label)]; label != "" && m.exact[host] {
		return host
	}
	return ""
}

func normalize(name string) string {
	if ip, err := netip.ParseAddr(strings.Trim(name, "[]")); err == nil {
		return ip.String()
	}
	return strings.ToLower(name)
}
