package task

import (
	"context"
	"fmt"
	"time"

	"volant/actions"
	"volant/controller/events"
	"volant/controller/lang/playbook"
	"volant/controller/lang/trust"
	"volant/controller/lang/vars"
	"volant/controller/usererr"
	"volant/internal/py/value"
)

// items are the items of the task's loop; loop is false when it has none.
func (x *HostTask) items(ctx context.Context) (items []any, loop bool, err error) {
	x.untrusted = false
	kw := x.Task.Keywords
	with, _ := value.Text(kw.Value(playbook.LoopWith))
	k := kw.Setting(playbook.Loop)
	if k == nil || k.Value == nil {
		return nil, false, nil
	}
	s := x.Scope(ctx, x.Vars)
	if with == "" {
		v, marked, err := s.Render(k.Value)
		if err != nil {
			return nil, true, err
		}
		x.untrusted = marked
		l, ok := v.(*value.List)
		if !ok {
			return nil, true, usererr.New(usererr.Generic, k.Pos, "The `loop` value must resolve to a 'list', not '%s'.", value.TypeName(v)).
				WithHelp("Provide a list of items/templates, or a template resolving to a list.")
		}
		x.loopValues = s.LoopVars("", k.Value, l.Items)
		return l.Items, true, nil
	}
	items, x.untrusted, err = s.With(with, k.Value, subdir(x.Task))
	x.loopValues = s.LoopVars(with, k.Value, items)
	return items, true, err
}

// loopOptions are the rendered options of loop_control.
type loopOptions struct {
	name, index        string
	pause              time.Duration
	extended, allItems bool
	label              any
	breakWhen          []any
}

func (x *HostTask) loopControl(ctx context.Context) (*loopOptions, error) {
	l := &loopOptions{name: "item", allItems: true}
	c := x.Task.LoopControl
	if c == nil {
		return l, nil
	}
	s := x.Scope(ctx, x.Vars)
	get := func(key playbook.Keyword, raw any) (any, error) {
		if raw == nil {
			return nil, nil
		}
		k := &playbook.Setting{Key: key, Value: raw, Pos: value.PosOf(raw)}
		if k.Pos.IsZero() {
			k.Pos = c.Pos
		}
		v, err := keyword(s, k)
		if v == value.Omit {
			v = nil
		}
		return v, err
	}
	for _, f := range []struct {
		key playbook.Keyword
		raw any
		set func(v any)
	}{
		{playbook.LoopVar, c.LoopVar, func(v any) { l.name = value.Str(v) }},
		{playbook.IndexVar, c.IndexVar, func(v any) { l.index = value.Str(v) }},
		{playbook.Pause, c.Pause, func(v any) {
			if f, ok := v.(float64); ok {
				l.pause = time.Duration(f * float64(time.Second))
			}
		}},
		{playbook.Extended, c.Extended, func(v any) { l.extended, _ = v.(bool) }},
		{playbook.ExtendedAllitems, c.ExtendedAllitems, func(v any) { l.allItems, _ = v.(bool) }},
	} {
		v, err := get(f.key, f.raw)
		if err != nil {
			return nil, err
		}
		if v != nil {
			f.set(v)
		}
	}
	for _, n := range []struct {
		name string
		raw  any
	}{{l.name, c.LoopVar}, {l.index, c.IndexVar}} {
		if n.raw == nil || n.name == "" {
			continue
		}
		if err := playbook.CheckVariableName(n.name, value.PosOf(n.raw)); err != nil {
			return nil, err
		}
	}
	l.label = c.Label
	switch b := c.BreakWhen.(type) {
	case nil:
	case *value.List:
		l.breakWhen = b.Items
	default:
		l.breakWhen = []any{b}
	}
	return l, nil
}

