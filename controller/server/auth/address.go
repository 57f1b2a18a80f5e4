package auth

import (
	"context"
	"net/http"
	"net/netip"
	"strings"
)

// addressOf returns the client address of a request. Behind a trusted proxy, that is the address it forwards.
func (a *Access) addressOf(r *http.Request) string {
	at := peer(r)
	said := strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")
	for i := len(said) - 1; i >= 0 && a.trusted(at); i-- { // the trusted proxy wrote the last one
		next, err := netip.ParseAddr(strings.TrimSpace(said[i]))
		if err != nil {
			break
		}
		at = next.Unmap()
	}
	if !at.IsValid() {
		return ""
	}
	return at.WithZone("").String()
}

func peer(r *http.Request) netip.Addr {
	p, _ := netip.ParseAddrPort(r.RemoteAddr) // else it is not valid
	return p.Addr().Unmap()
}

func (a *Access) trusted(at netip.Addr) bool {
	return at.IsValid() && a.o.Proxies != nil && a.o.Proxies(at)
}

// network returns the address under which attempts are counted. For IPv6 that is the /64 network, which one
// client controls.
func network(address string) string {
	at, err := netip.ParseAddr(address)
	if err != nil || at.Is4() {
		return address
	}
	p, err := at.Prefix(64)
	if err != nil {
		return address
	}
	return p.String()
}

// secure reports whether the browser has an encrypted connection.
func (a *Access) secure(r *http.Request) bool {
	return r.TLS != nil || a.trusted(peer(r)) && strings.EqualFold(r.Header.Get("X-Forwarded-Proto"), "https")
}

// Base returns the URL of this server: the configured one, or else the one that the browser used.
func (a *Access) Base(r *http.Request) string {
	if a.o.URL != "" {
		return strings.TrimSuffix(a.o.URL, "/")
	}
	if origin := r.Header.Get("Origin"); strings.HasPrefix(origin, "http") && strings.HasSuffix(origin, "://"+r.Host) {
		return origin
	}
	if a.secure(r) {
		return "https://" + r.Host
	}
	return "http://" + r.Host
}

// addressIn returns the client address of the request in a context.
func addressIn(ctx context.Context) string {
	s, _ := ctx.Value(addressKey{}).(string)
	return s
}

// Local returns next if it is a path on this server, and / otherwise, so that a login never redirects to another site.
func Local(next string) string {
	const longest = 2000
	if len(next) > longest || !strings.HasPrefix(next, "/") || strings.HasPrefix(next, "//") ||
		strings.ContainsFunc(next, func(r rune) bool { return r == '\\' || r <= ' ' || r == 0x7f }) { // browsers drop some, and take \ for /
		return "/"
	}
	if path, _, _ := strings.Cut(next, "?"); path == "/login" || path == "/logout" {
		return "/"
	}
	return next
}
