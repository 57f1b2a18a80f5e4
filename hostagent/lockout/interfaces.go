package lockout

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/wire"
)

const (
	netplanDir = "/etc/netplan/"
	scriptsDir = "/etc/sysconfig/network-scripts/"
	stateOfUp  = "/run/network/ifstate" // of ifupdown; each interface also has ifstate.NAME

	stanzaPrefix = "iface " // of the keys of readNetworkFiles that are not paths
)

// netplanServices are patterns of what netplan generates for Wi-Fi and Open vSwitch.
var netplanServices = []string{"/run/netplan/wpa-*", "/run/systemd/system/netplan-*.service"}

// leftNetwork is the network configuration that the run has left.
type leftNetwork struct {
	Files map[string]string `json:"files"` // see readNetworkFiles
	// Ports are the links, such as those of guests, that have appeared on a bridge since arming.
	Ports []setting   `json:"ports,omitempty"`
	VLANs vlanFilters `json:"vlans,omitempty"` // of those links
}

// readLeft returns the leftNetwork of the revert's first attempt.
func (g *guard) readLeft(ctx context.Context, before *live) (left leftNetwork) {
	if readJSON(g.file(leftFile), &left) == nil {
		return left
	}

	left.Files = g.readNetworkFiles()
	now, _ := g.readNetwork(ctx) // restoreNetwork reports it
	for _, s := range now {
		_, master, isPort := strings.Cut(s.Add, " master ")
		if isPort && onNewLink(before.Network, s) && hasLink(before.Network, master) {
			left.Ports = append(left.Ports, s)
		}
	}
	left.VLANs = readVLANs(ctx, g.host)
	maps.DeleteFunc(left.VLANs, func(link string, _ []string) bool { return !hasLink(left.Ports, link) })
	_ = g.writeJSON(g.file(leftFile), &left, 0o600) // the disk may be full
	return left
}

// readNetworkFiles returns a digest of each file that configures one interface, by its path, and
// of each stanza of ifupdown.
func (h *host) readNetworkFiles() map[string]string {
	digest := func(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }
	digests := map[string]string{}
	for path, text := range h.readFiles(append([]string{"/etc/NetworkManager/system-connections/*", volatileProfiles + "*", scriptsDir + "*"}, netplanServices...)...) {
		digests[path] = digest(text)
	}

	files := h.readFiles("/etc/network/interfaces*", "/etc/network/interfaces*/*")
	for _, path := range slices.Sorted(maps.Keys(files)) {
		for name, text := range parseStanzas(files[path]) {
			digests[stanzaPrefix+name] += digest(text)
		}
	}
	return digests
}

// readFiles returns the content of the regular files that match some patterns, by their paths.
func (h *host) readFiles(patterns ...string) map[string]string {
	files := map[string]string{}
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(h.path(pattern)) // the pattern is valid
		for _, path := range paths {
			if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() || st.Size() > maxStoreIO {
				continue
			}
			text, _ := os.ReadFile(path) // then it counts as empty
			files[filepath.Join("/", strings.TrimPrefix(path, h.root))] = string(text)
		}
	}
	return files
}

// parseStanzas returns the settings of each interface in a file of ifupdown.
func parseStanzas(text string) map[string]string {
	stanzas := map[string]string{}
	name := ""
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		switch {
		case len(words) == 0 || words[0][0] == '#':
			continue
		case words[0] == "iface" && len(words) > 1:
			name = words[1]
		case words[0] == "auto", words[0] == "mapping", strings.HasPrefix(words[0], "allow-"), strings.HasPrefix(words[0], "source"):
			name = ""
		}
		if name != "" {
			stanzas[name] += strings.Join(words, " ") + "\n"
		}
	}
	return stanzas
}

// changedFiles returns the keys of readNetworkFiles whose content the revert has changed.
func (r *reloader) changedFiles() []string {
	all := maps.Clone(r.files)
	maps.Copy(all, r.left.Files)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(key string) bool { return r.files[key] == r.left.Files[key] })
}

