package plan

import (
	"slices"
	"strings"

	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// RunsInCheck reports whether a check run of the server lets a task with `check_mode: false` run
// for real, because it only reads. args and environment need not be rendered. names may be nil.
//
// The effect of a command is unknown, so the task must say that it only reads. changed_when alone
// does not say so, since playbooks also silence a restart with it. The result must be used too.
func RunsInCheck(t *playbook.Task, kw playbook.Keywords, args, environment *value.Dict, names *compile.Catalog) bool {
	it := &Item{Task: t, Keywords: kw, Module: t.Resolved, Args: args, Environment: environment}
	if it.knownReader() || it.onlyChecks() || it.onlyRefreshes() {
		return true
	}
	return it.readsOnly(&Trial{Skipped: !isBuiltIn(t) && compile.LacksCheckMode(names, t, kw)})
}

// isBuiltIn reports whether a task has a built-in module. Those without check mode, such as
// tempfile, are known to write.
func isBuiltIn(t *playbook.Task) bool {
	return strings.HasPrefix(t.Resolved, "ansible.builtin.") || !strings.Contains(t.Resolved, ".")
}

// MayDeclareReading reports whether `changed_when: false` and `register` can make RunsInCheck true
// for a task that check mode cannot run.
func MayDeclareReading(t *playbook.Task) bool {
	isCommand := func(name string) bool { return playbook.Is(t.ActionName(), name) }
	return !isBuiltIn(t) || slices.ContainsFunc([]string{"command", "shell", "raw", "script"}, isCommand)
}
