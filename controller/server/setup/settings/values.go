package settings

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"

	"volant/controller/project/yamlfile"
)

// Duration is a time span, written as 90d, 36h or 15m.
type Duration = yamlfile.Duration

// Size is a number of bytes, written as 10GB or 500MB.
type Size int64

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Size) UnmarshalText(text []byte) error {
	n, unit, err := yamlfile.Number(string(text))
	times := map[string]float64{"KB": 1 << 10, "MB": 1 << 20, "GB": 1 << 30, "TB": 1 << 40}[strings.ToUpper(unit)]
	if err != nil || times == 0 || n*times > math.MaxInt64/2 {
		return fmt.Errorf("%q is not a size, such as 10GB or 500MB", text)
	}
	*s = Size(n * times)
	return nil
}

// Networks are addresses, one by one or as networks.
type Networks []Network

// Contains reports whether an address is one of them.
func (n Networks) Contains(a netip.Addr) bool {
	return slices.ContainsFunc(n, func(n Network) bool { return n.Contains(a.Unmap()) })
}

// Network is a network, or a single address.
type Network struct{ netip.Prefix }

// UnmarshalText implements encoding.TextUnmarshaler.
func (n *Network) UnmarshalText(text []byte) error {
	p, err := netip.ParsePrefix(string(text))
	if err != nil {
		var a netip.Addr
		if a, err = netip.ParseAddr(string(text)); err == nil {
			p = netip.PrefixFrom(a, a.BitLen())
		}
	}
	if err != nil {
		return fmt.Errorf("%q is not an address or a network, such as 10.0.0.5 or 10.0.0.0/24", text)
	}
	n.Prefix = p.Masked()
	return nil
}
