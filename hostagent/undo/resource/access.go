package resource

import (
	"path"
	"slices"
	"strings"

	"volant/wire"
)

// accessFiles are the prefixes of the files that decide who can reach the host.
var accessFiles = []string{
	"/etc/ssh/", "/etc/default/ssh", "/etc/sysconfig/sshd", "/etc/hosts.allow", "/etc/hosts.deny",
	"/etc/pam.", "/etc/security/", "/etc/authselect/", "/etc/nologin", "/run/nologin",
	"/var/lib/authselect/", "/var/lib/pam/", "/usr/share/pam-configs/",
	"/etc/sudo", "/etc/doas", "/etc/nsswitch.conf", "/etc/sssd/",
	"/etc/passwd", "/etc/shadow", "/etc/group", "/etc/gshadow",
	"/etc/ufw/", "/etc/default/ufw", "/etc/firewalld/", "/etc/nftables", "/etc/iptables/", "/etc/fail2ban/",
	"/etc/sysconfig/nftables", "/etc/sysconfig/iptables", "/etc/sysconfig/ip6tables",
	"/etc/network/", "/etc/netplan/", "/etc/NetworkManager/", "/etc/systemd/network", "/etc/sysconfig/network",
	"/etc/iproute2/", "/etc/dhcpcd.conf", "/etc/wireguard/",
}

// accessServices are the services that apply those files.
var accessServices = []string{
	"ssh", "sshd", "sssd",
	"ufw", "firewalld", "nftables", "netfilter-persistent", "iptables", "ip6tables", "fail2ban",
	"network", "networking", "NetworkManager", "systemd-networkd", "ifup", "dhcpcd", "wicked", "wg-quick",
}

// accessParameters are the prefixes of the kernel parameters of network interfaces.
var accessParameters = []string{"net.ipv4.conf.", "net.ipv6.conf."}

// DecidesAccess reports whether a resource is state of the firewall, the network, sshd, PAM, sudo
// or an account.
func DecidesAccess(kind wire.ChangeKind, name string) bool {
	begins := func(prefix string) bool { return strings.HasPrefix(name+"/", prefix) }
	switch kind {
	case wire.ChangeUser, wire.ChangePassword, wire.ChangeGroup, wire.ChangeFirewalld:
		return true
	case wire.ChangeUnit, wire.ChangeRestart, wire.ChangeReload:
		return isAccessService(path.Base(name))
	case wire.ChangeSysctl:
		return slices.ContainsFunc(accessParameters, begins)
	case wire.ChangeFile:
		hasKeys := strings.Contains(name, "/authorized_keys") || path.Base(name) == ".ssh"
		_, unit, _ := strings.Cut(name, "/systemd/system/")
		ofService := slices.ContainsFunc(strings.Split(unit, "/"), isAccessService)
		return hasKeys || ofService || slices.ContainsFunc(accessFiles, begins)
	default:
		return false
	}
}

func isAccessService(unit string) bool {
	for _, suffix := range []string{".d", ".service", ".socket"} {
		unit = strings.TrimSuffix(unit, suffix)
	}
	unit, _, _ = strings.Cut(unit, "@")
	return slices.Contains(accessServices, unit)
}
