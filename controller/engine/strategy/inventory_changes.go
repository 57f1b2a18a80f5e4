package strategy

import (
	"context"
	"slices"

	"volant/actions"
	"volant/controller/engine/task"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/trust"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// changeInventory adds the hosts and groups that a result on a host asks for. Any goroutine may
// call it.
func (b *batch) changeInventory(host string, it *task.Outcome) (changed bool, err error) {
	for _, request := range it.InventoryRequests() {
		added, err := b.addToInventory(host, it, request)
		changed = changed || added
		if err != nil {
			return changed, err
		}
	}
	return changed, nil
}

// addToInventory adds one host or group.
func (b *batch) addToInventory(host string, it *task.Outcome, request *value.Dict) (changed bool, err error) {
	add, isHost := request.Lookup("add_host").(*value.Dict)
	if len(it.UntrustedArgs) == 0 { // no managed host had a say in the names: they are the operator's
		add, _ = trust.KeepAll(add).(*value.Dict)
	}
	b.runner.tasksChangedInventory.Store(true)
	b.runner.opt.Store.Change(func(inv *inventory.Inventory) {
		if isHost {
			name, _ := add.Str("host_name")
			vars, _ := add.Lookup("host_vars").(*value.Dict)
			changed, err = inv.AddHost(name, playbook.TextList(add.Lookup("groups")), vars)
			return
		}
		group, ok := request.Str(actions.GroupName)
		if !ok {
			group = value.Str(request.Lookup("add_group"))
		}
		if len(it.UntrustedArgs) == 0 {
			group = trust.Keep(group)
		}
		changed, err = inv.AddToGroup(host, group, playbook.TextList(request.Lookup("parent_groups")))
	})
	if err == nil {
		b.markInventory(host, it, add)
	}
	return changed, err
}

// noteAddedHost makes the hosts that add_host changed part of the play.
func (b *batch) noteAddedHost(it *task.Outcome) {
	for _, request := range it.InventoryRequests() {
		add, ok := request.Lookup("add_host").(*value.Dict)
		if name, _ := add.Str("host_name"); ok && !slices.Contains(b.all, name) {
			b.all = append(b.all, name)
			b.hostsChanged = true
		}
	}
}

// adoptInventory acts on the changes to the inventory that a task made while it ran. Those
// of an interrupted run are made again.
func (b *batch) adoptInventory(j *running, o *task.Outcome) error {
	items := o.Items
	if len(items) == 0 {
		items = []*task.Outcome{o}
	}
	for _, it := range items {
		changed := it.ChangedInventory
		if it.Resumed && it.AsksForInventory() && it.Value.Has(task.InventoryDone) {
			var err error
			if changed, err = b.changeInventory(j.h.name, it); err != nil {
				return err
			}
		}
		if changed {
			b.noteAddedHost(it)
		}
	}
	return nil
}

// inventory adds the hosts and groups that add_host and group_by ask for, unless the task did.
func (b *batch) inventory(j *running, o, it *task.Outcome) error {
	if !it.AsksForInventory() || it.Value.Has(task.InventoryDone) {
		return nil
	}
	changed, err := b.changeInventory(j.h.name, it)
	if err != nil {
		return err
	}
	it.Value.Set("changed", changed)
	if changed {
		b.noteAddedHost(it)
	}
	if err := b.evaluateAgain(j, o, it); err != nil {
		return err
	}
	if o != it {
		it.Status = task.StatusOf(it.Value)
		b.runner.opt.Bus.Event(events.Item{Host: j.h.name, Task: it.Shown, Outcome: &it.Outcome})
		if value.Truth(it.Value.Lookup("changed")) {
			o.Value.Set("changed", true)
		}
		if value.Truth(it.Value.Lookup("failed")) {
			o.Value.Set("failed", true)
		}
	}
	return nil
}

// markInventory marks what add_host and group_by made of a managed host's text as such:
// variables, the host's name, its groups.
func (b *batch) markInventory(host string, it *task.Outcome, add *value.Dict) {
	if len(it.UntrustedArgs) == 0 {
		return
	}
	store := b.runner.opt.Store
	if add == nil { // group_by
		store.MarkInventory(host, "group_names")
		return
	}
	host, _ = add.Str("host_name")
	vars, _ := add.Lookup("host_vars").(*value.Dict)
	all := it.UntrustedArgs["_raw_params"]
	for k := range vars.All() {
		if name := value.Str(k); all || it.UntrustedArgs[name] {
			store.MarkInventory(host, name)
		}
	}
	for _, k := range []string{"name", "hostname", "host"} {
		if all || it.UntrustedArgs[k] {
			// The port may be part of the name.
			store.MarkInventory(host, "inventory_hostname", "inventory_hostname_short", "ansible_ssh_port")
		}
	}
	for _, k := range []string{"groupname", "groups", "group"} {
		if all || it.UntrustedArgs[k] {
			store.MarkInventory(host, "group_names")
		}
	}
}

// evaluateAgain evaluates changed_when and failed_when of add_host and group_by again, once
// it is known whether the inventory changed.
func (b *batch) evaluateAgain(j *running, o, it *task.Outcome) error {
	kw := j.step.Task.Keywords
	changedWhen, failedWhen := kw.List(playbook.ChangedWhen), kw.List(playbook.FailedWhen)
	if len(changedWhen)+len(failedWhen) == 0 {
		return nil
	}
	ctx := context.Background()
	x := b.newExec(j.step, j.h, it.Shown, func(events.Event) {})
	v, err := b.vars.For(ctx, j.h.name, j.step.Task, nil)
	if err != nil {
		return err
	}
	if loopVar, ok := it.Value.Str("ansible_loop_var"); ok && o != it {
		v.Set(loopVar, it.Value.Lookup(loopVar), false)
	}
	if name := kw.Text(playbook.Register); name != "" {
		v.Set(name, it.Value, it.Untrusted)
	}
	if len(changedWhen) > 0 {
		ok, err := x.Conditions(ctx, v, changedWhen)
		if err != nil {
			return err
		}
		it.Value.Set("changed", ok)
	}
	if len(failedWhen) > 0 {
		ok, err := x.Conditions(ctx, v, failedWhen)
		if err != nil {
			return err
		}
		it.Value.Set("failed_when_result", ok)
		it.Value.Set("failed", ok)
	}
	return nil
}
