package system

import (
	"bytes"
	"context"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/usage"
	"volant/internal/lazyregexp"
)

const (
	maxLiveRules = 10000
	maxScript    = 1 << 20
)

// LiveRules returns the kernel's packet filter rules, each as one line that names its table and
// chain. A default policy other than ACCEPT counts as a rule.
func LiveRules(ctx context.Context) (rules []string) {
	shown := map[string]bool{} // the tables of nft that iptables shows
	for _, t := range []struct{ tool, family string }{{"iptables", "ip"}, {"ip6tables", "ip6"}} {
		out, _ := query(ctx, t.tool+"-save") // it may not be installed
		table := ""
		for _, line := range lines(out) {
			switch words := strings.Fields(line); {
			case line[0] == '*':
				table = line[1:]
				shown[t.family+" "+table] = true
			case strings.HasPrefix(line, "-A "):
				rules = append(rules, t.tool+" -t "+table+" "+line)
			case line[0] == ':' && len(words) > 1 && words[1] == "DROP":
				rules = append(rules, t.tool+" -t "+table+" -P "+words[0][1:]+" DROP")
			}
		}
	}

	out, _ := query(ctx, "nft", "--stateless", "list", "ruleset") // it may not be installed
	rules = append(rules, nftRules(out, shown)...)
	return rules[:min(len(rules), maxLiveRules)]
}

func nftRules(ruleset string, skipped map[string]bool) (rules []string) {
	var table, chain string
	for _, line := range lines(ruleset) {
		switch words := strings.Fields(line); {
		case strings.HasPrefix(line, "table ") && len(words) > 2:
			table = words[1] + " " + words[2]
		case strings.HasPrefix(line, "\tchain ") && len(words) > 1:
			chain = words[1]
		case line == "\t}":
			chain = ""
		case chain == "", skipped[table], len(words) == 0, strings.HasSuffix(line, "policy accept;"):
		default:
			rules = append(rules, "nft "+table+" "+chain+" "+strings.Join(words, " "))
		}
	}
	return rules
}

// FlushesRules reports whether the stop of a service deletes all rules, also those of others. ufw
// and firewalld delete only their own.
func FlushesRules(ctx context.Context, service string) bool {
	return slices.Contains([]string{"nftables", "iptables", "ip6tables"}, service) || flushesRules(UnitText(ctx, service))
}

// flushCommand matches the end of a command that deletes all rules for incoming packets.
var flushCommand = lazyregexp.New(`(?m)^[^#\n]*\s(?:(?:-F|--flush)(?:[ \t]+INPUT)?["']?[ \t]*(?:$|[;&|#]|\d?>)|["']?flush ruleset)`)

// flushesRules reports whether a unit deletes the kernel's rules when it stops, with a command or
// in the script that the command runs.
func flushesRules(unit []byte) bool {
	return runsText(unit, "ExecStop", func(text []byte) bool {
		namesTool := slices.ContainsFunc([]string{"iptables", "ip6tables", "nft"}, func(tool string) bool {
			return bytes.Contains(text, []byte(tool))
		})
		return namesTool && flushCommand.Match(text)
	})
}

// liveCommand matches a line that uses a tool of the firewall, or that changes the network.
var liveCommand = lazyregexp.New(`(?m)^[^#\n]*\b(?:ip6?tables|(?:nft|ufw|firewall-cmd)\s|ip\s+(?:-\S+\s+)*(?:a|addr|address|l|link|r|route|rule)\s+(?:add|del|delete|flush|replace|set)\b)`)

// SetsLiveState reports whether the start of a service changes the firewall or the network, with a
// command or in the script that the command runs.
func SetsLiveState(ctx context.Context, service string) bool {
	return setsLiveState(UnitText(ctx, service))
}

func setsLiveState(unit []byte) bool {
	return runsText(unit, "ExecStart", liveCommand.Regexp().Match)
}

// runsText reports whether a command of a unit matches, or a script that it names. key is the
// beginning of the names of the settings with those commands.
func runsText(unit []byte, key string, matches func(text []byte) bool) bool {
	scriptMatches := func(word string) bool {
		word = strings.TrimLeft(word, "-+!@")
		if !filepath.IsAbs(word) {
			return false
		}
		path, _ := usage.Follow(word)
		script := usage.Head(path, maxScript)
		return bytes.IndexByte(script, 0) < 0 && matches(script)
	}

	for line := range bytes.Lines(unit) {
		if !bytes.HasPrefix(bytes.TrimSpace(line), []byte(key)) {
			continue
		}
		words := strings.FieldsFunc(string(line), func(r rune) bool { return strings.ContainsRune(" \t\n='\";", r) })
		if matches(line) || slices.ContainsFunc(words, scriptMatches) {
			return true
		}
	}
	return false
}
