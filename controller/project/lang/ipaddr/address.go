package ipaddr

import (
	"math/big"
	"math/bits"
	"net/netip"
	"strconv"
	"strings"
)

// address is an IP address with a prefix length. Its host bits are kept.
type address struct {
	netip.Prefix
	slash bool // it was written with a prefix length or netmask
}

// parse reads an address or network. The address is invalid for text that is certainly neither, such as
// a host name. ok is false for unusual notations, which netaddr and the C library may accept.
func parse(text string) (a address, ok bool) {
	head, length, slash := strings.Cut(text, "/")
	if strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' || r == '%' }) {
		return a, false
	}
	lower, colon := strings.ToLower(head), strings.Contains(head, ":")
	if strings.ContainsAny(lower, "ghijklmnopqrstuvwxyz") || !colon && strings.ContainsAny(lower, "abcdef") {
		return a, true
	}
	ip, err := netip.ParseAddr(head)
	if err != nil || colon && strings.Contains(head, ".") {
		return a, false
	}
	n := ip.BitLen()
	if slash {
		n = prefixLength(length, ip.Is4())
	}
	a = address{netip.PrefixFrom(ip, n), slash}
	return a, a.IsValid()
}

// prefixLength reads a decimal number or an IPv4 netmask. It returns -1 for anything else.
func prefixLength(text string, ipv4 bool) int {
	if n, err := strconv.Atoi(text); err == nil && strconv.Itoa(n) == text {
		return n
	}
	if mask, err := netip.ParseAddr(text); err == nil && mask.Is4() && ipv4 {
		n := uint32(number(mask).Uint64()) //nolint:gosec // 32 bits
		if ones := bits.OnesCount32(n); bits.LeadingZeros32(^n) == ones {
			return ones
		}
	}
	return -1
}

func number(ip netip.Addr) *big.Int { return new(big.Int).SetBytes(ip.AsSlice()) }

// at returns the address of a's family that has the number n.
func (a address) at(n *big.Int) netip.Addr {
	ip, _ := netip.AddrFromSlice(n.FillBytes(make([]byte, a.Addr().BitLen()/8)))
	return ip
}

func (a address) hostBits() int       { return a.Addr().BitLen() - a.Bits() }
func (a address) size() *big.Int      { return powerOfTwo(a.hostBits()) }
func (a address) network() netip.Addr { return a.Masked().Addr() }

func powerOfTwo(n int) *big.Int { return new(big.Int).Lsh(big.NewInt(1), uint(n)) } //nolint:gosec // 0 to 128

func (a address) netmask() netip.Addr {
	return a.at(new(big.Int).Sub(powerOfTwo(a.Addr().BitLen()), a.size()))
}

// nth returns an address of the network, counted from its end if i is negative.
func (a address) nth(i int64) (ip netip.Addr, ok bool) {
	offset := big.NewInt(i)
	if i < 0 {
		offset.Add(offset, a.size())
	}
	if offset.Sign() < 0 || offset.Cmp(a.size()) >= 0 {
		return ip, false
	}
	return a.at(offset.Add(offset, number(a.network()))), true
}

func (a address) last() netip.Addr {
	ip, _ := a.nth(-1)
	return ip
}

// isMask reports whether the address is ones followed by zeros, or the reverse.
func (a address) isMask() bool {
	n := number(a.Addr())
	above := new(big.Int).Add(n, big.NewInt(1))
	rest := new(big.Int).Sub(powerOfTwo(a.Addr().BitLen()), n)
	single := func(n *big.Int) bool { return n.Cmp(powerOfTwo(n.BitLen()-1)) == 0 }
	return single(above) || single(rest)
}

func (a address) within(networks string) bool {
	for network := range strings.FieldsSeq(networks) {
		if netip.MustParsePrefix(network).Contains(a.Addr()) {
			return true
		}
	}
	return false
}

// IANA's special-purpose addresses, as of netaddr 1.3.0.
const (
	unreachable = `0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 192.0.2.0/24 192.168.0.0/16
		198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 240.0.0.0/4 ::/127 64:ff9b:1::/48 100::/64 2001::/23 2001:db8::/32 2002::/16 fc00::/7 fe80::/10`
	reachable = `192.0.0.9/32 192.0.0.10/32 2001:1::1/128 2001:1::2/128 2001:3::/32 2001:4:112::/48 2001:20::/28 2001:30::/28`
)

func (a address) isGlobal() bool { return !a.within(unreachable) || a.within(reachable) }

// embedsIPv4 reports whether the C library may print ip with an IPv4 address at its end.
func embedsIPv4(ip netip.Addr) bool {
	n := number(ip).BitLen()
	return ip.Is6() && n > 16 && n <= 48
}
