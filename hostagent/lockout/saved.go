package lockout

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"volant/hostagent/lockout/gate"
)

// compareWithin bounds the time for which warnings delay the reply to a confirmation.
const compareWithin = 2 * time.Second

var firewalldFiles = []string{
	firewalldDir + "firewalld.conf", firewalldDir + "direct.xml", zoneFragments,
	firewalldDir + "zones/*.xml", firewalldDir + "services/*.xml", firewalldDir + "policies/*.xml",
}

// savedPatterns match the files from which each class of live state is loaded.
var savedPatterns = map[string][]string{
	gate.Firewall: append([]string{
		"/etc/nftables.conf", "/etc/nftables*/*", "/etc/sysconfig/nftables.conf",
		"/etc/iptables/rules.v[46]", "/etc/sysconfig/ip*tables", "/etc/ufw/*.rules",
	}, firewalldFiles...),
	gate.Network: {
		netplanDir + "*.yaml", "/etc/systemd/network/*", "/etc/systemd/network/*/*.conf",
		"/etc/NetworkManager/system-connections/*", "/etc/network/interfaces", "/etc/network/interfaces.d/*",
		"/etc/sysconfig/network*/ifcfg-*", "/etc/sysconfig/network*/*route*",
	},
}

// saved is the configuration of the firewall and the network in files. A new login tests it only
// once it is loaded.
type saved struct {
	Digests   map[string]map[string]string `json:"digests"`   // by class and path
	Firewalld map[string]string            `json:"firewalld"` // contents by path
}

func (h *host) readSaved() saved {
	s := saved{Digests: map[string]map[string]string{}, Firewalld: h.readFiles(firewalldFiles...)}
	for class, patterns := range savedPatterns {
		s.Digests[class] = map[string]string{}
		for path, text := range h.readFiles(patterns...) {
			s.Digests[class][path] = fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
		}
	}
	return s
}

// armedState returns the files and the live state at arming. The latter is nil if they are unknown.
func (h *host) armedState(id string) (saved, *live) {
	g := &guard{host: h, ID: id}
	files, state := saved{}, new(live)
	if h.guardDir(id) == "" || readJSON(g.file(savedFile), &files) != nil || readJSON(g.file(liveFile), state) != nil {
		return saved{}, nil
	}
	return files, state
}

// untestedFiles returns a warning for each class whose files have changed without its live state.
func (h *host) untestedFiles(ctx context.Context, files saved, state *live) (warnings []string) {
	ctx, cancel := context.WithTimeout(ctx, compareWithin)
	defer cancel()

	now := h.readSaved()
	for _, class := range []string{gate.Firewall, gate.Network} {
		changed := changedPaths(files.Digests[class], now.Digests[class])
		if len(changed) == 0 || !h.hasLiveState(ctx, class, state) {
			continue
		}

		names := changed[0]
		if len(changed) > 1 {
			names += fmt.Sprintf(" and %d more", len(changed)-1)
		}
		const text = "Saved %s settings changed (%s), but the live state did not. The new login has not tested settings that are not loaded."
		warnings = append(warnings, fmt.Sprintf(text, class, names))
	}
	return warnings
}

// hasLiveState reports whether one class of live state is known to be as in state.
func (h *host) hasLiveState(ctx context.Context, class string, state *live) bool {
	if class == gate.Firewall {
		return reflect.DeepEqual(h.readFirewall(ctx), state.Tables)
	}
	network, err := h.readNetwork(ctx)
	return err == nil && slices.Equal(network, state.Network)
}

func changedPaths(before, after map[string]string) []string {
	all := map[string]string{}
	maps.Copy(all, before)
	maps.Copy(all, after)
	maps.DeleteFunc(all, func(path, _ string) bool { return before[path] == after[path] })
	return slices.Sorted(maps.Keys(all))
}
