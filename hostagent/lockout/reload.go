package lockout

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/hostagent/lockout/gate"
	"volant/hostagent/unitfile"
	"volant/wire"
)

// settleWithin bounds the wait for a network manager that applies its files in the background.
const settleWithin = 10 * time.Second

// service is a service that a login depends on.
type service struct {
	unit  string
	class string   // gate.Firewall, gate.Network or ""
	files []string // prefixes of its configuration
	// load makes the running service follow its files, and disturbs as little as it can. stale says
	// that the revert has restored some of them. Otherwise the run has changed the service's class.
	load func(r *reloader, ctx context.Context, unit string, stale bool)
}

var managers = []service{
	{"systemd-networkd.service", gate.Network, []string{"/etc/systemd/network", netplanDir}, (*reloader).networkd},
	{managerUnit, gate.Network, []string{"/etc/NetworkManager/", scriptsDir, netplanDir}, (*reloader).networkManager},
	{"networking.service", gate.Network, []string{"/etc/network/"}, (*reloader).ifupdown},
	{"network.service", gate.Network, []string{"/etc/sysconfig/network"}, (*reloader).networkScripts},
	{"wicked.service", gate.Network, []string{"/etc/sysconfig/network/", "/etc/wicked/"}, (*reloader).wicked},
}

var services = append(slices.Clone(managers), []service{
	{firewalldUnit, gate.Firewall, []string{"/etc/firewalld/"}, (*reloader).firewalld},
	{"ufw.service", gate.Firewall, []string{"/etc/ufw/", "/etc/default/ufw"}, (*reloader).restartIfStale},
	{"nftables.service", gate.Firewall, []string{"/etc/nftables", "/etc/sysconfig/nftables"}, (*reloader).ruleFiles},
	{"netfilter-persistent.service", gate.Firewall, []string{"/etc/iptables/"}, (*reloader).ruleFiles},
	{"iptables.service", gate.Firewall, []string{"/etc/sysconfig/iptables"}, (*reloader).ruleFiles},
	{"ip6tables.service", gate.Firewall, []string{"/etc/sysconfig/ip6tables"}, (*reloader).ruleFiles},
	{"sssd.service", "", []string{"/etc/sssd/"}, (*reloader).restartIfStale},
}...)

// selfStarting are the services that their packages enable, and that act without any file of the
// run. The first stage leaves the package, so the next boot would lock the login out again.
var selfStarting = []string{firewalldUnit, managerUnit}

func (h *host) startsAtBoot(unit string) bool { return exists(h.path(unitfile.WantsDir, unit)) }

// otherManagers are patterns of the units of network managers that a revert cannot reload.
var otherManagers = []string{"connman.service", "dhcpcd.service", "dhcpcd@*.service", "netctl*.service"}

func isOtherManager(unit string) bool { return matchesAny(otherManagers, unit) }

// activeUnits returns the units of services that run, without aliases.
func (h *host) activeUnits(ctx context.Context) (units []string) {
	args := slices.Concat([]string{"systemctl", "list-units", "--plain", "--no-legend", "--full", "--state=active"}, sshUnits, otherManagers)
	for _, s := range services {
		args = append(args, s.unit)
	}
	out, _ := h.run(ctx, "", args...) // the trial reports it
	for line := range strings.Lines(out) {
		unit, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		units = append(units, unit)
	}
	return units
}

// reloader makes services read the files that were restored, and starts those that have stopped.
// The undo repeats only what modules did, not commands.
type reloader struct {
	*live
	restored func(prefixes ...string) bool // see guard.restored
	byRun    map[string]bool               // the classes that the run may have changed
	files    map[string]string             // see readNetworkFiles
	items    []wire.UndoItem
}

// reload runs a reloader. It adds the classes with restored changes to changed.
func (l *live) reload(ctx context.Context, restored func(prefixes ...string) bool, changed map[string]bool) []wire.UndoItem {
	r := &reloader{live: l, restored: restored, byRun: maps.Clone(changed)}
	if restored("/etc/systemd/system", "/etc/ssh/") { // a generator may derive ssh.socket from sshd_config
		_, err := l.run(ctx, "", "systemctl", "daemon-reload")
		r.items = append(r.items, result(wire.ChangeReload, "systemd", err))
	}
	r.netplan(ctx)
	r.files = l.readNetworkFiles()

	active := l.activeUnits(ctx)
	for _, s := range services {
		stale := restored(s.files...)
		changed[s.class] = changed[s.class] || stale || restored(strings.TrimSuffix(s.unit, ".service"))

		steps := len(r.items)
		r.follow(ctx, s, slices.Contains(active, s.unit), stale)
		if len(r.items) == steps {
			continue
		}
		if s.class == gate.Network {
			changed[s.class] = true
			r.settle(ctx)
		}
		active = l.activeUnits(ctx)
	}
	r.sshd(ctx, active)
	return r.items
}

// follow brings one service back to its state before the run.
func (r *reloader) follow(ctx context.Context, s service, active, stale bool) {
	wasActive := slices.Contains(r.Active, s.unit)
	ofRun := r.byRun[s.class]
	switch {
	case !wasActive && active && ofRun:
		r.act(ctx, s.unit, wire.UndoStopped, "systemctl", "stop", s.unit)
		if slices.Contains(r.Disabled, s.unit) && r.startsAtBoot(s.unit) {
			r.act(ctx, s.unit, wire.UndoStopped, "systemctl", "disable", s.unit)
		}
	case !wasActive, !active && s.class == gate.Firewall && !ofRun:
	case !active:
		r.restart(ctx, s.unit)
		if s.unit == managerUnit { // it does not activate every profile by itself
			s.load(r, ctx, s.unit, stale)
		}
	case stale || ofRun:
		s.load(r, ctx, s.unit, stale)
	}
}

// note adds what was done to a service or an interface.
func (r *reloader) note(name string, action wire.UndoAction, err error) {
	it := result(wire.ChangeUnit, name, err)
	if err == nil {
		it.Action = action
	}
	r.items = append(r.items, it)
}

// act runs a command and notes it.
func (r *reloader) act(ctx context.Context, name string, action wire.UndoAction, args ...string) {
	_, err := r.run(ctx, "", args...)
	r.note(name, action, err)
}

func (r *reloader) restart(ctx context.Context, unit string) {
	_, _ = r.run(ctx, "", "systemctl", "reset-failed", unit) // it may have reached its start limit
	r.act(ctx, unit, wire.UndoRestarted, "systemctl", "restart", unit)
}

func (r *reloader) restartIfStale(ctx context.Context, unit string, stale bool) {
	if stale {
		r.restart(ctx, unit)
	}
}

// ruleFiles restarts a service that loads rules only if they cannot be restored otherwise. It
// would first remove all rules, including those of Docker and libvirt.
func (r *reloader) ruleFiles(ctx context.Context, unit string, stale bool) {
	if !stale {
		return
	}
	tables := r.restore(ctx, map[string]bool{gate.Firewall: true})
	if slices.ContainsFunc(tables, remains) {
		r.restart(ctx, unit)
		return
	}
	r.items = append(r.items, finalResults(nil, tables)...)
}

// settle waits until the network state has not changed for a second.
func (r *reloader) settle(ctx context.Context) {
	last, _ := r.readNetwork(ctx) // restoreNetwork reports it
	for waited := time.Duration(0); waited < settleWithin && r.clock.sleep(ctx, time.Second) == nil; waited += time.Second {
		now, _ := r.readNetwork(ctx)
		if slices.Equal(now, last) {
			return
		}
		last = now
	}
}
