package lockout

import (
	"context"
	"maps"
	"slices"
	"strings"

	"volant/wire"
)

// firewalld owns its table, so its rules are restored through firewall-cmd.
const (
	firewalldUnit  = "firewalld.service"
	firewalldTable = "inet firewalld"
)

// zoneEntry is one piece of the runtime configuration of firewalld.
type zoneEntry struct {
	Zone  string `json:"zone"`
	Kind  string `json:"kind"` // as in the option --add-KIND
	Value string `json:"value"`
}

// zoneKinds has zoneEntry.Kind by the headings of firewall-cmd.
var zoneKinds = map[string]string{
	"interfaces:": "interface", "sources:": "source", "services:": "service", "ports:": "port", "protocols:": "protocol",
	"source-ports:": "source-port", "icmp-blocks:": "icmp-block",
}

func (h *host) readZones(ctx context.Context) ([]zoneEntry, error) {
	out, err := h.run(ctx, "", "firewall-cmd", "--list-all-zones")
	return parseZones(out), err
}

func parseZones(text string) (list []zoneEntry) {
	zone := ""
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		switch {
		case len(words) == 0:
		case line[0] != ' ' && line[0] != '\t':
			zone = words[0]
		case words[0] == "rule":
			list = append(list, zoneEntry{zone, "rich-rule", strings.TrimSpace(line)})
		case strings.HasPrefix(words[0], "port="):
			list = append(list, zoneEntry{zone, "forward-port", words[0]})
		case zoneKinds[words[0]] != "":
			for _, value := range words[1:] {
				list = append(list, zoneEntry{zone, zoneKinds[words[0]], value})
			}
		}
	}
	return list
}

func (e zoneEntry) args(verb string) []string {
	return []string{"firewall-cmd", "--zone=" + e.Zone, "--" + verb + "-" + e.Kind + "=" + e.Value}
}

// restoreZones restores the runtime configuration of firewalld, which a reload replaces by the permanent one.
// Only what it restores is an item: its table shows whether anything still differs.
func (l *live) restoreZones(ctx context.Context) (items []wire.UndoItem) {
	if l.Zones == nil {
		return nil
	}
	now, err := l.readZones(ctx)
	if err != nil { // it has stopped, and reload starts it
		return nil
	}
	var commands [][]string
	if _, err := l.run(ctx, "", "firewall-cmd", "--query-panic"); err == nil {
		commands = append(commands, []string{"firewall-cmd", "--panic-off"})
	}
	for _, e := range now {
		if !slices.Contains(l.Zones, e) {
			commands = append(commands, e.args("remove"))
		}
	}
	for _, e := range l.Zones {
		if !slices.Contains(now, e) {
			commands = append(commands, e.args("add"))
		}
	}
	for _, args := range commands {
		if _, err := l.run(ctx, "", args...); err == nil {
			items = append(items, result(wire.ChangeExternal, strings.Join(args, " "), nil))
		}
	}
	return items
}

// hasZonesOfOthers reports whether firewalld has the wanted zones, and others have added to them.
// Its table then differs from that before the run.
func (l *live) hasZonesOfOthers(ctx context.Context) bool {
	if slices.Equal(l.Zones, l.armed.Zones) {
		return false
	}
	now, err := l.readZones(ctx)
	return err == nil && maps.Equal(setOf(now), setOf(l.Zones))
}

// sameFirewalldRules reports whether the rules of firewalld are known to be those from before the run.
func (l *live) sameFirewalldRules(ctx context.Context) bool {
	now, err := l.readTables(ctx, "nft")
	before := l.Tables["nft"][firewalldTable]
	return err == nil && before != "" && sameLines(before, now[firewalldTable])
}
