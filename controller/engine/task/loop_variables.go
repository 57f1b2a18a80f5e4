package task

import (
	"fmt"
	"slices"

	"volant/controller/project/compat"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// reservedLoopVariables are names that loops or connections need for themselves.
var reservedLoopVariables = []string{
	"ansible_index_var", "ansible_loop", "ansible_loop_var",
	"ansible_connection", "ansible_host", "ansible_module_compression", "ansible_password", "ansible_pipelining", "ansible_port",
	"ansible_private_key_file", "ansible_shell_executable", "ansible_shell_type", "ansible_timeout", "ansible_user",
}

// checkLoopVariables returns an error if loop_var or index_var is no variable name, and warns
// if one of them hides another variable.
func (x *HostTask) checkLoopVariables(l *loopOptions) error {
	var written playbook.LoopControl
	if c := x.Task.LoopControl; c != nil {
		written = *c
	}
	strict := x.has(compat.LoopVariableChecks)
	variables := []struct {
		keyword, name string
		raw           any
	}{{"loop_var", l.name, written.LoopVar}, {"index_var", l.index, written.IndexVar}}
	for _, n := range variables {
		if n.raw == nil || n.name == "" && (!strict || playbook.MaybeTemplate(n.raw)) { // it may be omitted
			continue
		}
		err := playbook.CheckVariableName(n.name, value.PosOf(n.raw))
		if err != nil && strict {
			return &usererr.Error{Msg: "Invalid '" + n.keyword + "'.", Cause: err}
		}
		if err != nil {
			return err
		}
	}
	if !strict {
		variables = variables[:1]
	}
	for _, n := range variables {
		v, _, used := x.Vars.Lookup(n.name)
		_, implicit := v.(*template.CurrentTask)
		var msg string
		switch {
		case n.name == "" || !strict && (!used || implicit):
			continue
		case !strict:
			msg = "The loop variable '%s' is already in use."
		case used:
			msg = "The variable '%s' is already in use."
		case slices.Contains(reservedLoopVariables, n.name):
			msg = "The variable '%s' is reserved."
		case l.name == l.index:
			msg = "The variable '%s' is used more than once."
		default:
			continue
		}
		x.Report().Warn(events.Warning{
			Msg: fmt.Sprintf(msg, n.name),
			Help: "You should set the `" + n.keyword + "` value in the `loop_control` option for the task " +
				"to something else to avoid variable collisions and unexpected behavior.",
			Pos: value.PosOf(n.raw), Excerpt: n.name,
		})
	}
	return nil
}
