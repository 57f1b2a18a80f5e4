package run

import (
	"strings"

	"volant/controller/project/union"
	"volant/internal/lazyregexp"
)

// notFound matches the messages for a missing plugin or role, which Python plugins report too.
// The first two groups capture the kind, except of a module, and the last two the name.
var notFound = lazyregexp.New(`(?:couldn't resolve module/action|Cannot resolve|No (\w+)(?: plugin)? named|[Tt]he (role|\w+ plugin)) '([\w.-]+)'(?: was not found| is installed| to an action| found|\.)` +
	`|'with_(\w+\.\w+\.[\w.]+)' is not a valid attribute`)

// Remedy returns how to install the collection or role that a message is about, or "". It is kept
// apart from the message, which playbooks may match on.
func (p *Project) Remedy(message string) string {
	m, u := notFound.FindStringSubmatch(message), p.modules.Load()
	if m == nil || u == nil {
		return ""
	}
	kind, name := strings.TrimSuffix(m[1]+m[2], " plugin"), m[3]+m[4]
	if kind != "" {
		name, _ = u.Follow(kind, name) // a removed plugin has no name
	} else if names, _ := u.Names(name, union.Scope{}); len(names) > 0 { // of a missing module, too
		name = names[len(names)-1]
	}
	what, parts := "collection", strings.SplitN(name, ".", 3)
	switch {
	case kind == "role" && len(parts) == 2:
		what = "role"
	case len(parts) < 3:
		return ""
	default:
		name = parts[0] + "." + parts[1]
		if name == "ansible.builtin" || name == "ansible.legacy" || u.CollectionDir(name) != "" {
			return ""
		}
	}
	if p.Lock != "" {
		return "To install the " + what + " " + name + ", add it to requirements.yml and run `volant lock`."
	}
	return "To install the " + what + " " + name + ", run `volant galaxy " + what + " install " + name + "`."
}
