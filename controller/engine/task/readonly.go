package task

import (
	"bytes"
	"context"
	"os"
	"strings"

	"volant/actions"
	"volant/controller/change/plan"
	"volant/controller/inspect/compare/evidence"
	"volant/controller/project/union"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// This file stops the action plugins and modules that would change a host in check mode, in the
// runs that must change nothing: plans, strict checks and the checks of a server.
// compare_guard.go has the stricter rules of volant compare.

// readOnlyItem is an item with the operations that only those runs need.
type readOnlyItem struct{ *item }

// The reasons why an item is stopped.
const (
	stoppedPlugin    = "its action plugin may make a change in check mode."
	stoppedAgentless = "nothing holds its action plugin to check mode on a host without an agent."
	stoppedScript    = "its module ignores check mode."
	stoppedCreator   = "its module would create a missing file in check mode."
)

// applies reports whether the run must change nothing.
func (it readOnlyItem) applies() bool { return it.try != nil || it.runner.readOnlyCheck }

// stop returns the error that skips the item, and reports the item as not evaluated.
func (it readOnlyItem) stop(why string) error {
	reason := "Not evaluated: " + why
	if it.try != nil {
		it.try.Stopped = true
	} else {
		it.out.NotEvaluated = true
		it.warn(events.Warning{Msg: reason, Pos: it.Task.Pos})
	}
	it.stopped = &actions.Skip{Msg: reason, Result: value.DictOf("not_evaluated", true, "skip_reason", reason)}
	return it.stopped
}

// admitModule ends an action that calls a module which would change the host. Otherwise it returns
// whether the module is asked for a diff. m may be nil.
func (it readOnlyItem) admitModule(ctx context.Context, name string, m *union.Module, args *value.Dict) (diff bool, err error) {
	switch {
	case it.runner.opt.Compare != nil:
		return comparedItem(it).admitModule(ctx, name, m, args)
	case !it.applies() || !it.keywords.check:
		return it.keywords.diff, nil
	case m != nil && lacksLibrary(m) && !mentionsCheckMode(m.Path) && !it.isDeclaredReader(name, args):
		return false, it.stop(stoppedScript)
	}
	missing, err := it.lacksRequiredFile(ctx, name, args)
	if err == nil && missing {
		err = it.stop(stoppedCreator)
	}
	return it.keywords.diff, err
}

// mentionsCheckMode reports whether the file of a module names the argument by which it learns of
// check mode.
func mentionsCheckMode(path string) bool {
	source, _ := os.ReadFile(path) // a module that cannot be read does not run
	return bytes.Contains(source, []byte("_ansible_check_mode"))
}

// lastPart returns the name of a module without its collection.
func lastPart(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

// lacksRequiredFile reports whether a module would create a file in check mode, which the host does
// not have.
func (it readOnlyItem) lacksRequiredFile(ctx context.Context, module string, args *value.Dict) (bool, error) {
	file := evidence.RequiredFile(lastPart(module), args)
	if file == "" {
		return false, nil
	}
	const stat = "ansible.builtin.stat"
	query := value.DictOf("path", file, "follow", true, "get_checksum", false, "get_mime", false, "get_attributes", false)
	var res actions.Result
	var err error
	if it.withoutAgent {
		res, err = it.host.CallExecutor(ctx, value.DictOf("ask", "module", "name", stat, "args", query, "background", false))
	} else {
		res, err = it.host.Module(ctx, stat, query)
	}
	if err != nil {
		return false, err
	}
	found, _ := res.Lookup("stat").(*value.Dict)
	return !found.Bool("exists") && !res.Bool("unreachable"), nil
}

// admitToExecutor is admitModule for an item that ansible-core's executor runs as a whole.
func (it readOnlyItem) admitToExecutor(ctx context.Context) (diff bool, err error) {
	if !it.applies() && it.runner.opt.Compare == nil {
		return it.keywords.diff, nil
	}
	if it.foreign && strings.HasPrefix(it.resolved, "ansible.legacy.") {
		return false, it.stop(stoppedAgentless)
	}
	var m *union.Module
	if _, hasAction := actions.Lookup(it.resolved); !hasAction && !it.foreign {
		m, _ = it.host.resolve(it.resolved) // the executor reports a missing module
	}
	it.withoutAgent = true
	defer func() { it.withoutAgent = false }()
	return it.admitModule(ctx, it.resolved, m, it.args.Dict)
}

// isDeclaredReader reports whether the run allows a module of the item because the task says that
// it only reads, as it does for a command.
func (it readOnlyItem) isDeclaredReader(module string, args *value.Dict) bool {
	declared := &plan.Item{Task: it.Task, Module: module, Args: args}
	leavesCheckMode := it.heldInCheck || (it.try != nil && it.try.Forced && !it.try.Strict)
	return leavesCheckMode && len(it.Task.RegisteredNames()) > 0 && declared.DeclaredReader(true)
}

// MustNotChange reports whether an action plugin needs Admit for what may change a host.
func (c *controllerSide) MustNotChange() bool { return readOnlyItem{c.item}.applies() }

// Admit reports whether an action plugin may run a shell command. "" stands for any other change.
// After a refusal the item is skipped, whatever the plugin returns.
func (c *controllerSide) Admit(command string) bool {
	it, args := readOnlyItem{c.item}, value.DictOf("_raw_params", command)
	if command != "" && (plan.KnownReader("shell", args, nil, true) || it.isDeclaredReader("shell", args)) {
		return true
	}
	_ = it.stop(stoppedPlugin) // act returns it
	return false
}