// loop runs the task for each item and joins the results.
func (x *HostTask) loop(ctx context.Context, items []any) *Outcome {
	lv, err := x.loopControl(ctx)
	if err != nil {
		return x.broken(ctx, err)
	}
	if _, _, used := x.Vars.Lookup(lv.name); used {
		x.Report().Warn(events.Warning{
			Msg: fmt.Sprintf("The loop variable '%s' is already in use.", lv.name),
			Help: "You should set the `loop_var` value in the `loop_control` option for the task " +
				"to something else to avoid variable collisions and unexpected behavior.",
			Pos: x.loopVarPos(), Excerpt: lv.name,
		})
	}
	o := &Outcome{Loop: true, Shown: x.Shown}
	list := &value.List{}
	register := x.Task.Keywords.Text(playbook.Register)
	for i, item := range items {
		untrusted := x.untrusted && !trust.All(item)
		if register != "" && !untrusted {
			item = trust.KeepAll(item) // it will lie in the result, beside a host's text
		}
		known, err := x.doneItem(i, lv.name, item)
		if err != nil {
			return x.broken(ctx, err)
		}
		if i > 0 && lv.pause > 0 && known == nil && !sleep(ctx, lv.pause) {
			break
		}
		v := x.Vars.Clone()
		v.Set("ansible_loop_var", lv.name, false)
		v.Set(lv.name, x.loopValues[i], untrusted)
		if lv.index != "" {
			v.Set("ansible_index_var", lv.index, false)
			v.Set(lv.index, int64(i), false)
		}
		var ext *value.Dict
		if lv.extended {
			ext = extended(items, i, lv.allItems)
			v.Set("ansible_loop", ext, x.untrusted)
		}
		io := known
		if io == nil {
			io = x.runItem(ctx, v, i+1, untrusted)
		}
		if register != "" {
			v.Set(register, io.Value, io.Untrusted)
			x.Vars.Set(register, io.Value, io.Untrusted)
		}
		res := io.Value
		if register != "" && holdsTemplate(x.loopValues[i], 0) {
			io.loopValue = x.loopValues[i]
			if !untrusted {
				io.loopValue = trust.KeepAll(io.loopValue)
			}
		}
		if known == nil {
			x.label(ctx, v, lv, res, item, i, ext)
			io.Status, io.Fatal = StatusOf(res), ctx.Err()
			if x.Journal != nil {
				x.Journal.Keep(io, i+1)
			}
		}
		for _, ev := range ItemEvents(x.Host, io) {
			x.emit(ev)
		}
		list.Items = append(list.Items, res)
		o.Items = append(o.Items, io)
		if len(lv.breakWhen) > 0 {
			stop, err := x.Conditions(ctx, v, lv.breakWhen)
			if err != nil {
				return x.broken(ctx, err)
			}
			if stop {
				break
			}
		}
		if ctx.Err() != nil {
			break
		}
	}
	o.Value = value.DictOf("results", list)
	o.JoinItems(x.Shown)
	return o
}

// label tells in an item's result which item it is of.
func (x *HostTask) label(ctx context.Context, v *vars.Context, lv *loopOptions, res *value.Dict, item any, i int, ext *value.Dict) {
	res.Set(lv.name, item)
	res.Set("ansible_loop_var", lv.name)
	if lv.index != "" {
		res.Set(lv.index, int64(i))
		res.Set("ansible_index_var", lv.index)
	}
	if ext != nil {
		res.Set("ansible_loop", ext)
	}
	res.Set("_ansible_item_result", true)
	if lv.label == nil {
		res.Set("_ansible_item_label", item)
	} else if label, _, err := x.Scope(ctx, v).Render(lv.label); err != nil {
		res.Set("failed", true)
		res.Set("msg", "Failed to template loop_control.label: "+usererr.Brief(err))
	} else {
		res.Set("_ansible_item_label", label)
	}
}

func (x *HostTask) loopVarPos() value.Pos {
	if c := x.Task.LoopControl; c != nil && c.LoopVar != nil {
		return value.PosOf(c.LoopVar)
	}
	return value.Pos{}
}

// doneItem is what an item of the loop ended with before the run was broken off,
// nil when that is not known.
func (x *HostTask) doneItem(i int, name string, item any) (*Outcome, error) {
	if x.Journal == nil {
		return nil, nil
	}
	io, err := x.Journal.Item(i, name, item)
	if io != nil && err == nil {
		x.takeOver(io)
	}
	return io, err
}

// takeOver shows the facts of such an item to those that follow.
func (x *HostTask) takeOver(io *Outcome) {
	it := &item{HostTask: x, out: io, resolved: x.Task.Resolved}
	it.args.Marked = io.UntrustedArgs
	if facts, ok := it.out.Value.Lookup("ansible_facts").(*value.Dict); ok && facts.Len() > 0 {
		it.takeFacts(it.Vars, it.out.Value, io.Untrusted)
	}
}

