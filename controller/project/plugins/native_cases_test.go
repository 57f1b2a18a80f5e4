package plugins

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"

	"volant/internal/py/value"
)

// cases generates arguments for the native filters.
type cases struct{ *rand.Rand }

func (g cases) pick(words string) string {
	all := strings.Split(words, " ")
	return all[g.IntN(len(all))]
}

// address is an address or network, mostly near the edge of a special block, or something like one.
func (g cases) address() string {
	if g.IntN(8) == 0 {
		return g.pick(" host a.example.org dead beef/24 x/y 10 10/8 10.1 010.0.0.1 1.2.3.256 1.2.3.4/ 1.2.3.4/33 1.2.3.4/024 1.2.3.4/+8 1.2.3.4/-0 1.2.3.4/8/8 " +
			"1.2.3.4/0.0.0.255 1.2.3.4/255.0.255.0 1.2.3.4:80 [::1] fe80::1%eth0 ::1.2.3.4 ::ffff:1.2.3.4 ::ffff:102:304 ::102:304 ::1/255.0.0.0 ::/129 1::2::3 " +
			"0x10 1e3 1_0/8 é ١ aa:bb:cc:dd:ee:ff http://a/b 1.2.3.4\n None g::1 1:2:3:4:5:6:7:: ::2:3:4:5:6:7:8 1:2:3:4::5:6:7:8 00001::")
	}
	block := netip.MustParsePrefix(g.pick("0.0.0.0/0 0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 192.0.0.8/30 " +
		"192.0.2.0/24 192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 224.0.0.0/4 240.0.0.0/4 128.0.0.0/2 ::/0 ::/126 ::/96 ::/64 " +
		"64:ff9b:1::/48 100::/64 2001::/23 2001:1::/126 2001:3::/32 2001:4:112::/48 2001:20::/28 2001:30::/28 2001:db8::/32 2002::/16 2a00::/12 fc00::/7 fe80::/10 ff00::/8"))
	b, fill := block.Addr().AsSlice(), g.IntN(4)
	for bit := block.Bits(); bit < len(b)*8; bit++ {
		if fill == 1 || fill == 2 && g.IntN(2) == 0 || fill == 3 && g.IntN(24) == 0 {
			b[bit/8] |= 0x80 >> (bit % 8)
		}
	}
	ip, _ := netip.AddrFromSlice(b)
	if near := []netip.Addr{ip, ip, ip.Next(), ip.Prev()}[g.IntN(4)]; near.IsValid() {
		ip = near
	}
	text := []string{ip.String(), ip.String(), strings.ToUpper(ip.StringExpanded())}[g.IntN(3)]
	switch g.IntN(6) {
	case 0:
		return fmt.Sprint(text, "/", g.IntN(ip.BitLen()+1))
	case 1:
		return fmt.Sprint(text, "/", ip.BitLen()-g.IntN(3))
	case 2:
		return fmt.Sprint(text, "/", block.Bits())
	case 3:
		if ip.Is4() {
			return text + "/" + g.pick("255.255.255.0 255.255.255.254 255.255.255.255 0.0.0.0 255.240.0.0")
		}
	}
	return text
}

func (g cases) addresses() any {
	switch g.IntN(12) {
	case 0, 1:
		return value.ListOf(g.address(), value.NewTemplate("{{ "+value.Repr(g.address())+" }}", value.Pos{}), g.address())
	case 2:
		return g.data(1)
	}
	return g.address()
}

func (g cases) addressQuery() any {
	switch g.IntN(8) {
	case 0:
		return int64(g.IntN(13) - 6)
	case 1:
		return g.pick("0.0.0.0/0 0.0.0.0/1 128.0.0.0/1 192.0.0.1/8 ::/1 8000::/1 2001::/16 " + g.address())
	}
	return g.pick(" address ip host host/prefix address/prefix cidr net network subnet network/prefix netmask broadcast prefix size link-local " +
		"private public private public 3 -1 256 01 1.5 revdns")
}

// data is mostly JSON, with some templates and other types.
func (g cases) data(depth int) any {
	switch kind := g.IntN(7); {
	case depth > 0 && kind < 3:
		d := value.NewDict(3)
		for range g.IntN(6) {
			d.Set(g.pick("c b a"), g.data(depth-1))
		}
		return d
	case depth > 0 && kind < 6:
		list := value.ListOf()
		for range g.IntN(4) {
			list.Items = append(list.Items, g.data(depth-1))
		}
		return list
	case g.IntN(30) == 0:
		return []any{value.NewTemplate("{{ missing }}", value.Pos{}), value.Tuple{"a", "b"}, value.NewTemplate("{{ [{'a': 1}] }}", value.Pos{})}[g.IntN(3)]
	}
	scalars := []any{nil, true, false, int64(0), int64(1), int64(1<<53 + 1), 0.0, 1.0, 2.5, "", "x", "1", "é", "{{ 1 }}", value.NewTemplate("x", value.Pos{})}
	return scalars[g.IntN(len(scalars))]
}

func (g cases) pairs() any {
	list := value.ListOf()
	for range g.IntN(5) {
		key := []any{"b", "a", int64(1), value.NewTemplate("{{ 'a' }}", value.Pos{})}[g.IntN(4)]
		list.Items = append(list.Items, []any{value.Tuple{key, g.data(1)}, value.ListOf(key, g.data(1)), value.ListOf(key, g.data(0)), value.ListOf(g.data(0), "v"), g.data(1)}[g.IntN(5)])
	}
	return list
}

// arguments are the value and arguments for a filter.
func (g cases) arguments(filter string) []any {
	switch {
	case strings.HasSuffix(filter, "dict"):
		return []any{g.pairs()}
	case strings.HasSuffix(filter, "ipwrap") || g.IntN(20) == 0:
		return []any{g.addresses()}
	}
	return []any{g.addresses(), g.addressQuery()}
}
