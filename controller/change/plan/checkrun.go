package plan

import (
	"strings"

	"volant/controller/lang/compile"
	"volant/controller/lang/playbook"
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
	// The built-in modules without check mode, such as tempfile, are known to write.
	builtIn := strings.HasPrefix(t.Resolved, "ansible.builtin.") || !strings.Contains(t.Resolved, ".")
	return it.readsOnly(&Trial{Skipped: !builtIn && compile.LacksCheckMode(names, t, kw)})
}
