package auth

import (
	"context"
	"net/http"
	"net/netip"
	"strings"
)

// addressOf is where a request comes from, as far as it can be believed: behind a proxy
// that the settings name, what that says.
func (a *Access) addressOf(r *http.Request) string {
	at := peer(r)
	said := strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")
	for i := len(said) - 1; i >= 0 && a.trusted(at); i-- { // the last one is what our proxy wrote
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

// network is what counts as one address when attempts are counted: whoever has one of
// IPv6 has the 64 bits behind it, too.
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

// secure tells whether the browser has an encrypted connection.
func (a *Access) secure(r *http.Request) bool {
	return r.TLS != nil || a.trusted(peer(r)) && strings.EqualFold(r.Header.Get("X-Forwarded-Proto"), "https")
}

// Base is the address of this server, as the browser of a request knows it unless the
// settings name one.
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

// addressIn is where the request of a context comes from.
func addressIn(ctx context.Context) string {
	s, _ := ctx.Value(addressKey{}).(string)
	return s
}

// Local is next if that is a path of this server, and / otherwise: a login leads to no
// other site.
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
