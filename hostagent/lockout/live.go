package lockout

import (
	"context"
	"io/fs"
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
	// Disabled are those of selfStarting that did not start at boot.
	Disabled []string `json:"disabled,omitempty"`
	// Tables has the firewall's tables by tool and name. A tool that failed is missing; one that is
	// not installed has no tables.
	Tables map[string]map[string]string `json:"tables"`
	// Zones is the runtime configuration of firewalld. It is nil if that does not run.
	Zones []zoneEntry `json:"zones,omitempty"`
	// Network is nil if it could not be read.
	Network []setting   `json:"network"`
	VLANs   vlanFilters `json:"vlans,omitempty"`
	// Connections are the profiles that NetworkManager has activated, and not only found.
	Connections []activeProfile `json:"connections,omitempty"`
	// Interfaces are those of ifupdown. Ifreload says that the host has ifupdown2 instead.
	Interfaces []upInterface `json:"interfaces,omitempty"`
	Ifreload   bool          `json:"ifreload,omitempty"`

	armed         *live // without the additions of others; see guard.wantedLive
	left          leftNetwork
	profileCopies string // see guard.profileCopies
}

func (h *host) readLive(ctx context.Context) *live {
	l := &live{host: h, Active: h.activeUnits(ctx), Tables: h.readFirewall(ctx)}
	l.Disabled = slices.DeleteFunc(slices.Clone(selfStarting), h.startsAtBoot)
	if slices.Contains(l.Active, firewalldUnit) {
		l.Zones, _ = h.readZones(ctx) // without them, the revert reloads firewalld
	}
	if slices.Contains(l.Active, managerUnit) {
		profiles, _ := h.readProfiles(ctx) // the trial reports it
		l.Connections = slices.DeleteFunc(profiles, func(p activeProfile) bool { return !p.connected() })
	}
	if slices.Contains(l.Active, "networking.service") {
		_, err := h.run(ctx, "", "ifreload", "--version")
		l.Interfaces, l.Ifreload = h.readUpInterfaces(), err == nil
	}
	l.Network, _ = h.readNetwork(ctx) // restoreNetwork reports it
	l.VLANs = readVLANs(ctx, h)
	return l
}

// restore restores the classes of state that have changed.
func (l *live) restore(ctx context.Context, changed map[string]bool) (items []wire.UndoItem) {
	if changed[gate.Network] {
		items = append(l.restoreNetwork(ctx), l.restoreVLANs(ctx)...)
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
