package system

import (
	"bufio"
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"volant/hostagent/proc"
)

// Bounds of what is read from /proc and /sys.
const (
	maxRunning     = 2000  // services, and sockets
	maxSocketLines = 20000 // of one table
	maxDescriptors = 1024  // of one process; a service opens its ports first
)

// ProcessSuffix follows the program in the name of a daemon that belongs to no unit.
const ProcessSuffix = " (process)"

// Port is a TCP or UDP port on which something listens, on any address.
type Port struct {
	Number uint16
	UDP    bool `cbor:",omitempty"`
	// Ephemeral says that the kernel may have chosen the number.
	Ephemeral bool `cbor:",omitempty"`
}

// Running is what runs and listens on a host.
type Running struct {
	Services []string // of systemd, with at least one process
	Ports    []Port
	// Listeners has the addresses of Ports. It is empty if they are unknown.
	Listeners []Listener `cbor:",omitempty"`
}

// ReadRunning starts no program and examines no process, so that a run can afford it.
func ReadRunning() *Running {
	r := &Running{}
	sockets := listeningSockets()
	for _, l := range sockets {
		r.Ports = withPort(r.Ports, l.Port)
	}
	r.Listeners, _ = distinct(sockets)
	r.Services = RunningServices()
	return r
}

// RunningServices returns Running.Services.
func RunningServices() []string {
	if !systemdRuns() {
		return nil
	}

	var r Running
	manager := fmt.Sprintf("/user.slice/user-%[1]d.slice/user@%[1]d.service", os.Geteuid())
	for _, root := range []string{"/sys/fs/cgroup/systemd", "/sys/fs/cgroup"} {
		r.addSlice(root, "system")
		r.addSlice(root+manager, "user")
	}
	return r.Services
}

func (r *Running) addSlice(dir, scope string) {
	entries, _ := os.ReadDir(dir) // a host has only one of the hierarchies
	for _, e := range entries {
		switch name := e.Name(); {
		case len(r.Services) == maxRunning, name == "user.slice":
		case path.Ext(name) == ".slice":
			r.addSlice(path.Join(dir, name), scope)
		case path.Ext(name) == ".service":
			r.Services = append(r.Services, scoped(strings.TrimPrefix(name, "_"), scope))
		}
	}
}

func withPort(ports []Port, port Port) []Port {
	if slices.Contains(ports, port) {
		return ports
	}
	return append(ports, port)
}

// listeningSockets returns the sockets by the targets that their descriptors have in /proc.
func listeningSockets() map[string]Listener {
	var low, high uint16
	text, _ := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	_, _ = fmt.Sscan(string(text), &low, &high) // then no port is ephemeral

	sockets := map[string]Listener{}
	for _, table := range []string{"tcp", "tcp6", "udp", "udp6"} {
		readSockets(table, func(inode string, l Listener) {
			l.Port.Ephemeral = l.Port.Number >= low && l.Port.Number <= high
			client := l.Port.UDP && l.Port.Ephemeral
			if !client && len(sockets) < maxRunning {
				sockets["socket:["+inode+"]"] = l
			}
		})
	}
	return sockets
}

func readSockets(table string, visit func(inode string, l Listener)) {
	const listening, unconnected = "0A", "07"
	f, err := os.Open("/proc/net/" + table)
	if err != nil {
		return
	}
	defer f.Close() //nolint:errcheck // only read

	udp := strings.HasPrefix(table, "udp")
	rows := bufio.NewScanner(f)
	rows.Scan() // the heading
	for n := 0; n < maxSocketLines && rows.Scan(); n++ {
		fields := strings.Fields(rows.Text())
		if len(fields) < 10 || (!udp && fields[3] != listening) { // connections follow the listeners
			return
		}

		address, hex, _ := strings.Cut(fields[1], ":")
		number, err := strconv.ParseUint(hex, 16, 16)
		if err == nil && (!udp || fields[3] == unconnected) {
			visit(fields[9], Listener{Address: parseAddress(address), Port: Port{Number: uint16(number), UDP: udp}})
		}
	}
}

// AddPorts gives services the ports of their processes, as far as this user may see those. It
// appends the listening daemons that belong to no unit, and also returns all ports of the host.
func AddPorts(services []ServiceStatus) (all []ServiceStatus, ports []Port) {
	sockets := listeningSockets()
	for pid := range proc.PIDs("/proc") {
		dir := "/proc/" + strconv.Itoa(pid)
		owner := ownerOfProcess(dir)
		i := slices.IndexFunc(services, func(s ServiceStatus) bool { return s.Name == owner.Name })
		if i < 0 && !owner.Unmanaged {
			continue
		}

		for _, port := range portsOfProcess(dir, sockets) {
			if i < 0 {
				i = len(services)
				services = append(services, owner)
			}
			services[i].Ports = withPort(services[i].Ports, port)
		}
	}
	for _, l := range sockets {
		ports = append(ports, l.Port)
	}
	return services, ports
}

// ownerOfProcess names the unit or daemon of a process. Other processes have no name.
func ownerOfProcess(dir string) ServiceStatus {
	groups, _ := os.ReadFile(dir + "/cgroup") // the process may have ended
	ownManager := fmt.Sprintf("user@%d.service", os.Geteuid())
	for _, line := range lines(string(groups)) {
		scope := "system"
		for element := range strings.SplitSeq(line, "/") {
			if element == ownManager {
				scope = "user"
			} else if path.Ext(element) == ".service" {
				return ServiceStatus{Name: scoped(element, scope)}
			}
		}
	}

	status, _ := os.ReadFile(dir + "/status")
	name, _, _ := strings.Cut(strings.TrimPrefix(string(status), "Name:\t"), "\n")
	if !strings.Contains(string(status), "\nPPid:\t1\n") || strings.HasPrefix(name, "volant") {
		return ServiceStatus{}
	}
	return ServiceStatus{Name: strings.ToValidUTF8(name, "?") + ProcessSuffix, Condition: ServiceUp, Unmanaged: true}
}

func portsOfProcess(dir string, sockets map[string]Listener) (ports []Port) {
	for _, target := range descriptorTargets(dir) {
		if l, ok := sockets[target]; ok {
			ports = append(ports, l.Port)
		}
	}
	return ports
}

// descriptorTargets returns what the first descriptors of a process lead to.
func descriptorTargets(dir string) (targets []string) {
	f, err := os.Open(dir + "/fd")
	if err != nil {
		return nil
	}
	defer f.Close() //nolint:errcheck // only read

	names, _ := f.Readdirnames(maxDescriptors) // the process may have ended
	for _, name := range names {
		target, _ := os.Readlink(dir + "/fd/" + name)
		targets = append(targets, target)
	}
	return targets
}
