package task

import (
	"cmp"
	"context"
	"time"

	"volant/actions"
	"volant/controller/project/compat"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/trust"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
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
	if value.Truth(c.Label) {
		l.label = c.Label
	}
	switch b := c.BreakWhen.(type) {
	case nil:
	case *value.List:
		l.breakWhen = b.Items
	default:
		if value.Truth(b) || x.has(compat.ConditionResults) {
			l.breakWhen = []any{b}
		}
	}
	return l, nil
}

// loopItem is one item of a loop.
type loopItem struct {
	opt       *loopOptions
	value     any
	index     int         // from 0
	extended  *value.Dict // the variable ansible_loop; nil unless it is asked for
	untrusted bool        // value contains text that a managed host sent
}

// loop runs the task for each item and joins the results.
func (x *HostTask) loop(ctx context.Context, items []any) *Outcome {
	lv, err := x.loopControl(ctx)
	if err == nil {
		err = x.checkLoopVariables(lv)
	}
	if err != nil {
		return x.broken(ctx, err)
	}
	o := &Outcome{Loop: true, Shown: x.Shown}
	x.progress.loop = o
	list := &value.List{}
	registers := x.Task.Keywords.Value(playbook.Register) != nil
	for i, item := range items {
		at := &loopItem{opt: lv, value: item, index: i, untrusted: x.untrusted && !trust.All(item)}
		if registers && !at.untrusted {
			at.value = trust.KeepAll(item) // it will lie in the result, beside a host's text
		}
		if lv.extended {
			at.extended = extended(items, i, lv.allItems)
		}
		io, err := x.doneItem(i, lv.name, at.value)
		if err != nil {
			return x.broken(ctx, err)
		}
		if i > 0 && lv.pause > 0 && io == nil && !sleep(ctx, "loop pause", lv.pause) {
			break
		}
		x.noteItemUncertainty(at)
		v := x.itemVars(at)
		if io == nil {
			io = x.runLoopItem(ctx, v, at)
		}
		if registers && holdsTemplate(x.loopValues[i], 0) {
			io.loopValue = x.loopValues[i]
			if !at.untrusted {
				io.loopValue = trust.KeepAll(io.loopValue)
			}
		}
		io.done = true
		x.record(io, v)
		if facts, ok := io.Value.Lookup("ansible_facts").(*value.Dict); ok && facts.Has("discovered_interpreter_python") {
			x.progress.discovered = true
		}
		x.setRegistered(v, io)
		x.setRegistered(x.Vars, io)
		for _, ev := range ItemEvents(x.Host, io) {
			x.emit(ev)
		}
		io = x.keptItem(io)
		list.Items = append(list.Items, io.Value)
		o.Items = append(o.Items, io)
		stop := len(lv.breakWhen) > 0 && value.Truth(io.Value.Lookup("break_when_result"))
		if !x.has(compat.ConditionResults) && !io.refused {
			if stop, err = x.Conditions(ctx, v, lv.breakWhen); err != nil {
				return x.broken(ctx, err)
			}
			stop = stop && len(lv.breakWhen) > 0
		}
		if stop || io.refused || x.fatal != nil || ctx.Err() != nil {
			break
		}
	}
	o.Value = value.DictOf("results", list)
	o.JoinItems(x.Shown, x.runner.opt.Behavior)
	return o
}

// minDropped is the size of an item's output from which keptItem drops it.
const minDropped = 1 << 10

// keptItem returns what the loop keeps of an item that was shown. That lacks output which nothing
// can read any more, or the output of all items on all hosts would be in memory at once.
func (x *HostTask) keptItem(io *Outcome) *Outcome {
	size := 0
	for _, key := range [...]string{"stdout", "stderr", "content"} {
		text, _ := io.Value.Str(key)
		size += len(text)
	}
	if size < minDropped || !x.ItemsUnread || x.runner.noFastPaths {
		return io
	}
	registers := x.Task.Keywords.Value(playbook.Register) != nil
	if registers || x.TaskVariable(false) != nil || x.runner.opt.Compare != nil || x.runner.Collector() != nil {
		return io
	}
	kept := *io // the callbacks may still be reading io
	kept.Value = io.Value.Clone()
	for _, key := range [...]string{"stdout", "stdout_lines", "stderr", "stderr_lines", "content"} {
		kept.Value.Delete(key)
	}
	return &kept
}

// itemVars returns the variables of the task, with those of an item on top.
func (x *HostTask) itemVars(at *loopItem) *vars.Context {
	v := x.Vars.Clone()
	v.Set("ansible_loop_var", at.opt.name, false)
	v.Set(at.opt.name, x.loopValues[at.index], at.untrusted)
	if at.opt.index != "" {
		v.Set("ansible_index_var", at.opt.index, false)
		v.Set(at.opt.index, int64(at.index), false)
	}
	if at.extended != nil {
		v.Set("ansible_loop", at.extended, x.untrusted)
	}
	return v
}

