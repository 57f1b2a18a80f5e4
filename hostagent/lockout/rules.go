package lockout

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// connection is the SSH connection that armed the host. Its zero value is an unknown one.
type connection struct {
	Client netip.Addr `json:"client"`
	Server netip.Addr `json:"server"`
	Port   int        `json:"port"`
}

// parseConnection parses SSH_CONNECTION.
func parseConnection(text string) connection {
	words := strings.Fields(text)
	if len(words) != 4 {
		return connection{}
	}

	client, _ := netip.ParseAddr(words[0]) // what is not valid stays unknown
	server, _ := netip.ParseAddr(words[2])
	port, _ := strconv.Atoi(words[3])
	return connection{client.Unmap().WithZone(""), server.Unmap().WithZone(""), port}
}

// outside reports whether an address or a network certainly has neither end of the connection.
func (c connection) outside(text string) bool {
	network, _ := netip.ParsePrefix(text)
	if address, err := netip.ParseAddr(text); err == nil {
		network = netip.PrefixFrom(address, address.BitLen())
	}

	known := network.IsValid() && c.Client.IsValid() && c.Server.IsValid()
	return known && !network.Contains(c.Client) && !network.Contains(c.Server)
}

// otherPorts reports whether a list of numbers certainly lacks the port of sshd.
func (c connection) otherPorts(text string) bool {
	return c.Port > 0 && !slices.ContainsFunc(strings.Split(text, ","), func(word string) bool {
		port, err := strconv.Atoi(word)
		return err != nil || port == c.Port
	})
}

// passes reports whether a rule of iptables or nft certainly does not stop the connection. A jump
// passes if it leads to one of the chains in safe.
func (c connection) passes(rule string, safe map[string]bool) bool {
	var words []string
	for i, part := range strings.Split(strings.ReplaceAll(rule, `\"`, ""), `"`) {
		if i%2 == 0 { // the others are quoted
			words = append(words, strings.Fields(part)...)
		}
	}

	for i, word := range words {
		negated := i > 0 && (words[i-1] == "!" || words[i-1] == ".")
		next := words[min(i+1, len(words)-1)]
		var passes bool
		switch word {
		case "-A":
			passes = next == "FORWARD" || strings.HasPrefix(next, "DOCKER-")
		case "hook":
			passes = next == "forward" || words[len(words)-1] == "accept;"
		case "-s", "-d", "saddr", "daddr":
			passes = !negated && c.outside(next)
		case "--dport", "--dports", "dport":
			passes = !negated && c.otherPorts(next)
		case "-j", "jump":
			passes = safe[next] || next == "ACCEPT" || next == "LOG"
		case "vmap":
			return false
		case "accept":
			passes = words[0] != "-A"
		}
		if passes {
			return true
		}
	}
	return false
}

// part is a line of a table, or a whole set of nft.
type part struct {
	chain string // that it declares, ends or is a rule of
	text  string
	rule  bool
}

func (p part) isSet() bool { return p.chain == "" && strings.HasPrefix(p.text, "\t") }

// partsOf splits a table of splitTables.
func partsOf(table string) (parts []part) {
	chain := ""
	inSet := false
	for line := range strings.Lines(table) {
		words := append(strings.Fields(line), "", "")
		switch {
		case inSet:
			parts[len(parts)-1].text += line
			inSet = line != "\t}\n"
		case line[0] == ':':
			parts = append(parts, part{chain: words[0][1:], text: line})
		case words[0] == "-A":
			parts = append(parts, part{chain: words[1], text: line, rule: true})
		case strings.HasPrefix(line, "\tchain "):
			chain = words[1]
			parts = append(parts, part{chain: chain, text: line})
		case line == "\t}\n":
			parts = append(parts, part{chain: chain, text: line})
			chain = ""
		default:
			parts = append(parts, part{chain: chain, text: line, rule: chain != ""})
			inSet = chain == "" && line[0] == '\t' && strings.HasSuffix(line, "{\n")
		}
	}
	return parts
}

func setOf[T comparable](list []T) map[T]bool {
	set := make(map[T]bool, len(list))
	for _, member := range list {
		set[member] = true
	}
	return set
}

