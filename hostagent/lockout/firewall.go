package lockout

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"volant/wire"
)

// firewallTools come in the order of restoring: nft also shows the tables of iptables-nft, but cannot load all of them.
var firewallTools = []string{"iptables", "ip6tables", "nft"}

// readTables returns the text of each table by its name.
func readTables(ctx context.Context, tool string) (map[string]string, error) {
	command := []string{tool + "-save"}
	if tool == "nft" {
		command = []string{"nft", "-s", "list", "ruleset"}
	}
	if find(command[0]) == "" {
		return map[string]string{}, nil
	}
	out, err := run(ctx, "", command[0], command[1:]...)
	return splitTables(out), err
}

// splitTables splits the output of nft or iptables-save, and drops comments and counters.
func splitTables(text string) map[string]string {
	lines, name := map[string][]string{}, ""
	for line := range strings.Lines(text) {
		switch words := strings.Fields(line); {
		case len(words) == 0 || line[0] == '#':
			continue
		case line[0] == '*':
			name = words[0][1:]
		case strings.HasPrefix(line, "table ") && len(words) > 2:
			name = words[1] + " " + words[2]
		case line[0] == ':' && len(words) > 1:
			line = words[0] + " " + words[1] + " [0:0]\n"
		}
		lines[name] = append(lines[name], line)
	}
	tables := map[string]string{}
	for name, list := range lines {
		tables[name] = strings.Join(list, "")
	}
	return tables
}

// emptyTable returns a table of iptables without rules, and with built-in chains that accept.
func emptyTable(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		switch words := strings.Fields(line); {
		case line[0] == '*' || words[0] == "COMMIT":
			b.WriteString(line)
		case line[0] == ':' && len(words) > 1 && words[1] != "-":
			b.WriteString(words[0] + " ACCEPT [0:0]\n")
		}
	}
	return b.String()
}

// restoreFirewall replaces the tables that differ from those before the run, each atomically.
func (l *live) restoreFirewall(ctx context.Context) (items []wire.UndoItem) {
	for _, tool := range firewallTools {
		before, known := l.Tables[tool]
		now, err := readTables(ctx, tool)
		if err == nil && !known {
			err = errors.New("they could not be read before the run")
		}
		if err != nil {
			items = append(items, result(wire.ChangeExternal, tool+" rules", err))
			continue
		}
		all := maps.Clone(now)
		maps.Copy(all, before)
		for _, name := range slices.Sorted(maps.Keys(all)) {
			want := before[name]
			if want == "" && tool != "nft" {
				if _, inNft := l.Tables["nft"][map[string]string{"iptables": "ip ", "ip6tables": "ip6 "}[tool]+name]; inNft {
					continue // the run installed iptables, and nft restores this table
				}
				want = emptyTable(now[name])
			}
			switch {
			case want == now[name]:
				continue
			case tool == "nft":
				_, err = run(ctx, "add table "+name+"\ndelete table "+name+"\n"+want, "nft", "-f", "/dev/stdin")
			default:
				_, err = run(ctx, want, tool+"-restore")
			}
			items = append(items, result(wire.ChangeExternal, tool+" table "+name, err))
		}
	}
	return items
}