// extended is the variable ansible_loop.
func extended(items []any, i int, all bool) *value.Dict {
	n := len(items)
	d := value.DictOf("index", int64(i+1), "index0", int64(i), "first", i == 0, "last", i+1 == n,
		"length", int64(n), "revindex", int64(n-i), "revindex0", int64(n-i-1))
	if all {
		d.Set("allitems", value.ListOf(items...))
	}
	if i+1 < n {
		d.Set("nextitem", items[i+1])
	}
	if i > 0 {
		d.Set("previtem", items[i-1])
	}
	return d
}

// inventoryActions are shown per item only once the coordinator has acted.
func inventoryAction(name string) bool {
	s := actions.Short(name)
	return s == "add_host" || s == "group_by"
}

// ItemEvents are what callbacks are told of an item of a loop.
func ItemEvents(host string, io *Outcome) (out []events.Event) {
	if io.Status == events.OK {
		if io.Shown.Diff {
			out = append(out, events.FileDiff{Host: host, Task: io.Shown, Outcome: &io.Outcome})
		}
		if inventoryAction(io.Shown.Action) {
			return out
		}
	}
	return append(out, events.Item{Host: host, Task: io.Shown, Outcome: &io.Outcome})
}

// JoinItems makes a loop's result of its items'. What an item's event holds is read
// by others by now: a result that loses keys in the list is a copy.
func (o *Outcome) JoinItems(shown *events.Task) {
	res := o.Value
	list, _ := res.Lookup("results").(*value.List)
	skipped := true
	res.Set("skipped", true)
	for i, io := range o.Items {
		d := io.Value
		o.Untrusted = o.Untrusted || io.Untrusted
		if value.Truth(d.Lookup("_ansible_no_log")) {
			res.Set("_ansible_no_log", true)
		}
		if value.Truth(d.Lookup("changed")) {
			res.Set("changed", true)
		}
		if skipped && !value.Truth(d.Lookup("skipped")) {
			skipped = false
			res.Set("skipped", false)
		}
		if value.Truth(d.Lookup("failed")) {
			if !value.Truth(res.Lookup("failed")) {
				res.Set("failed", true)
				res.Set("msg", "One or more items failed")
				o.IgnoreErrors = io.IgnoreErrors
			} else if o.IgnoreErrors && !io.IgnoreErrors {
				o.IgnoreErrors = false
			}
		}
		if value.Truth(d.Lookup("unreachable")) {
			if !value.Truth(res.Lookup("unreachable")) {
				res.Set("unreachable", true)
				o.IgnoreUnreachable = io.IgnoreUnreachable
			} else if o.IgnoreUnreachable && !io.IgnoreUnreachable {
				o.IgnoreUnreachable = false
			}
		}
		o.Warnings = append(o.Warnings, io.Warnings...)
		o.Deprecations = append(o.Deprecations, io.Deprecations...)
		for _, k := range []string{"warnings", "deprecations"} {
			if l, ok := d.Lookup(k).(*value.List); ok {
				have, _ := res.Lookup(k).(*value.List)
				joined := &value.List{}
				if have != nil {
					joined.Items = append(joined.Items, have.Items...)
				}
				joined.Items = append(joined.Items, l.Items...)
				res.Set(k, joined)
				if list != nil && i < list.Len() {
					list.Items[i] = lacking(list.Items[i], k)
				}
			}
		}
		o.RunOnce = io.RunOnce
		if io.Fatal != nil && o.Fatal == nil {
			o.Fatal = io.Fatal
		}
	}
	if !value.Truth(res.Lookup("failed")) {
		res.Set("msg", "All items completed")
	}
	if skipped {
		res.Set("msg", "All items skipped")
	}
	setDefault(res, "changed", false)
	o.Status = StatusOf(res)
	ev := *shown
	ev.IgnoreUnreachable = o.IgnoreUnreachable
	o.Shown = &ev
}

// lacking is a result less one key.
func lacking(v any, key string) any {
	d, ok := v.(*value.Dict)
	if !ok {
		return v
	}
	d = d.Clone()
	d.Delete(key)
	return d
}