func chainsOf(parts []part) map[string]bool {
	chains := map[string]bool{}
	for _, p := range parts {
		chains[p.chain] = true
	}
	return chains
}

// tableChange is a change that others have made to one table.
type tableChange struct {
	armed    string // the table when the host was armed
	wanted   string // armed with the earlier additions of others
	from, to string
}

// merge returns the wanted table with the additions that cannot stop a connection, each after the
// same rule as now. Of the removals, only those of earlier additions count.
func (t tableChange) merge(c connection) string {
	armed := partsOf(t.armed)
	from := partsOf(t.from)
	to := partsOf(t.to)
	inArmed := setOf(armed)
	inFrom := setOf(from)
	inTo := setOf(to)
	wanted := slices.DeleteFunc(partsOf(t.wanted), func(p part) bool { return inFrom[p] && !inTo[p] && !inArmed[p] })

	// The chains of others get only rules that pass. Those of the run do not stay.
	kept := chainsOf(wanted)
	earlier := chainsOf(from)
	original := chainsOf(armed)
	ofOthers := chainsOf(to)
	maps.DeleteFunc(ofOthers, func(chain string, _ bool) bool { return original[chain] || (earlier[chain] && !kept[chain]) })

	inWanted := setOf(wanted)
	following := map[part][]part{}
	var anchor part
	for _, p := range to {
		var adds bool
		switch {
		case inWanted[p]:
			anchor = p
		case inFrom[p]:
		case p.rule:
			changesPolicy := kept[p.chain] && strings.HasPrefix(p.text, "\t\ttype ")
			adds = (kept[p.chain] || ofOthers[p.chain]) && !changesPolicy && c.passes(p.text, ofOthers)
		case p.isSet():
			header, _, _ := strings.Cut(p.text, "\n")
			adds = !strings.Contains(t.armed, header) // no rule that may stop a connection uses it
		case p.chain == "":
			adds = t.wanted == ""
		default:
			adds = ofOthers[p.chain] && !kept[p.chain]
		}
		if adds {
			following[anchor] = append(following[anchor], p)
		}
	}

	merged := following[part{}]
	for _, p := range wanted {
		merged = append(append(merged, p), following[p]...)
		delete(following, p)
	}
	return textOf(merged)
}

func textOf(parts []part) string {
	if len(parts) > 0 && parts[0].text[0] == '*' { // iptables needs the chains before the rules
		section := func(p part) int { return strings.IndexByte("*:-C", p.text[0]) }
		slices.SortStableFunc(parts, func(a, b part) int { return cmp.Compare(section(a), section(b)) })
	}

	var b strings.Builder
	for _, p := range parts {
		b.WriteString(p.text)
	}
	return b.String()
}

// viewOfIptables reports whether a table of nft is one that iptables shows too.
func (l *live) viewOfIptables(name string) bool {
	for tool, family := range families {
		table, ok := strings.CutPrefix(name, family)
		if ok && l.Tables[tool][table] != "" {
			return true
		}
	}
	return false
}

// rulesNotIn describes the firewall rules and sets that l has and other lacks.
func (l *live) rulesNotIn(other *live) (rules []string) {
	for _, tool := range firewallTools {
		for _, name := range slices.Sorted(maps.Keys(l.Tables[tool])) {
			if other.Tables[tool] == nil || name == firewalldTable {
				continue
			}

			table := l.Tables[tool][name]
			if l.viewOfIptables(name) {
				family, short, _ := strings.Cut(name, " ")
				table = hiddenParts(table, l.Tables[family+"tables"][short])
			}

			known := setOf(partsOf(other.Tables[tool][name]))
			for _, p := range partsOf(table) {
				if known[p] || (!p.rule && !p.isSet()) {
					continue
				}
				text := tool + " -t " + name + " " + p.text
				if tool == "nft" {
					text = "nft " + name + " " + p.chain + " " + p.text
				}
				rules = append(rules, strings.Join(strings.Fields(text), " "))
			}
		}
	}
	return rules
}
