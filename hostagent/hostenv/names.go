package hostenv

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"time"

	"volant/hostagent/proc"
)

// maxAddresses is how many addresses of one name are tried.
const maxAddresses = 64

// ErrNoGetent is returned on a host without getent, the program that asks the name service.
var ErrNoGetent = errors.New("getent was not found")

// NotFoundError says that the name service does not know a host.
type NotFoundError struct{ Name string }

// Error implements error with the text of the C library.
func (e *NotFoundError) Error() string { return "Name or service not known" }

// Lookup returns the addresses of a host in the order in which a program tries them. It asks the host's name
// service: nsswitch.conf(5) may name sources other than the hosts file and DNS. The net package would ignore
// those, and would use outdated files for some seconds after a change.
func Lookup(ctx context.Context, environ []string, name string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(name); err == nil {
		return []netip.Addr{ip}, nil
	}
	if name == "" || strings.HasPrefix(name, "-") || strings.ContainsAny(name, " \t\r\n\x00") {
		return nil, &NotFoundError{name}
	}
	if list := fromFile(name); list != nil {
		return list, nil
	}
	path, ok := proc.Getenv(environ, "PATH")
	if !ok {
		path = proc.DefaultPath
	}
	getent, err := proc.Find("getent", path)
	if err != nil {
		if getent, err = proc.Find("getent", "/usr/bin:/bin"); err != nil {
			return nil, ErrNoGetent
		}
	}
	cmd := exec.CommandContext(ctx, getent, "ahosts", name)
	cmd.Env, cmd.WaitDelay = environ, time.Second
	out, err := cmd.Output()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() == 2 {
		return nil, &NotFoundError{name}
	}
	if err != nil {
		return nil, err
	}
	return addresses(out), nil
}

// addresses reads what `getent ahosts` prints: a line for each address and type of
// socket.
func addresses(out []byte) (list []netip.Addr) {
	for line := range bytes.Lines(out) {
		f := bytes.Fields(line)
		if len(f) < 2 || string(f[1]) != "STREAM" || len(list) >= maxAddresses {
			continue
		}
		if ip, err := netip.ParseAddr(string(f[0])); err == nil {
			list = append(list, ip)
		}
	}
	return list
}

// fromFile returns a name's address from the hosts file, if the name service reads that file first and no
// sorting is needed. Otherwise it returns nil. It saves a process for names such as localhost.
func fromFile(name string) []netip.Addr {
	conf, err := os.ReadFile("/etc/nsswitch.conf")
	if err == nil && !filesFirst(string(conf)) {
		return nil
	}
	text, err := os.ReadFile("/etc/hosts")
	if err != nil {
		return nil
	}
	return inHosts(string(text), name)
}

func filesFirst(conf string) bool {
	for line := range strings.Lines(conf) {
		line, _, _ = strings.Cut(line, "#")
		if rest, ok := strings.CutPrefix(strings.TrimSpace(line), "hosts:"); ok {
			f := strings.Fields(rest)
			return len(f) > 0 && f[0] == "files" && (len(f) == 1 || !strings.HasPrefix(f[1], "["))
		}
	}
	return false
}

// inHosts returns the only address of a name in the text of a hosts file. It returns several only if they are
// the two loopback addresses, whose order is known.
func inHosts(text, name string) []netip.Addr {
	var list []netip.Addr
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		f := strings.Fields(line)
		if len(f) < 2 {
			continue
		}
		for _, n := range f[1:] {
			if !strings.EqualFold(n, name) {
				continue
			}
			ip, err := netip.ParseAddr(f[0])
			if err != nil {
				return nil
			}
			list = append(list, ip)
			break
		}
	}
	v4, v6 := netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()
	switch {
	case len(list) == 1:
		return list
	case len(list) == 2 && (list[0] == v4 && list[1] == v6 || list[0] == v6 && list[1] == v4):
		return []netip.Addr{v6, v4}
	}
	return nil
}

// Dial connects to a host by TCP: to its addresses in their order, each for at most
// limit where that is not 0.
func Dial(ctx context.Context, environ []string, address string, limit time.Duration) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	list, err := Lookup(ctx, environ, host)
	if err != nil {
		return nil, err
	}
	d := net.Dialer{Timeout: limit}
	err = &NotFoundError{host}
	for _, ip := range list {
		var c net.Conn
		if c, err = d.DialContext(ctx, "tcp", net.JoinHostPort(ip.String(), port)); err == nil {
			return c, nil
		}
		if ctx.Err() != nil {
			break
		}
	}
	return nil, err
}
