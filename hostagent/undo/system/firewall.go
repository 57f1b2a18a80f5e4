package system

import (
	"context"
	"os"
	"strings"

	"volant/hostagent/undo/resource"
)

// Firewall is a program that loads the kernel's rules from files.
type Firewall struct {
	Name  string   // also that of its service
	Files []string // prefixes of its configuration
}

// Firewalls are the firewalls whose rules follow their restored files.
var Firewalls = []Firewall{
	{UFWName, []string{"/etc/ufw/", "/etc/default/ufw"}},
	{FirewalldName, []string{"/etc/firewalld/"}},
	{"nftables", []string{"/etc/nftables", "/etc/sysconfig/nftables"}},
	{"netfilter-persistent", []string{"/etc/iptables/"}},
	{"iptables", []string{"/etc/sysconfig/iptables"}},
	{"ip6tables", []string{"/etc/sysconfig/ip6tables"}},
}

// The name of ufw, and the file that turns it on.
const (
	UFWName   = "ufw"
	UFWConfig = "/etc/ufw/ufw.conf"
)

const ufwInit = "/lib/ufw/ufw-init"

// UFWEnabled reports whether the content of UFWConfig turns ufw on.
func UFWEnabled(conf []byte) (enabled bool) {
	for _, line := range lines(string(conf)) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(line), "ENABLED="); ok {
			enabled = strings.EqualFold(strings.Trim(value, `"'`), "yes")
		}
	}
	return enabled
}

// Reload makes the kernel's rules those of the files. It returns resource.ErrNotRunning for a firewall that is off.
// firewalld keeps those of runtime that it still has.
func (f Firewall) Reload(ctx context.Context, check bool, runtime []FirewalldRule) error {
	if f.Name == UFWName {
		return reloadUFW(ctx, check)
	}
	switch state, _, err := serviceState(ctx, f.Name); {
	case err != nil:
		return err
	case state != running:
		return resource.ErrNotRunning
	case check:
		return nil
	case f.Name == FirewalldName:
		daemon := Firewalld(FirewallCmd)
		return daemon.Reload(ctx, daemon.present(ctx, runtime))
	case f.Name == "netfilter-persistent": // its unit cannot reload
		return act(ctx, "netfilter-persistent", "reload")
	}
	return start(ctx, f.Name, "reload")
}

// ufw describes the module of that name. The kernel's rules follow these files.
func (a arguments) ufw() (changes []resource.Change, described bool) {
	for _, file := range []string{UFWConfig, "/etc/ufw/user.rules", "/etc/ufw/user6.rules", "/etc/default/ufw"} {
		changes = append(changes, linkedFile(file)...)
	}
	if state := a.text("state"); state == "enabled" || state == "reloaded" {
		changes = append(changes, SysctlFile("/etc/ufw/sysctl.conf")...)
	}
	return changes, true
}

// reloadUFW follows ufw.conf, because the command ufw turns the firewall on and off without its service.
func reloadUFW(ctx context.Context, check bool) error {
	if _, err := os.Stat(ufwInit); err != nil {
		return resource.ErrNotRunning
	}
	if check {
		return nil
	}
	conf, err := readSmall(UFWConfig)
	if err != nil {
		return err
	}
	enabled := UFWEnabled(conf.Data)
	_, err = query(ctx, ufwInit, "status")
	switch loaded := err == nil; {
	case enabled && loaded:
		return act(ctx, ufwInit, "force-reload")
	case enabled:
		return act(ctx, ufwInit, "start")
	case loaded:
		return act(ctx, ufwInit, "force-stop")
	}
	return resource.ErrNotRunning
}
