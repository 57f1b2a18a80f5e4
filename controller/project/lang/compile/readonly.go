package compile

import (
	"maps"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/project/lang/playbook"
)

// readers are the built-in modules that only read from a host.
var readers = map[string]bool{
	"find": true, "gather_facts": true, "getent": true, "mount_facts": true, "package_facts": true, "ping": true, "service_facts": true,
	"setup": true, "slurp": true, "stat": true, "wait_for": true, "wait_for_connection": true,
}

// ReadOnly reports whether a task changes nothing even outside check mode. certain is false if
// only its name promises that: by convention, modules of collections that end in _info or _facts
// only read. A project's own module is never trusted, even if it has the name of a built-in one.
func ReadOnly(t *playbook.Task) (readOnly, certain bool) {
	if t.Include != playbook.NotInclude || t.Meta() != "" {
		return true, true
	}
	if actions.Question(t.Resolved) {
		return true, true
	}
	name := strings.TrimPrefix(t.Resolved, "ansible.builtin.")
	if !strings.Contains(name, ".") {
		spec, _ := actions.Lookup(name)
		return readers[name] || spec.Controller, true
	}
	return !strings.HasPrefix(name, "ansible.legacy.") && (strings.HasSuffix(name, "_info") || strings.HasSuffix(name, "_facts")), false
}

// NotEvaluatedReason is the skip_reason of an item that strict_check skips.
const NotEvaluatedReason = "Not evaluated: strict_check skips tasks with `check_mode: false` in check runs."

// MayChangeReason is the skip_reason of an item that a check run of the server skips.
const MayChangeReason = "Not evaluated: this task has `check_mode: false`, but may change the host."

// ReaderAdvice follows MayChangeReason for the tasks that it helps.
const ReaderAdvice = "If it only reads, give it `changed_when: false` and `register`."

// Readers returns the short names of the built-in actions that are ReadOnly.
func Readers() []string {
	names := slices.Collect(maps.Keys(readers))
	for _, name := range actions.Names() {
		if spec, _ := actions.Lookup(name); spec.Controller {
			names = append(names, name)
		}
	}
	return names
}

// EscapesCheckMode reports whether a task can change a host in a check run, because it sets or
// inherits `check_mode: false`. always is false if that depends on a template.
func EscapesCheckMode(t *playbook.Task, kw playbook.Keywords) (escapes, always bool) {
	always = runsAnyway(kw)
	if !always && !playbook.MaybeTemplate(kw.Value(playbook.CheckMode)) {
		return false, false
	}
	readOnly, _ := ReadOnly(t)
	return !readOnly, always
}
