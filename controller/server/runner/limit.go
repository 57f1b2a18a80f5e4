package runner

import (
	"regexp"
	"slices"
	"strings"

	"volant/controller/inventory"
	"volant/controller/server/jobs"
	"volant/controller/server/osuser"
)

// wildcards are those of patterns, as QuoteMeta leaves them, with their regular expressions.
var wildcards = strings.NewReplacer(`\*`, ".*", `\?`, ".")

// within is a pattern for the hosts of own that asked names, too. An intersection with
// several patterns would be one with all of them, so they become one.
func within(own, asked string) (string, error) {
	parts := inventory.SplitPatterns(asked)
	if strings.TrimSpace(asked) == "" {
		return own, nil
	}
	if len(parts) == 0 { // it would be no limit
		return "", mistake("The limit %q names no host.", asked)
	}
	for part := range strings.FieldsSeq(strings.Join(parts, " ")) {
		if strings.HasPrefix(strings.TrimLeft(part, "!&"), "@") { // its lines would be shown in warnings
			return "", mistake("A limit names hosts and groups. It cannot be read from a file of the server.")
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
				return "", mistake("The job has a limit of its own, in which %q cannot be looked for. Name the hosts or groups.", p)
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

const (
	// maxHosts is how many hosts somebody can choose one by one.
	maxHosts = 100_000
	// maxLimit is the length of a limit that is an argument. A longer one is a file.
	maxLimit = 2000
)

// plainHost tells whether a host's name stands for itself alone in a pattern.
func plainHost(name string) bool {
	return name != "" && !strings.ContainsAny(name[:1], "!&~@-") && !strings.ContainsAny(name, "*?[]:, \t\r\n\\")
}

// limitOf is what --limit of a run says: the hosts that its job may have, of those the ones
// that were asked for by a pattern, and of those the ones that were chosen one by one.
func limitOf(q *Request, j *jobs.Job, texts *osuser.Files) (string, error) {
	pattern, err := within(j.Limit, q.Options.Limit)
	if err != nil || len(q.Options.Hosts) == 0 {
		return pattern, err
	}
	names := slices.Sorted(slices.Values(q.Options.Hosts))
	if text := strings.Join(names, ","); pattern == "" && len(text) <= maxLimit && !slices.ContainsFunc(names, func(h string) bool { return !plainHost(h) }) {
		return text, nil
	}
	if pattern != "" {
		pattern = strings.Join(inventory.SplitPatterns(pattern), ",") + ","
	}
	return pattern + "&@" + texts.Add(strings.Join(names, "\n")+"\n"), nil
}
