package task

import (
	"context"
	"strings"

	"volant/actions"
	"volant/controller/change/plan"
	"volant/controller/inspect/compare/evidence"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/union"
	"volant/internal/py/value"
)

// This file holds the items of volant compare to check mode, as plugins/capture does in
// ansible-core.

// restrain makes an item run in check mode and in the foreground, or not at all. With
// CompareReadOnly, a command that only reads runs for real.
func (it comparedItem) restrain() {
	f := it.keywords
	plugin, reader := it.usesActionPlugin(), it.isKnownReader()
	mayRun := reader && !plugin && f.async == 0 && plan.Silences(it.Task.Keywords.List(playbook.ChangedWhen))
	forReal := it.runner.opt.CompareReadOnly && mayRun
	escapes := it.out.NotEvaluated && !forReal
	it.out.NotEvaluated = escapes || plugin || it.ignoresCheckMode()
	f.check, f.async = !forReal, 0
	it.note("not_evaluated", it.out.NotEvaluated)
	it.note("reads_only", reader && !plugin)
	it.note("for_real", forReal)
	it.note("needs_option", mayRun && !forReal)
}

// isKnownReader reports whether the item is a built-in command that is known to change nothing.
func (it comparedItem) isKnownReader() bool {
	action, builtin := strings.CutPrefix(it.resolved, "ansible.builtin.")
	keywords, _ := it.out.call.Lookup("keywords").(*value.Dict)
	environment, _ := keywords.Lookup("environment").(*value.Dict)
	return builtin && plan.KnownReader(action, it.args.Dict, environment, len(it.Task.RegisteredNames()) > 0)
}

// calledActions are the actions that those of ansible-core pass their work on to. A project can
// replace them.
var calledActions = map[string]string{"shell": "command", "template": "copy"}

// usesActionPlugin reports whether ansible-core would run an action plugin that is not its own for
// the item. Nothing holds such a plugin to check mode.
func (it comparedItem) usesActionPlugin() bool {
	find := it.runner.opt.Actions
	if find == nil {
		return false
	}
	called := "normal"
	if _, hasAction := actions.Lookup(it.resolved); hasAction {
		called = calledActions[actions.Short(it.resolved)]
	}
	_, found := find(it.resolved)
	if !found && called != "" {
		_, found = find("ansible.legacy." + called)
	}
	return found
}

// ignoresCheckMode reports whether the item pauses, or names a module that lacks ansible-core's
// library.
func (it comparedItem) ignoresCheckMode() bool {
	modules := it.runner.opt.Modules
	if _, own := actions.Lookup(it.resolved); own || modules == nil {
		return it.resolved == "ansible.builtin.pause"
	}
	m, err := modules.Resolve(it.resolved, it.unionScope())
	return err == nil && lacksLibrary(m)
}

// lacksLibrary reports whether a module is not built on ansible-core's library, which is what stops
// a module that does not support check mode.
func lacksLibrary(m *union.Module) bool {
	return m.Path != "" && m.Style != union.StylePython && m.Style != union.StylePS
}

// admitModule ends an action that calls a module which nothing holds to check mode, or which writes
// in it. Otherwise it returns whether the module is asked for a diff. m may be nil.
func (it comparedItem) admitModule(ctx context.Context, name string, m *union.Module, args *value.Dict) (diff bool, err error) {
	restraint := evidence.RestraintOf(lastPart(name), args)
	writes := restraint == evidence.Skip
	if !writes {
		if writes, err = readOnlyItem(it).lacksRequiredFile(ctx, name, args); err != nil {
			return false, err
		}
	}
	escapes := m != nil && !m.Builtin && (!it.keywords.check || lacksLibrary(m))
	if !escapes && !writes {
		return it.keywords.diff && restraint == evidence.Run, nil
	}
	it.note("not_evaluated", true)
	it.note("writes", writes)
	return false, &actions.Skip{Msg: compile.NotEvaluatedReason}
}
