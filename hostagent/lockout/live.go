package lockout

import (
	"cmp"
	"context"
	"io/fs"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/lockout/gate"
	"volant/wire"
)

// live is the state that decides whether the host can be reached, and that no file holds.
type live struct {
	*host  `json:"-"`
	Active []string `json:"active"` // the units of services that run
	// Tables has the firewall's tables by tool and name. A tool that failed is missing; one that is
	// not installed has no tables.
	Tables map[string]map[string]string `json:"tables"`
	// Zones is the runtime configuration of firewalld. It is nil if that does not run.
	Zones []zoneEntry `json:"zones,omitempty"`
	// Network is nil if it could not be read.
	Network []setting `json:"network"`

	armed *live // without the additions of others; see guard.wantedLive
}

func (h *host) readLive(ctx context.Context) *live {
	l := &live{host: h, Active: h.activeUnits(ctx), Tables: h.readFirewall(ctx)}
	if slices.Contains(l.Active, firewalldUnit) {
		l.Zones, _ = h.readZones(ctx) // without them, the revert reloads firewalld
	}
	l.Network, _ = h.readNetwork(ctx) // restoreNetwork reports it
	return l
}

// restore restores the classes of state that have changed.
func (l *live) restore(ctx context.Context, changed map[string]bool) (items []wire.UndoItem) {
	if changed[gate.Network] {
		items = l.restoreNetwork(ctx)
	}
	if changed[gate.Firewall] {
		items = append(items, l.restoreZones(ctx)...)
		tables := l.restoreFirewall(ctx)
		if slices.ContainsFunc(tables, remains) && !reflect.DeepEqual(l.Tables, l.armed.Tables) {
			l.Tables = l.armed.Tables // a rule of others may need a chain of the run
			tables = finalResults(tables, l.restoreFirewall(ctx))
		}
		items = append(items, tables...)
	}
	return items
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
		{firewalldUnit, gate.Firewall, []string{"/etc/firewalld/"}, []string{"firewall-cmd --reload"}},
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
func (h *host) activeUnits(ctx context.Context) (units []string) {
	args := []string{"systemctl", "list-units", "--plain", "--no-legend", "--full", "--state=active"}
	for _, s := range services {
		args = append(args, s.unit)
	}
	out, _ := h.run(ctx, "", args...) // arming fails later if systemctl does not work
	for line := range strings.Lines(out) {
		unit, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		units = append(units, unit)
	}
	return units
}

// restored returns a function that reports whether the revert has restored something whose name has one of some
// prefixes. If the stores have left out items, it also looks for files that changed since the decision to revert.
func (g *guard) restored(ctx context.Context, undone []wire.UndoItem) func(prefixes ...string) bool {
	return func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool {
			listed := slices.ContainsFunc(undone, func(it wire.UndoItem) bool { return succeeded(it) && strings.HasPrefix(it.Change.Name, prefix) })
			return listed || g.omitted > 0 && filepath.IsAbs(prefix) && g.changedSinceDecision(ctx, prefix)
		})
	}
}

// changedSinceDecision reports whether a file whose path has a prefix is newer than the closed gate. It
// returns true if it cannot tell.
func (g *guard) changedSinceDecision(ctx context.Context, prefix string) bool {
	var decision unix.Stat_t
	changed := unix.Lstat(g.file(gate.Closed), &decision) != nil
	pattern := g.path(prefix)
	if !strings.HasSuffix(prefix, "/") {
		pattern += "*"
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	done := make(chan bool, 1)
	go func() { // ends with the search, which a file server may block
		roots, _ := filepath.Glob(pattern) // the pattern is valid
		for _, root := range roots {
			_ = filepath.WalkDir(root, func(path string, _ fs.DirEntry, _ error) error {
				var st unix.Stat_t
				changed = changed || unix.Lstat(path, &st) == nil && st.Ctim.Nano() >= decision.Ctim.Nano()
				return nil
			})
		}
		done <- changed
	}()
	select {
	case found := <-done:
		return found
	case <-ctx.Done():
		return true
	}
}

// reload makes services read the files that were restored, and starts those that have stopped. The undo
// repeats only what modules did, not commands. It adds the classes with restored changes to changed.
func (l *live) reload(ctx context.Context, restored func(prefixes ...string) bool, changed map[string]bool) (items []wire.UndoItem) {
	if restored("/etc/systemd/system", "/etc/ssh/") { // a generator may derive ssh.socket from sshd_config
		_, err := l.run(ctx, "", "systemctl", "daemon-reload")
		items = append(items, result(wire.ChangeReload, "systemd", err))
	}
	byRun, active := maps.Clone(changed), l.activeUnits(ctx)
	for _, s := range services {
		was, is := slices.Contains(l.Active, s.unit), slices.Contains(active, s.unit)
		stale := restored(s.files...)
		changed[s.class] = changed[s.class] || stale || restored(strings.TrimSuffix(s.unit, ".service"))
		if s.unit == firewalldUnit && was && byRun[gate.Firewall] {
			stale = stale || !l.sameFirewalldRules(ctx)
		}
		commands, action := s.apply, wire.UndoReloaded
		switch {
		case !was && is && byRun[s.class]:
			commands, action = []string{"systemctl stop " + s.unit}, wire.UndoStopped
		case !was, is && !stale, !is && s.class == gate.Firewall && !byRun[gate.Firewall]:
			continue
		case !is || commands == nil:
			_, _ = l.run(ctx, "", "systemctl", "reset-failed", s.unit) // it may have reached its start limit
			commands, action = []string{"systemctl restart " + s.unit}, wire.UndoRestarted
		}
		var failure error
		for _, line := range commands {
			_, err := l.run(ctx, "", strings.Fields(line)...)
			failure = cmp.Or(failure, err)
		}
		it := result(wire.ChangeUnit, s.unit, failure)
		if failure == nil {
			it.Action = action
		}
		items, active = append(items, it), l.activeUnits(ctx)
	}
	return items
}
