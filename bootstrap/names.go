package bootstrap

import (
	"context"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
)

// LookupHost returns the addresses of a name. Where neither the hosts file nor DNS
// has it, the system's name service is asked: it may have other sources, such as
// mDNS, systemd or a directory.
func LookupHost(ctx context.Context, name string) ([]string, error) {
	addresses, err := net.DefaultResolver.LookupHost(ctx, name)
	if err == nil || name == "" || name[0] == '-' {
		return addresses, err
	}
	out, gerr := exec.CommandContext(ctx, "getent", "ahosts", name).Output()
	if gerr != nil {
		return nil, err
	}
	for line := range strings.Lines(string(out)) {
		address, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		if net.ParseIP(strings.SplitN(address, "%", 2)[0]) != nil && !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	if len(addresses) == 0 {
		return nil, err
	}
	return addresses, nil
}

// dialFound connects to a host whose name only the system's name service knows. It returns neither
// a connection nor an error if the name is unknown there too.
func dialFound(ctx context.Context, d *net.Dialer, s *settings) (conn net.Conn, err error) {
	addresses, _ := LookupHost(ctx, s.hostName)
	for _, a := range addresses {
		if six := strings.Contains(a, ":"); s.family == "tcp4" && six || s.family == "tcp6" && !six {
			continue
		}
		if conn, err = d.DialContext(ctx, s.family, net.JoinHostPort(a, strconv.Itoa(s.port))); err == nil {
			return conn, nil
		}
	}
	return nil, err
}
