package task

import (
	"cmp"
	"context"

	"volant/actions"
	"volant/controller/link/reach"
	"volant/controller/project/compat"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/reads"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/wire"
)

// connVars are the variables of the host that an item works on: the delegate's
// when it is delegated.
type connVars item

var _ reach.Variables = (*connVars)(nil)

// Own implements reach.Variables.
func (c *connVars) Own(name string) (v any, untrusted, ok bool) { return c.connVars.Own(name) }

// Render implements reach.Variables.
func (c *connVars) Render(ctx context.Context, v any) (any, bool, error) {
	restore := c.connVars.ReadForHost() // a handler need not run again for another login password
	defer restore()
	return loginScope(ctx, c.HostTask, c.connVars).Render(v)
}

// reached answers how the item's host is reached. Until the item's action
// begins, its keywords are only those that ansible-core makes variables of then.
func (it *item) reached(ctx context.Context) *reach.Host {
	if it.reach == nil {
		it.reach = it.runner.reach.Host(cmp.Or(it.delegate, it.Host), it.earlyKeywords(ctx), (*connVars)(it))
	}
	return it.reach
}

func (it *item) earlyKeywords(ctx context.Context) *reach.Keywords {
	if it.keywords != nil {
		k := it.keywords.Keywords
		k.Port = 0
		return &k
	}
	var early playbook.Keywords
	for _, s := range it.Step.Keywords {
		if s.Key == playbook.Connection || s.Key == playbook.RemoteUser {
			early = append(early, s)
		}
	}
	f, _, err := it.runner.renderKeywords(it.Scope(ctx, it.vars), it.Task, early, false)
	if err != nil { // which the task fails with, if it is not skipped
		d := it.runner.defaultKeywords()
		f = &d
	}
	return &f.Keywords
}

// useKeywords is reached once all of the item's keywords are known.
func (it *item) useKeywords() *reach.Host {
	if it.reach == nil {
		it.reach = it.runner.reach.Host(cmp.Or(it.delegate, it.Host), &it.keywords.Keywords, (*connVars)(it))
	}
	it.reach.Use(&it.keywords.Keywords)
	return it.reach
}

// delegateVars are the variables of the host that the item is delegated to, with
// where and as whom it is reached.
func (it *item) delegateVars(ctx context.Context) *value.Dict {
	d := it.connVars.All()
	for name, v := range it.reached(ctx).Defaults() {
		d.Set(name, v)
	}
	return d
}

// connVar is a variable of the host that the item works on, rendered.
func (it *item) connVar(ctx context.Context, names ...string) (any, bool) {
	v, err := it.reached(ctx).Value(ctx, names...)
	return v, v != nil && err == nil
}

func (it *item) connText(ctx context.Context, names ...string) string {
	if v, ok := it.connVar(ctx, names...); ok {
		return value.Str(v)
	}
	return ""
}

// Target is how the host of the task is reached, whatever its conditions say.
func (x *HostTask) Target(ctx context.Context) (*reach.Target, error) {
	it, err := x.bareItem(ctx)
	if err != nil {
		return nil, err
	}
	return it.useKeywords().Target(ctx)
}

// bareItem returns an item that has only the task's variables and keywords.
func (x *HostTask) bareItem(ctx context.Context) (*item, error) {
	it := &item{HostTask: x, vars: x.Vars, connVars: x.Vars, out: &Outcome{Shown: x.Shown}}
	f, _, err := x.runner.renderKeywords(x.Scope(ctx, x.Vars), x.Task, x.Step.Keywords, false)
	if err != nil {
		return nil, err
	}
	it.keywords = f
	return it, nil
}

// resolveTarget returns how the item's host is reached, decided once.
func (h *managedHost) resolveTarget(ctx context.Context) (*reach.Target, error) {
	if h.target == nil {
		t, err := h.reached(ctx).Target(ctx)
		if err != nil {
			return nil, err
		}
		h.target = t
	}
	return h.target, nil
}