// runLoopItem runs an item and writes its outcome to the journal.
func (x *HostTask) runLoopItem(ctx context.Context, v *vars.Context, at *loopItem) *Outcome {
	io := x.runItem(ctx, v, at)
	x.setRegistered(v, io)
	if !x.has(compat.LabelBeforeFacts) {
		x.label(ctx, v, at, io.Value)
	}
	if len(at.opt.breakWhen) > 0 && x.has(compat.ConditionResults) {
		x.recordBreakWhen(ctx, v, at.opt.breakWhen, io)
	}
	io.Status, io.Fatal = x.statusOf(io.Value), ctx.Err()
	x.markLabel(io)
	x.Room.Pin()
	if x.Journal != nil {
		x.Journal.Keep(io, at.index+1)
	}
	return io
}

// label adds the loop item to the item's result.
func (x *HostTask) label(ctx context.Context, v *vars.Context, at *loopItem, res *value.Dict) {
	lv := at.opt
	res.Set(lv.name, at.value)
	if at.value == nil && x.has(compat.UniformResults) {
		res.Delete(lv.name)
	}
	res.Set("ansible_loop_var", lv.name)
	if lv.index != "" {
		res.Set(lv.index, int64(at.index))
		res.Set("ansible_index_var", lv.index)
	}
	if at.extended != nil {
		res.Set("ansible_loop", at.extended)
	}
	res.Set("_ansible_item_result", true)
	if lv.label == nil {
		res.Set("_ansible_item_label", res.Lookup(lv.name))
		return
	}
	label, _, err := x.Scope(ctx, v).Render(lv.label)
	switch {
	case err == nil:
		res.Set("_ansible_item_label", label)
	case x.has(compat.LabelBeforeFacts):
		res.Set("_ansible_item_label", at.value)
		x.warn(events.Warning{Msg: "Failed to template loop_control label.", Pos: value.PosOf(lv.label), Cause: err})
	default:
		res.Set("failed", true)
		res.Set("msg", "Failed to template loop_control.label: "+usererr.Brief(err))
	}
}

// doneItem is what an item of the loop ended with before the run was interrupted, nil when that is not
// known.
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
	x.runner.PassOnMark(x.Task, io)
	it.args.Marked = io.UntrustedArgs
	it.takeFacts(it.Vars, io.Value, io.Untrusted)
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

// ItemEvents returns the events for an item of a loop.
func ItemEvents(host string, io *Outcome) (out []events.Event) {
	if io.Status == events.OK {
		if io.Shown.Diff {
			out = append(out, events.FileDiff{Host: host, Task: io.Shown, Outcome: &io.Outcome})
		}
		if inventoryAction(io.Shown.Action) && !io.Value.Has(InventoryDone) {
			return out
		}
	}
	return append(out, events.Item{Host: host, Task: io.Shown, Outcome: &io.Outcome})
}

// JoinItems builds a loop's result from those of its items.
func (o *Outcome) JoinItems(shown *events.Task, behavior compat.Behavior) {
	for _, io := range o.Items {
		o.Untrusted, o.Mark = o.Untrusted || io.Untrusted, o.Mark.Or(io.Mark)
		if value.Truth(io.Value.Lookup("_ansible_no_log")) {
			o.Value.Set("_ansible_no_log", true)
		}
		o.Warnings = append(o.Warnings, io.Warnings...)
		o.Deprecations = append(o.Deprecations, io.Deprecations...)
		o.RunOnce = io.RunOnce
		if o.Fatal == nil {
			o.Fatal = io.Fatal
		}
	}
	if behavior.Has(compat.UniformResults) {
		o.joinUniform()
	} else {
		o.joinValues()
	}
	ev := *shown
	ev.IgnoreUnreachable = o.IgnoreUnreachable
	for _, io := range o.Items {
		if io.Shown != nil {
			ev.Connection = cmp.Or(io.Shown.Connection, ev.Connection)
		}
	}
	o.Shown = &ev
}

// joinValues is JoinItems for results that are not uniform. What an item's event holds is read
// by others by now: a result that loses keys in the list is a copy.
func (o *Outcome) joinValues() {
	res := o.Value
	list, _ := res.Lookup("results").(*value.List)
	skipped := true
	res.Set("skipped", true)
	for i, io := range o.Items {
		d := io.Value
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
	}
	if !value.Truth(res.Lookup("failed")) {
		res.Set("msg", "All items completed")
	}
	if skipped {
		res.Set("msg", "All items skipped")
	}
	setDefault(res, "changed", false)
	o.Status = StatusOf(res)
}

// lacking returns a result without one key.
func lacking(v any, key string) any {
	d, ok := v.(*value.Dict)
	if !ok {
		return v
	}
	d = d.Clone()
	d.Delete(key)
	return d
}
