package plan

import (
	"strings"

	"volant/controller/project/lang/playbook"
)

// WrittenCommandOnlyReads reports whether the text of a task alone shows that it is a command that
// changes nothing. kw are its effective keywords.
func WrittenCommandOnlyReads(t *playbook.Task, kw playbook.Keywords) bool {
	it := &Item{Task: t, Args: t.Args}
	line := it.commandLine()
	hasTemplate := strings.Contains(line, "{{") || strings.Contains(line, "{%")
	mayRunOther := t.Args.Has("executable") || t.Args.Has("_variable_params") || len(kw.List(playbook.Environment)) > 0
	return !hasTemplate && !mayRunOther && it.knownReader()
}