// netplan generates the files of systemd-networkd and NetworkManager again. Only Wi-Fi and Open
// vSwitch need netplan apply, which stops NetworkManager and flushes its devices.
func (r *reloader) netplan(ctx context.Context) {
	if !r.restored(netplanDir) {
		return
	}
	_, err := r.run(ctx, "", "netplan", "generate")
	if errors.Is(err, errNotInstalled) {
		return
	}
	r.items = append(r.items, result(wire.ChangeExternal, "netplan generate", err))

	r.files = r.readNetworkFiles()
	if slices.ContainsFunc(r.changedFiles(), func(path string) bool { return matchesAny(netplanServices, path) }) {
		r.act(ctx, "all interfaces of netplan", wire.UndoRestarted, "netplan", "apply")
	}
}

// networkd reloads systemd-networkd, which then configures only the links whose files have changed.
func (r *reloader) networkd(ctx context.Context, unit string, stale bool) {
	if !stale {
		return
	}
	if !r.restored("/etc/systemd/networkd.conf") {
		if _, err := r.run(ctx, "", "networkctl", "reload"); err == nil { // since systemd 244
			r.note(unit, wire.UndoReloaded, nil)
			return
		}
	}
	r.restart(ctx, unit)
}

// wicked configures only the interfaces whose files have changed.
func (r *reloader) wicked(ctx context.Context, unit string, stale bool) {
	if stale {
		r.act(ctx, unit, wire.UndoReloaded, "wicked", "ifreload", "all")
	}
}

// upInterface is an interface that ifupdown has brought up.
type upInterface struct {
	Name   string `json:"name"`
	Stanza string `json:"stanza"`
	Since  int64  `json:"since"` // Unix nanoseconds; 0 is unknown
}

func (h *host) readUpInterfaces() (list []upInterface) {
	for line := range strings.Lines(h.readFiles(stateOfUp)[stateOfUp]) {
		name, stanza, _ := strings.Cut(strings.TrimSpace(line), "=")
		up := upInterface{Name: name, Stanza: stanza}
		if st, err := os.Stat(h.path(stateOfUp + "." + name)); err == nil {
			up.Since = st.ModTime().UnixNano()
		}
		list = append(list, up)
	}
	return list
}

// ifupdown restarts the interfaces that are down, or that were brought up with a stanza of the run.
// A restart of its service would delete every bridge.
func (r *reloader) ifupdown(ctx context.Context, unit string, stale bool) {
	if stale && r.Ifreload { // ifupdown2 applies only the differences
		r.act(ctx, unit, wire.UndoReloaded, "ifreload", "--all")
		return
	}

	changed, now := r.changedFiles(), r.readUpInterfaces()
	var others []upInterface
	for _, was := range r.Interfaces {
		down := !slices.ContainsFunc(now, func(up upInterface) bool { return up.Name == was.Name })
		untouched := was.Since != 0 && slices.Contains(now, was)
		if down || (!untouched && slices.Contains(changed, stanzaPrefix+was.Stanza)) {
			r.cycle(ctx, was.Name, "--force", was.Name+"="+was.Stanza)
		} else {
			others = append(others, was)
		}
	}

	network, err := r.readNetwork(ctx)
	for _, was := range others { // a VLAN is deleted with its bridge or bond
		if err == nil && hasLink(r.Network, was.Name) && !hasLink(network, was.Name) {
			r.cycle(ctx, was.Name, "--force", was.Name+"="+was.Stanza)
		}
	}
}

// networkScripts restarts the interfaces of Red Hat's network service whose files were restored.
func (r *reloader) networkScripts(ctx context.Context, _ string, _ bool) {
	var names []string
	for _, path := range r.changedFiles() {
		name := interfaceOfScript(path)
		link, _, _ := strings.Cut(name, ":")
		wasUp := slices.Contains(r.Network, setting{Add: "link set dev " + link + " up"})
		if wasUp && r.files[scriptsDir+"ifcfg-"+name] != "" && !slices.Contains(names, name) {
			names = append(names, name)
			r.cycle(ctx, name, name)
		}
	}
}

// interfaceOfScript returns eth0 for files such as ifcfg-eth0 and route-eth0 in scriptsDir, or "".
func interfaceOfScript(path string) string {
	file, ok := strings.CutPrefix(path, scriptsDir)
	if !ok {
		return ""
	}
	_, name, _ := strings.Cut(file, "-")
	return name
}

// cycle takes an interface down and up again.
func (r *reloader) cycle(ctx context.Context, name string, args ...string) {
	_, _ = r.run(ctx, "", append([]string{"ifdown"}, args...)...) // it may be down, or configured differently
	r.act(ctx, "interface "+name, wire.UndoRestarted, append([]string{"ifup"}, args...)...)
}
