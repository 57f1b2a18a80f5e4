package lockout

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"volant/wire"
)

// firewallTools come in the order of restoring. nft also shows the tables of iptables-nft, but iptables cannot
// read what nft loads from that translation, so iptables comes last.
var firewallTools = []string{"nft", "iptables", "ip6tables"}

// families has the prefix with which nft shows the tables of a tool.
var families = map[string]string{"iptables": "ip ", "ip6tables": "ip6 "}

// readFirewall returns live.Tables.
func (h *host) readFirewall(ctx context.Context) map[string]map[string]string {
	all := map[string]map[string]string{}
	for _, tool := range firewallTools {
		tables, err := h.readTables(ctx, tool)
		if err == nil {
			all[tool] = tables
		}
	}
	return all
}

// readTables returns the text of each table by its name.
func (h *host) readTables(ctx context.Context, tool string) (map[string]string, error) {
	args := []string{tool + "-save"}
	if tool == "nft" {
		args = []string{"nft", "-s", "list", "ruleset"}
	}
	out, err := h.run(ctx, "", args...)
	if errors.Is(err, errNotInstalled) {
		err = nil
	}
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

// owned reports whether a table of nft belongs to a process, such as firewalld. No other can change it.
func owned(text string) bool {
	for line := range strings.Lines(text) {
		flags, ok := strings.CutPrefix(line, "\tflags ")
		if ok && strings.Contains(flags, "owner") {
			return true
		}
	}
	return false
}

// hiddenParts returns the chains and sets in a table of nft that iptables does not show in its text of that table.
func hiddenParts(table, shown string) string {
	var b strings.Builder
	hidden := false
	for line := range strings.Lines(table) {
		words := strings.Fields(line)
		if len(words) > 2 && line[0] == '\t' && line[1] != '\t' && words[len(words)-1] == "{" {
			hidden = words[0] != "chain" || !strings.Contains(shown, "\n:"+words[1]+" ")
		}
		if hidden {
			b.WriteString(line)
		}
		hidden = hidden && line != "\t}\n"
	}
	return b.String()
}

// sameLines reports whether two tables differ only in their order.
func sameLines(a, b string) bool {
	return slices.Equal(slices.Sorted(strings.Lines(a)), slices.Sorted(strings.Lines(b)))
}

// firewallRestore is one pass over the tables of all tools.
type firewallRestore struct {
	*live
	shared bool // iptables keeps its tables in nftables
	// due has, by their name in nft, the tables of iptables that only nft may show to have changed.
	due map[string]bool
}

// restoreFirewall replaces the tables that differ from those before the run.
func (l *live) restoreFirewall(ctx context.Context) (items []wire.UndoItem) {
	version, _ := l.run(ctx, "", "iptables", "--version") // it may not be installed
	r := &firewallRestore{live: l, shared: strings.Contains(version, "nf_tables"), due: map[string]bool{}}
	for _, tool := range firewallTools {
		before, known := l.Tables[tool]
		now, err := l.readTables(ctx, tool)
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
			it := unchanged(tool + " table " + name)
			restore := r.iptables
			if tool == "nft" {
				restore = r.nft
			}
			acted, err := restore(ctx, tool, name, now[name])
			if acted {
				it = result(wire.ChangeExternal, it.Change.Name, err)
			}
			items = append(items, it)
		}
	}
	return items
}

// savedByIptables returns the text that iptables had of a table of nft before the run, or "".
func (r *firewallRestore) savedByIptables(name string) string {
	for tool, family := range families {
		table, ok := strings.CutPrefix(name, family)
		if ok && r.shared {
			return r.Tables[tool][table]
		}
	}
	return ""
}

func (r *firewallRestore) nft(ctx context.Context, tool, name, now string) (acted bool, err error) {
	want, saved := r.Tables[tool][name], r.savedByIptables(name)
	switch {
	case want == now, name == firewalldTable && sameLines(want, now):
		return false, nil
	case name == firewalldTable && r.hasZonesOfOthers(ctx):
		return false, nil
	case owned(want) || owned(now):
		return true, errors.New("it differs from before the run, and only the service that owns it can change it")
	case saved != "" && want == "": // the run has installed nft
		return false, nil
	case strings.Contains(saved, "\n-A "):
		r.due[name] = true
		return false, nil
	}
	_, err = r.run(ctx, "add table "+name+"\ndelete table "+name+"\n"+want, "nft", "-f", "/dev/stdin")
	return true, err
}

func (r *firewallRestore) iptables(ctx context.Context, tool, name, now string) (acted bool, err error) {
	want, inNft := r.Tables[tool][name], families[tool]+name
	if want == "" {
		if r.shared && r.Tables["nft"][inNft] != "" { // nft has restored it
			return false, nil
		}
		want = emptyTable(now)
	}
	if want == now && !r.due[inNft] {
		return false, nil
	}
	_, err = r.run(ctx, want, tool+"-restore")
	hidden := hiddenParts(r.Tables["nft"][inNft], want)
	if err == nil && r.shared && hidden != "" { // they were deleted with the table
		_, err = r.run(ctx, "table "+inNft+" {\n"+hidden+"}\n", "nft", "-f", "/dev/stdin")
	}
	return true, err
}
