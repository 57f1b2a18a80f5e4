package lockout

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/hostagent/lockout/gate"
)

// compareWithin bounds the time for which warnings delay the reply to a confirmation.
const compareWithin = 2 * time.Second

var firewalldFiles = []string{
	firewalldDir + "firewalld.conf", firewalldDir + "direct.xml", zoneFragments,
	firewalldDir + "zones/*.xml", firewalldDir + "services/*.xml", firewalldDir + "policies/*.xml",
}

// maxNames is the number of bytes after which a warning counts files instead of naming them.
const maxNames = 200

const socketClass = "SSH socket"

// savedPatterns match the files from which each class of live state is loaded.
var savedPatterns = map[string][]string{
	gate.Firewall: slices.Concat([]string{
		"/etc/nftables*", "/etc/nftables*/*", "/etc/nftables*/*/*", "/etc/sysconfig/nftables.conf",
		"/etc/iptables*", "/etc/ip6tables*", "/etc/iptables/*", "/etc/sysconfig/ip*tables", "/etc/sysconfig/ipset",
		"/etc/ufw/*", "/etc/default/ufw", firewalldDir + "*/*.xml",
	}, firewalldFiles, unitPatterns(unitsOf(gate.Firewall)...)),
	gate.Network: append([]string{
		netplanDir + "*.yaml", "/etc/systemd/network/*", "/etc/systemd/network/*/*.conf",
		"/etc/NetworkManager/system-connections/*", "/etc/NetworkManager/*.conf", "/etc/NetworkManager/conf.d/*",
		"/etc/network/interfaces", "/etc/network/interfaces.d/*",
		"/etc/sysconfig/network", "/etc/sysconfig/network*/ifcfg-*", "/etc/sysconfig/network*/*route*", "/etc/sysconfig/network*/*rule*",
	}, unitPatterns(unitsOf(gate.Network)...)...),
	socketClass: unitPatterns("ssh.socket", "sshd.socket"),
}

// rulesets has the tool of each file that holds a complete set of rules.
var rulesets = map[string]string{
	"/etc/nftables.conf": "nft", "/etc/sysconfig/nftables.conf": "nft",
	"/etc/iptables/rules.v4": "iptables", "/etc/sysconfig/iptables": "iptables",
	"/etc/iptables/rules.v6": "ip6tables", "/etc/sysconfig/ip6tables": "ip6tables",
}

func unitsOf(class string) (units []string) {
	for _, s := range services {
		if s.class == class {
			units = append(units, s.unit)
		}
	}
	return units
}

// unitPatterns match the files that replace, amend or enable units.
func unitPatterns(units ...string) (patterns []string) {
	const dir = "/etc/systemd/system/"
	for _, unit := range units {
		patterns = append(patterns, dir+unit, dir+unit+".d/*.conf", dir+"*.wants/"+unit)
	}
	return patterns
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

// armedFiles returns the files at arming, or the zero value if they are unknown.
func (h *host) armedFiles(id string) (files saved) {
	g := &guard{host: h, ID: id}
	if h.guardDir(id) == "" || readJSON(g.file(savedFile), &files) != nil {
		return saved{}
	}
	return files
}

// untestedFiles returns warnings that name the changed files, except those known to be loaded. A
// change of the live state is no evidence of that: it may have another cause, or precede an edit.
func (h *host) untestedFiles(ctx context.Context, armed saved) (warnings []string) {
	if armed.Digests == nil {
		return []string{"Not tested: saved firewall and network settings, because their earlier state cannot be read."}
	}
	ctx, cancel := context.WithTimeout(ctx, compareWithin)
	defer cancel()

	now := h.readSaved()
	for _, class := range []string{gate.Firewall, gate.Network, socketClass} {
		changed := changedPaths(armed.Digests[class], now.Digests[class])
		changed = slices.DeleteFunc(changed, func(path string) bool { return h.isLoaded(ctx, path) })
		if len(changed) > 0 {
			const text = "Not tested: saved %s settings (%s). The new login tests only the live state; unless the run loaded them, a reload or reboot may lock you out."
			warnings = append(warnings, fmt.Sprintf(text, class, listPaths(changed)))
		}
	}
	return warnings
}

// isLoaded reports whether a file is known to have exactly the live rules of its tool.
func (h *host) isLoaded(ctx context.Context, path string) bool {
	tool := rulesets[path]
	if tool == "" {
		return false
	}

	text := h.readFiles(path)[path]
	if tool == "nft" { // loading it in a new network namespace gives the form that nft lists
		var err error
		text, err = h.run(ctx, "", "unshare", "--net", "sh", "-c", `PATH=$PATH:/usr/sbin:/sbin; nft -f "$0" && nft -s list ruleset`, path)
		if err != nil {
			return false
		}
	}
	tables, err := h.readTables(ctx, tool)
	return err == nil && len(tables) > 0 && maps.Equal(splitTables(text), tables)
}

func listPaths(paths []string) string {
	size := 0
	for i, path := range paths {
		if size += len(path); i > 0 && size > maxNames {
			return fmt.Sprintf("%s and %d more", strings.Join(paths[:i], ", "), len(paths)-i)
		}
	}
	return strings.Join(paths, ", ")
}

func changedPaths(before, after map[string]string) []string {
	all := map[string]string{}
	maps.Copy(all, before)
	maps.Copy(all, after)
	maps.DeleteFunc(all, func(path, _ string) bool { return before[path] == after[path] })
	return slices.Sorted(maps.Keys(all))
}
