package lockout

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/lockout/gate"
	"volant/wire"
)

const (
	searchPath    = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	commandWithin = time.Minute
)

// live is the state that decides whether the host can be reached, and that no file holds.
type live struct {
	Active []string `json:"active"` // the units of services that run
	// Tables has the firewall's tables by tool and name. A tool that failed is missing; one that is
	// not installed has no tables.
	Tables map[string]map[string]string `json:"tables"`
	// Network is nil if it could not be read.
	Network []setting `json:"network"`
}

func readLive(ctx context.Context) *live {
	l := &live{Active: activeUnits(ctx), Tables: map[string]map[string]string{}}
	for _, tool := range firewallTools {
		if tables, err := readTables(ctx, tool); err == nil {
			l.Tables[tool] = tables
		}
	}
	l.Network, _ = readNetwork(ctx) // restoreNetwork reports it
	return l
}

// service is a service that a login depends on.
type service struct {
	unit  string
	class string   // gate.Firewall, gate.Network or ""
	files []string // prefixes of its configuration
	// apply are the commands that load its configuration; none: the unit is restarted.
	apply []string
}

var (
	sshFiles = []string{"/etc/ssh/", "/etc/default/ssh", "/etc/sysconfig/sshd", "/etc/crypto-policies/", "/etc/systemd/system/ssh"}

	services = []service{
		{"systemd-networkd.service", gate.Network, []string{"/etc/netplan/"}, []string{"netplan apply"}},
		{"NetworkManager.service", gate.Network, []string{"/etc/netplan/"}, []string{"netplan apply"}},
		{"systemd-networkd.service", gate.Network, []string{"/etc/systemd/network"}, nil},
		{
			"NetworkManager.service", gate.Network,
			[]string{"/etc/NetworkManager/", "/etc/sysconfig/network"},
			[]string{"nmcli connection reload", "nmcli networking off", "nmcli networking on"},
		},
		{"networking.service", gate.Network, []string{"/etc/network/"}, nil},
		{"network.service", gate.Network, []string{"/etc/sysconfig/network"}, nil},
		{"firewalld.service", gate.Firewall, []string{"/etc/firewalld/"}, []string{"firewall-cmd --reload"}},
		{"ufw.service", gate.Firewall, []string{"/etc/ufw/", "/etc/default/ufw"}, nil},
		{"nftables.service", gate.Firewall, []string{"/etc/nftables", "/etc/sysconfig/nftables"}, nil},
		{"netfilter-persistent.service", gate.Firewall, []string{"/etc/iptables/"}, nil},
		{"iptables.service", gate.Firewall, []string{"/etc/sysconfig/iptables"}, nil},
		{"ip6tables.service", gate.Firewall, []string{"/etc/sysconfig/ip6tables"}, nil},
		{"ssh.socket", "", sshFiles, nil},
		{"sshd.socket", "", sshFiles, nil},
		{"ssh.service", "", sshFiles, nil},
		{"sshd.service", "", sshFiles, nil},
	}
)

// activeUnits returns the units of services that run, without aliases.
func activeUnits(ctx context.Context) (units []string) {
	args := []string{"list-units", "--plain", "--no-legend", "--full", "--state=active"}
	for _, s := range services {
		args = append(args, s.unit)
	}
	out, _ := run(ctx, "", "systemctl", args...) // arming fails later if systemctl does not work
	for line := range strings.Lines(out) {
		unit, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		units = append(units, unit)
	}
	return units
}

// reload makes services read the files that were restored, and starts those that have stopped. The
// undo repeats only what modules did, not commands. touched has the classes with restored changes.
func (l *live) reload(ctx context.Context, undone []wire.UndoItem, firewall, network bool) (items []wire.UndoItem, touched map[string]bool) {
	touched = map[string]bool{}
	restored := func(prefixes ...string) bool {
		return slices.ContainsFunc(undone, func(it wire.UndoItem) bool {
			return succeeded(it) && slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(it.Change.Name, p) })
		})
	}
	if restored("/etc/systemd/system", "/etc/ssh/") { // a generator may derive ssh.socket from sshd_config
		_, err := run(ctx, "", "systemctl", "daemon-reload")
		items = append(items, result(wire.ChangeReload, "systemd", err))
	}
	changed := map[string]bool{gate.Firewall: firewall, gate.Network: network}
	for _, s := range services {
		was, is := slices.Contains(l.Active, s.unit), slices.Contains(activeUnits(ctx), s.unit)
		stale := restored(s.files...)
		touched[s.class] = touched[s.class] || stale || restored(strings.TrimSuffix(s.unit, ".service"))
		// firewall-cmd changes rules that only the daemon can change back.
		stale = stale || s.unit == "firewalld.service" && firewall
		commands := s.apply
		switch {
		case !was && is && changed[s.class]:
			commands = []string{"systemctl stop " + s.unit}
		case !was, is && !stale, !is && s.class == gate.Firewall && !firewall:
			continue
		case !is || commands == nil:
			_, _ = run(ctx, "", "systemctl", "reset-failed", s.unit) // it may have reached its start limit
			commands = []string{"systemctl restart " + s.unit}
		}
		var failure error
		for _, command := range commands {
			words := strings.Fields(command)
			if _, err := run(ctx, "", words[0], words[1:]...); err != nil {
				failure = err
			}
		}
		items = append(items, result(wire.ChangeUnit, s.unit, failure))
	}
	return items, touched
}

// find returns the path of a system program, or "".
func find(name string) string {
	for dir := range strings.SplitSeq(searchPath, ":") {
		if st, err := os.Stat(filepath.Join(dir, name)); err == nil && !st.IsDir() {
			return filepath.Join(dir, name)
		}
	}
	return ""
}

// run runs a system program and returns its standard output.
func run(ctx context.Context, input, name string, args ...string) (string, error) {
	path := find(name)
	if path == "" {
		return "", fmt.Errorf("%s is not installed", name)
	}
	ctx, cancel := context.WithTimeout(ctx, commandWithin)
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env, cmd.Dir, cmd.WaitDelay = []string{"PATH=" + searchPath, "LC_ALL=C"}, "/", time.Second
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %.500s", name, strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return string(out), nil
}
