// Package ipaddr computes the filters ipaddr, ipv4, ipv6 and ipwrap of ansible.utils for common notations
// and queries. It declines everything else, including all that makes those filters warn or fail.
package ipaddr

import (
	"errors"
	"net/netip"
	"strconv"

	"volant/internal/py/value"
)

// The reasons to decline.
var (
	errNotation = errors.New("an empty or unusual address")
	errQuery    = errors.New("a query that is not built in")
)

// Query answers a query about text. version is 4 or 6 to accept only that family, else 0.
func Query(text, query string, version int) (any, error) {
	a, ok := parse(text)
	switch {
	case !ok || embedsIPv4(a.Addr()):
		return nil, errNotation
	case !a.IsValid() || version != 0 && a.Addr().Is4() != (version == 4):
		return false, nil
	}
	s := &subject{address: a, text: text}
	answer, err := s.answer(query)
	if s.unprintable {
		return nil, errNotation
	}
	return answer, err
}

// Wrap puts an IPv6 address into brackets. An IPv4 netmask becomes a prefix length, except in a list.
func Wrap(text string, inList bool) (any, error) {
	a, ok := parse(text)
	switch {
	case !ok || embedsIPv4(a.Addr()):
		return nil, errNotation
	case !a.IsValid() || a.Addr().Is4() && (inList || !a.slash):
		return text, nil
	case a.Addr().Is4():
		return a.String(), nil
	case a.slash:
		return "[" + a.Addr().String() + "]/" + strconv.Itoa(a.Bits()), nil
	}
	return "[" + a.Addr().String() + "]", nil
}

// subject is the address that a query is about.
type subject struct {
	address
	text        string
	unprintable bool // the answer has an address whose notation depends on the C library
}

func (s *subject) bare(ip netip.Addr) string {
	s.unprintable = s.unprintable || embedsIPv4(ip)
	return ip.String()
}

func (s *subject) cidr(ip netip.Addr) string { return s.bare(ip) + "/" + strconv.Itoa(s.Bits()) }

// normal is the address in its canonical notation.
func (s *subject) normal() string {
	if s.slash {
		return s.cidr(s.Addr())
	}
	return s.bare(s.Addr())
}

// when returns answer, or None. Queries differ in whether they say no with None or False.
func when(condition bool, answer string) any {
	if condition {
		return answer
	}
	return nil
}

func (s *subject) answer(query string) (any, error) {
	ip := s.Addr()
	reserved := s.hostBits() > 1 // the first and last addresses are no hosts
	first := ip == s.network()
	switch query {
	case "":
		return s.normal(), nil
	case "address", "ip":
		return when(!reserved || !first || ip.Is6(), s.bare(ip)), nil
	case "host":
		return when(!reserved || !first, s.cidr(ip)), nil
	case "host/prefix", "address/prefix":
		if reserved && (first || ip == s.last()) {
			return false, nil
		}
		return s.cidr(ip), nil
	case "cidr":
		return s.cidr(ip), nil
	case "net":
		return when(s.hostBits() > 0 && first, s.cidr(ip)), nil
	case "network":
		return s.bare(s.network()), nil
	case "subnet", "network/prefix":
		return s.cidr(s.network()), nil
	case "netmask":
		return s.bare(s.netmask()), nil
	case "broadcast":
		return when(reserved, s.bare(s.last())), nil
	case "prefix":
		return int64(s.Bits()), nil
	case "size":
		return value.Int(s.size()), nil
	case "link-local":
		return when(ip.IsLinkLocalUnicast(), s.text), nil
	case "private":
		return when(!s.isGlobal(), s.text), nil
	case "public":
		return when(s.isGlobal() && !ip.IsMulticast() && !s.isMask(), s.text), nil
	}
	if i, err := strconv.ParseInt(query, 10, 64); err == nil && strconv.FormatInt(i, 10) == query {
		if s.hostBits() == 0 {
			return s.normal(), nil
		}
		if nth, ok := s.nth(i); ok {
			return s.cidr(nth), nil
		}
		return false, nil
	}
	if outer, ok := parse(query); ok && outer.Bits() > 0 {
		return when(outer.Contains(ip) && outer.Bits() <= s.Bits(), s.text), nil
	}
	return nil, errQuery
}
