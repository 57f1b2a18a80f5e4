package record

import (
	"slices"
	"strings"
)

// parseFailure starts the warning of each inventory plugin that has tried a source in vain.
const parseFailure = "Failed to parse inventory with '"

// otherFormat has parts of each plugin's errors that only mean that a source has another format.
var otherFormat = map[string][]string{
	"script": {"exec format error"},
	"auto":   {"no root 'plugin' key found"}, // of a syntax error, only this plugin gives the line
	"yaml":   {"plugin configuration yaml file"},
	"ini":    {"ending in ':' is not allowed", "invalid host pattern '---'"},
}

// inventoryFailure is the warning of one inventory plugin.
type inventoryFailure struct {
	plugin      string // "" for any other warning
	otherFormat bool
}

func inventoryFailureOf(warning string) inventoryFailure {
	rest, found := strings.CutPrefix(warning, parseFailure)
	if !found {
		return inventoryFailure{}
	}
	plugin, message, _ := strings.Cut(strings.ToLower(rest), "'")
	mentions := func(part string) bool { return strings.Contains(message, part) }
	return inventoryFailure{plugin: plugin, otherFormat: slices.ContainsFunc(otherFormat[plugin], mentions)}
}

// inventoryAttempts selects, of the plugins that fail on a source, the one it was written for.
type inventoryAttempts struct {
	best      inventoryFailure
	namedYAML bool // the plugin auto has tried the source, which it does only for YAML files
}

// add reports whether the next warning is to be kept, and whether in place of the one before.
func (a *inventoryAttempts) add(next inventoryFailure) (keep, replace bool) {
	if next.plugin == "" || a.best.plugin == "" {
		*a = inventoryAttempts{best: next, namedYAML: next.plugin == "auto"}
		return true, false
	}
	a.namedYAML = a.namedYAML || next.plugin == "auto"
	likelyINI := a.best.plugin == "yaml" && next.plugin == "ini" && !a.namedYAML
	better := !next.otherFormat && (a.best.otherFormat || likelyINI)
	if better {
		a.best = next
	}
	return better, better
}

// failureFirst moves the first error of an inventory plugin before the other warnings.
func failureFirst(warnings []string) []string {
	i := slices.IndexFunc(warnings, func(text string) bool { return strings.HasPrefix(text, parseFailure) })
	if i <= 0 {
		return warnings
	}
	return slices.Concat(warnings[i:i+1], warnings[:i], warnings[i+1:])
}

// withoutPluginNames removes the introduction from the errors of the plugins for plain files. The
// user has not chosen those, and the error itself follows it.
func withoutPluginNames(warnings []string) (texts []string) {
	for _, text := range warnings {
		for _, plugin := range []string{"auto", "yaml", "ini"} {
			text = strings.TrimPrefix(text, parseFailure+plugin+"' plugin: ")
		}
		texts = append(texts, text)
	}
	return texts
}
