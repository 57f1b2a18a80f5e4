package system

import (
	"bufio"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// ReadClients returns the sorted clients of each listener. It includes the connections that this
// host has closed within the last minute, since those of a proxy are short.
func ReadClients(listeners []Listener, wanted func(server netip.AddrPort, client netip.Addr) bool) map[Listener][]string {
	clients := map[Listener][]string{}
	for _, table := range []string{"tcp", "tcp6"} {
		readConnected(table, []string{established, timeWait}, func(near, far netip.AddrPort) {
			for _, l := range listeners {
				if Accepts([]Listener{l}, near) && wanted(near, far.Addr()) {
					clients[l] = append(clients[l], far.Addr().String())
				}
			}
		})
	}
	for l, list := range clients {
		slices.Sort(list)
		clients[l] = slices.Compact(list)
	}
	return clients
}

// States of a socket in /proc/net/tcp.
const established, timeWait = "01", "06"

func readConnected(table string, states []string, visit func(near, far netip.AddrPort)) {
	f, err := os.Open("/proc/net/" + table)
	if err != nil {
		return
	}
	defer f.Close() //nolint:errcheck // only read

	rows := bufio.NewScanner(f)
	for range maxSocketLines {
		if !rows.Scan() {
			return
		}
		if fields := strings.Fields(rows.Text()); len(fields) >= 10 && slices.Contains(states, fields[3]) {
			visit(parseEndpoint(fields[1]), parseEndpoint(fields[2]))
		}
	}
}

// parseEndpoint converts an address and port of /proc/net. Other text gives an invalid result.
func parseEndpoint(text string) netip.AddrPort {
	host, port, _ := strings.Cut(text, ":")
	address, _ := netip.ParseAddr(parseAddress(host))
	number, _ := strconv.ParseUint(port, 16, 16)
	return netip.AddrPortFrom(address.Unmap(), uint16(number))
}

// Accepts reports whether one of the listeners takes TCP connections to an address of this host.
func Accepts(listeners []Listener, to netip.AddrPort) bool {
	return slices.ContainsFunc(listeners, func(l Listener) bool {
		if l.Port.UDP || l.Port.Number != to.Port() {
			return false
		}
		address, _ := netip.ParseAddr(l.Address) // then it matches nothing
		anyAddress := address.IsUnspecified() && (address.Is6() || to.Addr().Is4())
		return anyAddress || address.Unmap() == to.Addr()
	})
}
