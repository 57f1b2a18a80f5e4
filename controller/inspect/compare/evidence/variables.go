package evidence

import (
	"strings"

	"volant/actions"
	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// These stand in the result of MaySet for names that only running the task would show.
const (
	AnyVariable = "*"
	AnyFact     = "ansible_*"
)

// MaySet returns the variables and facts that a task sets if it runs, without those of register.
func MaySet(t *playbook.Task) []string {
	var names []string
	switch action := actions.Short(t.Resolved); action {
	case "set_fact":
		for name := range t.Args.All() {
			names = append(names, value.Str(name))
		}
	case "include_vars":
		names = []string{AnyVariable}
		if name := t.Args.Lookup("name"); name != nil {
			names = []string{value.Str(name)}
		}
	case "gather_facts", "setup":
		return filteredFacts(t)
	case "getent":
		names = []string{"getent_" + value.Str(t.Args.Lookup("database"))}
	case "package_facts", "service_facts":
		names = []string{strings.TrimSuffix(action, "_facts") + "s"}
	case "hostname":
		names = []string{"ansible_hostname", "ansible_nodename", "ansible_fqdn", "ansible_domain"}
	default:
		if strings.HasSuffix(action, "_facts") || strings.HasSuffix(action, "_vars") {
			names = []string{AnyVariable}
		}
	}
	for _, name := range names {
		if strings.Contains(name, "{") || name == "_raw_params" || name == "_variable_params" {
			return []string{AnyVariable}
		}
	}
	return names
}

// filteredFacts returns the facts that the filter of setup lets through.
func filteredFacts(t *playbook.Task) []string {
	var names []string
	for _, name := range playbook.TextList(t.Args.Lookup("filter")) {
		if name == "" || strings.ContainsAny(name, "*?[{,") {
			return []string{AnyFact}
		}
		names = append(names, "ansible_"+strings.TrimPrefix(name, "ansible_"))
	}
	if len(names) == 0 {
		return []string{AnyFact}
	}
	return names
}
