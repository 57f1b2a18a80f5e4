package scaling_test

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// The benchmark's own network namespace has PostgreSQL, the agents and a bridge. Each server has a
// namespace on that bridge.
//
// The load balancer is a set of routes. Every server answers on all frontend addresses, each agent
// calls one of them, and a route leads each to one server. The benchmark therefore knows the server
// of each agent without asking the servers.
const (
	serverCount   = 3
	frontends     = 2 * serverCount // two survivors can share those of one server
	bridgeAddress = "10.77.0.254"
	relayPort     = "441"
)

func machineName(machine int) string    { return fmt.Sprint("server", machine+1) }
func machineAddress(machine int) string { return fmt.Sprint("10.77.0.", machine+1) }
func frontendAddress(i int) string      { return fmt.Sprint("10.77.1.", i+1) }

func ip(t *testing.T, format string, args ...any) {
	t.Helper()
	harness.Must(t, nil, "ip", strings.Fields(fmt.Sprintf(format, args...))...)
}

// createNetwork creates the bridge and the servers' namespaces. They end with bench/cluster.sh.
func createNetwork(t *testing.T) {
	interfaces, err := net.Interfaces()
	must(t, err)
	for _, i := range interfaces {
		if i.Flags&net.FlagUp != 0 {
			t.Fatalf("expected an empty network namespace, as bench/cluster.sh makes, but %s is up", i.Name)
		}
	}
	must(t, os.WriteFile("/proc/sys/net/ipv4/ip_local_port_range", []byte("1024 65535"), 0o600))
	ip(t, "link set lo up")
	ip(t, "link add name lan type bridge")
	ip(t, "address add %s/24 dev lan", bridgeAddress)
	ip(t, "link set lan up")
	for machine := range serverCount {
		name := machineName(machine)
		ip(t, "netns add %s", name)
		ip(t, "link add name %s type veth peer name eth0 netns %[1]s", name)
		ip(t, "link set %s up", name)
		ip(t, "-n %s link set lo up", name)
		ip(t, "-n %s address add %s/24 dev eth0", name, machineAddress(machine))
		ip(t, "-n %s link set eth0 up", name)
		ip(t, "-n %s route add local %s/28 dev lo", name, frontendAddress(-1))
	}
	// A bridge otherwise takes the lowest address of its ports, which changes when one is cut off.
	ip(t, "link set lan address 02:00:00:00:00:01")
}

// plug connects a machine to the bridge.
func plug(t *testing.T, machine int) { ip(t, "link set %s master lan", machineName(machine)) }

// unplug drops all packets of a machine. Its interface stays up, so it gets no sign of that.
func unplug(t *testing.T, machine int) { ip(t, "link set %s nomaster", machineName(machine)) }

// balancer has the server of each frontend address.
type balancer [frontends]*server

func (b *balancer) route(t *testing.T, frontend int, to *server) {
	b[frontend] = to
	ip(t, "route replace %s via %s", frontendAddress(frontend), machineAddress(to.machine))
}

// remove gives each address of a failed server to the other server that has the fewest. A server
// that returns gets none back, because a load balancer does not move working connections.
func (b *balancer) remove(t *testing.T, failed *server, servers []*server) {
	for frontend, current := range b {
		if current != failed {
			continue
		}
		var least *server
		for _, s := range servers {
			if s != failed && (least == nil || b.share(s) < b.share(least)) {
				least = s
			}
		}
		b.route(t, frontend, least)
	}
}

// share returns the number of addresses that lead to a server.
func (b *balancer) share(s *server) (n int) {
	for _, current := range b {
		if current == s {
			n++
		}
	}
	return n
}

// serverOf returns the server that a simulated host calls, by the host's number.
func (b *balancer) serverOf(host int) *server { return b[host%frontends] }
