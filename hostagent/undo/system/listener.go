package system

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
)

// Listener is an IP address and a port on which something listens.
type Listener struct {
	Address string
	Port    Port
}

func (l Listener) String() string {
	text := net.JoinHostPort(l.Address, strconv.Itoa(int(l.Port.Number)))
	if l.Port.UDP {
		return text + " (UDP)"
	}
	return text
}

// ReadListeners returns the listeners of the host. known is false if there are too many to read.
func ReadListeners() (list []Listener, known bool) { return distinct(listeningSockets()) }

func distinct(sockets map[string]Listener) (list []Listener, known bool) {
	if len(sockets) >= maxRunning {
		return nil, false
	}
	byText := func(a, b Listener) int { return cmp.Compare(a.String(), b.String()) }
	return slices.Compact(slices.SortedFunc(maps.Values(sockets), byText)), true
}

// parseAddress converts an address of /proc/net, which has 32-bit words in the host's byte order.
func parseAddress(text string) string {
	raw, _ := hex.DecodeString(text) // then it is no address
	for rest := raw; len(rest) >= 4; rest = rest[4:] {
		binary.NativeEndian.PutUint32(rest, binary.BigEndian.Uint32(rest))
	}
	if address, ok := netip.AddrFromSlice(raw); ok {
		return address.String()
	}
	return text
}