// warnDeprecatedConnection warns if the item uses the paramiko connection.
func (it *item) warnDeprecatedConnection(ctx context.Context) {
	if it.has(compat.ParamikoRemoved) {
		return
	}
	plugin, _ := it.useKeywords().Connection(ctx) // an error fails the task when it connects
	if short := actions.Short(plugin); short == "paramiko" || short == "paramiko_ssh" {
		it.Deprecated(usererr.Deprecation{Error: usererr.Error{Msg: "The paramiko connection plugin is deprecated."}, Version: "2.21"})
	}
}

// interpreter fills in which Python runs the module.
func (h *managedHost) interpreter(ctx context.Context, py *wire.Python) error {
	found, _ := h.runner.opt.Store.Facts(h.targetName()).Str("discovered_interpreter_python")
	if err := h.reached(ctx).Interpreter(ctx, found, py); err != nil {
		return err
	}
	h.announceDiscovery(py.Interpreter)
	if h.runner.opt.StandInPython != nil && h.reach.Local(ctx) {
		if standIn, core := h.runner.opt.StandInPython(); py.Interpreter == standIn && h.onImplicitLocalhost() {
			py.CoreInterpreter = core
		}
	}
	return nil
}

// onImplicitLocalhost reports whether the item works on a localhost that no inventory names.
func (it *item) onImplicitLocalhost() (implicit bool) {
	name := it.targetName()
	it.runner.opt.Store.Inventory(func(inv *inventory.Inventory) {
		host := inv.Seen(name)
		implicit = host != nil && host.Implicit
	})
	return implicit
}

// targetName is the inventory's name of the host that the item works on.
func (it *item) targetName() string {
	if it.delegate != "" {
		return it.runner.HostNamed(it.delegate)
	}
	return it.Host
}

// asyncDir is where background jobs keep their status.
func (it *item) asyncDir(ctx context.Context) string {
	dir, _ := it.reached(ctx).AsyncDir(ctx) // a variable that does not render counts as unset
	return cmp.Or(dir, "~/.ansible_async")
}

// remoteTmp is where tasks keep their temporary files.
func (it *item) remoteTmp(ctx context.Context) string {
	dir, _ := it.reached(ctx).RemoteTmp(ctx) // as in asyncDir
	return cmp.Or(dir, "~/.ansible/tmp")
}

// ownText is a variable of the task's own host, also under delegate_to; "" for none.
func (it *item) ownText(ctx context.Context, name string) string {
	v, _, ok := it.vars.Own(name)
	if !ok || v == nil {
		return ""
	}
	v, _, err := it.Scope(ctx, it.vars).Render(v)
	if err != nil {
		return ""
	}
	return value.Str(v)
}

// deprecationsOff reports whether a variable turns off the task's deprecation warnings.
func (x *HostTask) deprecationsOff() bool {
	if x.Vars == nil {
		return false
	}
	v, _, _ := x.Vars.Own("ansible_deprecation_warnings")
	on, ok := playbook.ToBool(v)
	return v != nil && ok && !on
}

// addConnectionVars makes the connection's settings variables of the item where
// nothing else sets them, as ansible-core does between a task's loop and its
// conditionals: ansible_host, ansible_user and their like.
func (it *item) addConnectionVars(ctx context.Context) {
	busy := false // a variable that is made of itself has no value
	it.vars.FallbackNames = reach.VariableNames()
	it.vars.Fallback = func(name string) (v any, untrusted, ok bool) {
		if busy || !reach.HasVariable(name) {
			return nil, false, false
		}
		for _, alias := range reach.Aliases(name) {
			it.inputs.Add(reads.Variable, alias)
		}
		busy = true
		defer func() { busy = false }()
		v, untrusted = it.reached(ctx).Variable(ctx, name)
		return v, untrusted, v != nil
	}
}
