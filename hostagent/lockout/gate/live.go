package gate

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"volant/internal/lazyregexp"
	"volant/internal/py/value"
	"volant/wire"
)

// Files in a guard's directory which say that the run may have changed live state. Without them the
// guard leaves that state alone, since others change it too.
const (
	Firewall = "firewall"
	Network  = "network"
)

// FirewallWords matches the names of firewall programs, services and files.
var FirewallWords = lazyregexp.New(`\b(nft|nftables|ip6?tables|ufw|firewalld|firewall-cmd|netfilter|ferm|shorewall6?)\b`)

var networkWords = lazyregexp.New(`\b(ip|ifconfig|ifdown|ifup|ifreload|route|nmcli|netplan|networkctl|wicked)\s`)

const routeGroups = unix.RTMGRP_LINK | unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV4_ROUTE | unix.RTMGRP_IPV4_RULE |
	unix.RTMGRP_IPV6_IFADDR | unix.RTMGRP_IPV6_ROUTE | 1<<(unix.RTNLGRP_IPV6_RULE-1)

// watchLive returns a function that notes which live state has changed so far, and one that ends the
// watch. A command line that names a tool counts at once, since it may act in the background or outlive this process.
func watchLive(dir string, t *wire.Task) (note, stop func()) {
	if os.Geteuid() != 0 {
		return func() {}, func() {}
	}
	mark := func(name string) { _ = os.WriteFile(filepath.Join(dir, name), nil, 0o600) } // fails once disarmed
	program := !t.Native || strings.HasPrefix(t.Module, "community.")                    // their natives leave all changes to Python
	switch t.Module[strings.LastIndexByte(t.Module, '.')+1:] {
	case "command", "shell", "raw":
		program = true
		if t.Args.Dict == nil {
			break
		}
		line := strings.NewReplacer(`\n`, " ", `\t`, " ", "'", " ").Replace(value.Repr(t.Args.Dict))
		if FirewallWords.MatchString(line) {
			mark(Firewall)
		}
		if networkWords.MatchString(line) {
			mark(Network)
		}
	case "iptables":
		program = true
	}
	rules, routes := listen(unix.NETLINK_NETFILTER, 1<<(unix.NFNLGRP_NFTABLES-1)), listen(unix.NETLINK_ROUTE, routeGroups)
	note = func() {
		if announced(rules) || program && legacyTables() {
			mark(Firewall)
		}
		if announced(routes) {
			mark(Network)
		}
	}
	return note, func() { _, _ = unix.Close(rules), unix.Close(routes) }
}

// listen returns a socket on which the kernel announces changes, or -1.
func listen(protocol int, groups uint32) int {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, protocol)
	if err != nil {
		return -1
	}
	_ = unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: groups}) // refused where nothing can be changed either
	return fd
}

// announced reports whether a socket of listen has received anything.
func announced(fd int) bool {
	_, _, err := unix.Recvfrom(fd, make([]byte, 1), unix.MSG_PEEK)
	return fd >= 0 && !errors.Is(err, unix.EAGAIN)
}

// legacyTables reports whether iptables-legacy is in use, whose changes the kernel does not announce.
func legacyTables() bool {
	v4, _ := os.ReadFile("/proc/net/ip_tables_names")
	v6, _ := os.ReadFile("/proc/net/ip6_tables_names")
	return len(v4)+len(v6) > 0
}
