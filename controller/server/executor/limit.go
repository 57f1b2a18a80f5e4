package executor

import (
	"regexp"
	"slices"
	"strings"

	"volant/controller/inventory"
	"volant/controller/server/model"
	"volant/controller/server/osuser"
)

// wildcards are those of patterns, as QuoteMeta leaves them, with their regular expressions.
var wildcards = strings.NewReplacer(`\*`, ".*", `\?`, ".")

// within is a pattern for the hosts of own that asked names, too. An intersection with
// several patterns would be one with all of them, so they become one.
func within(own, asked string) (string, error) {
	parts := inventory.SplitPatterns(asked)
	if asked == "" {
		return own, nil
	}
	if strings.TrimSpace(strings.Join(parts, "")) == "" { // it would be no limit
		return "", userError("The limit %q does not select any host.", asked)
	}
	for part := range strings.FieldsSeq(strings.Join(parts, " ")) {
		if strings.HasPrefix(strings.TrimLeft(part, "!&"), "@") { // its lines would be shown in warnings
			return "", userError("The limit must list hosts or groups. It cannot refer to a file on the server.")
		}
	}
	if own == "" {
		return asked, nil
	}
	out := inventory.SplitPatterns(own)
	var some []string
	for _, part := range parts {
		for p := range strings.FieldsSeq(part) {
			switch {
			case p[0] == '!', p[0] == '&':
				out = append(out, p)
			case p[0] == '~': // it need not match the whole name
				some = append(some, "(?:"+p[1:]+").*")
			case strings.Contains(p, "["):
				return "", userError("%q cannot be combined with the job's own limit. List the hosts or groups by name.", p)
			default:
				some = append(some, wildcards.Replace(regexp.QuoteMeta(p)))
			}
		}
	}
	if len(some) > 0 {
		out = append(out, "&~^("+strings.Join(some, "|")+")$")
	}
	return strings.Join(out, ","), nil
}

// maxLimit is the length up to which a list of hosts is an argument. A longer one is a file.
const maxLimit = 2000

// plainHost tells whether a host's name stands for itself alone in a pattern.
func plainHost(name string) bool {
	return name != "" && !strings.ContainsAny(name[:1], "!&~@-") && !strings.ContainsAny(name, "*?[]:, \t\r\n\\")
}

// limitOf returns --limit for a run: the job's own limit, narrowed by the requested limit and hosts,
// without the held hosts.
// If names is set, the result is a list of hosts that must not match groups.
func limitOf(own string, o model.Options, files *osuser.Files) (limit string, names bool, err error) {
	pattern, err := within(own, o.Limit)
	if err != nil || len(o.Hosts) == 0 {
		return withoutHeld(pattern, o.Held, files), false, err
	}
	hosts := slices.Sorted(slices.Values(without(o.Hosts, o.Held)))
	if len(hosts) == 0 {
		return "", false, userError("The job is held on all hosts of this run.")
	}
	if text := strings.Join(hosts, ","); pattern == "" && len(text) <= maxLimit && !slices.ContainsFunc(hosts, func(h string) bool { return !plainHost(h) }) {
		return text, true, nil
	}
	if pattern != "" {
		pattern = strings.Join(inventory.SplitPatterns(pattern), ",") + ","
	}
	return pattern + "&@" + files.Add(strings.Join(hosts, "\n")+"\n"), false, nil
}
