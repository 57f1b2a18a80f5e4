package strategy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/engine/task"
	"volant/controller/project/compat"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// complete ends a task on a host. redo is true if the operator wants it to run again,
// which the task debugger asks.
func (b *batch) complete(ctx context.Context, j *running, o *task.Outcome) (redo bool, err error) {
	if o.Fatal == nil && !o.Resumed && !o.Refused() && b.wantsDebugger(j, o) {
		return b.completeWithDebugger(ctx, j, o)
	}
	return false, b.apply(j, o)
}

// apply acts on the outcome of a task on a host: counts, failed hosts, variables,
// handlers, and the events that show it.
func (b *batch) apply(j *running, o *task.Outcome) error {
	h := j.h
	h.busy = false
	if o.Fatal != nil {
		return o.Fatal
	}
	if o.Resumed {
		for _, it := range append([]*task.Outcome{o}, o.Items...) {
			b.runner.tasks.PassOnMark(j.step.Task, it)
		}
	}
	if o.RunOnce { // also where the strategy runs the task on each host, all get its variables
		b.shareReads(h)
	}
	if err := b.adoptInventory(j, o); err != nil {
		return err
	}
	n := b.runner.stats.Host(h.name)
	t := j.step.Task
	ran := false
	result := events.Result{Host: h.name, Task: o.Shown, Outcome: &o.Outcome}
	show := func() {
		if !o.Announced {
			b.runner.opt.Bus.Event(result)
		}
	}
	if o.Status != events.OK && slices.ContainsFunc(o.Items, succeededWithChange) {
		n.PartlyChanged = true
	}
	if o.Refused() {
		b.abort(j, o)
		n.Failed++
		if task.IsChanged(o.Value) {
			n.Changed++
		}
		show()
		b.track(j, o)
		b.register(j, o)
		return nil
	}
	switch o.Status {
	case events.Failed:
		ran = true
		result.IgnoreErrors = o.IgnoreErrors
		if o.IgnoreErrors {
			n.OK++
			n.Ignored++
			if task.IsChanged(o.Value) {
				n.Changed++
			}
		} else {
			b.applyFailure(j, o, n)
		}
		show()
	case events.Unreachable:
		if o.IgnoreUnreachable {
			n.OK++
			n.Ignored++
		} else {
			b.runner.unreachable[h.name] = true
			b.stillReachable = nil
			b.remove(h.name)
			n.Unreachable++
			o.Offline = b.runner.tasks.Offline(h.name, j.step) && n.Failed == 0 && (!n.HasChanges() || b.runner.opt.Check)
			n.Offline = o.Offline
			if o.Offline {
				b.runner.offline[h.name] = true
			}
		}
		show()
	case events.Skipped:
		n.Skipped++
		show()
	default:
		ran = true
		if err := b.applyResult(j, o); err != nil {
			return err
		}
		if _, ok := o.Value.Get("diff"); (ok || o.Loop) && (b.runner.opt.Diff || o.Shown.Diff) && o.Value.Has("diff") {
			b.runner.opt.Bus.Event(events.FileDiff{Host: h.name, Task: o.Shown, Outcome: &o.Outcome})
		}
		if t.Include == playbook.NotInclude {
			n.OK++
			if task.IsChanged(o.Value) {
				n.Changed++
			}
		}
		show()
	}
	if b.runner.tasks.Collector() != nil {
		for _, it := range append([]*task.Outcome{o}, o.Items...) {
			if err := b.notify(h, it.MayNotify, it.Shown.NoLog); err != nil {
				return err
			}
			if it.MayFail {
				for _, name := range b.targets(j, o) {
					b.byName[name].cursor.Explore()
				}
			}
		}
	}
	b.track(j, o)
	b.register(j, o)
	if t.Include == playbook.NotInclude {
		b.countAborted(h)
	}
	if t.Role != nil && ran {
		mark(b.startedRoles, b.play.CachedRole(t.Role), h.name)
	}
	return nil
}

// succeededWithChange excludes failed items, because a command that fails also reports a change.
func succeededWithChange(item *task.Outcome) bool {
	return item.Status == events.OK && task.IsChanged(item.Value)
}

func mark(m map[*playbook.Role]map[string]bool, r *playbook.Role, host string) {
	if m[r] == nil {
		m[r] = map[string]bool{}
	}
	m[r][host] = true
}

// applyFailure acts on a failure that ignore_errors does not ignore.
func (b *batch) applyFailure(j *running, o *task.Outcome, n *events.Counts) {
	h := j.h
	rescuing := h.cursor.Rescuing()
	if o.RunOnce {
		for _, x := range b.hosts {
			if !b.runner.unreachable[x.name] {
				b.markFailed(x)
			}
		}
	} else {
		b.markFailed(h)
	}
	if h.cursor.Failed() && b.nextStep(h) == nil {
		b.runner.failed[h.name] = true
	}
	if !rescuing {
		n.Failed++
		return
	}
	n.Rescued++
	o.Rescued = true
	b.removed[h.name]--
	b.hostsChanged = true
	b.runner.opt.Store.SetFact(h.name, "ansible_failed_task", b.failedTask(j, o), len(o.UntrustedArgs) > 0)
	b.runner.opt.Store.SetFact(h.name, "ansible_failed_result", b.runner.tasks.FailedResult(o), o.Untrusted)
}

// failedTask is the variable ansible_failed_task, for the rescue section of a block.
func (b *batch) failedTask(j *running, o *task.Outcome) *value.Dict {
	t := j.step.Task
	d := value.DictOf("register", nil, "notify", nil, "loop", nil, "retries", nil,
		"when", value.ListOf(), "changed_when", value.ListOf(), "failed_when", value.ListOf(), "until", value.ListOf(), "tags", value.ListOf())
	for _, s := range j.step.Keywords {
		switch s.Key {
		case playbook.Action, playbook.ArgsKeyword, playbook.LoopControlKeyword:
		default:
			d.Set(s.Key.String(), playbook.Plain(s.Value))
		}
	}
	if name := t.Keywords.Text(playbook.Register); name != "" && b.runner.opt.Behavior.Has(compat.RegisterIsMapping) {
		d.Set("register", value.DictOf(name, "_task.polymorphic_result"))
	}
	d.Set("name", o.Shown.Bare)
	if t.RawName() == "" {
		d.Set("name", "")
	}
	d.Set("action", o.Shown.Action)
	args := value.NewDict(t.Args.Len())
	args.Update(cmp.Or(o.Args, t.Args)) // those of a loop, and those that failed to render, are rendered when they are read
	d.Set("args", args)
	d.Set("vars", playbook.Plain(t.Vars))
	d.Set("ignore_errors", o.IgnoreErrors)
	d.Set("delegate_to", nil)
	if o.Delegate != "" {
		d.Set("delegate_to", o.Delegate)
	}
	return d
}

// targets are the hosts that get the variables and facts of an outcome: all hosts of the
// play with run_once, else the host itself.
func (b *batch) targets(j *running, o *task.Outcome) []string {
	if !o.RunOnce {
		return []string{j.h.name}
	}
	var out []string
	for _, h := range b.hosts {
		if !b.runner.unreachable[h.name] {
			out = append(out, h.name)
		}
	}
	return out
}

// register stores the variables that the task registers.
func (b *batch) register(j *running, o *task.Outcome) {
	t := j.step.Task
	registered := o.Projections
	if name := t.Keywords.Text(playbook.Register); name != "" {
		registered = []task.Variable{{Name: name, Value: o.WithEarlierChanges(b.runner.tasks.Registered(o)), Untrusted: o.Untrusted}}
	}
	if len(registered) == 0 || j.standbyFor != "" {
		return
	}
	b.noteFetched(j, o)
	for _, v := range registered {
		pos := t.Keywords.PosOf(playbook.Register)
		if d := t.Projections(); d != nil {
			pos = d.KeyPos(v.Name)
		}
		b.runner.opt.Store.WarnReserved(v.Name, pos)
		for _, h := range b.targets(j, o) {
			b.runner.opt.Store.SetFact(h, v.Name, v.Value, v.Untrusted)
		}
	}
}

// noteFetched remembers which files of the controller the fetch module wrote, since
// their content is a managed host's.
func (b *batch) noteFetched(j *running, o *task.Outcome) {
	if o.Shown.Action == "" || actions.Short(o.Shown.Action) != "fetch" || j.step.Task.Include != playbook.NotInclude {
		return
	}
	items := o.Items
	if !o.Loop {
		items = []*task.Outcome{o}
	}
	for _, it := range items {
		path, ok := it.Value.Str("dest")
		if !ok || it.Delegate != "" || it.Status != events.OK {
			continue
		}
		for _, h := range b.targets(j, it) {
			b.runner.opt.Store.SetFetched(h, path)
		}
	}
}

// applyResult acts on an outcome that is no failure, or on each item of a loop.
func (b *batch) applyResult(j *running, o *task.Outcome) error {
	items := []*task.Outcome{o}
	if o.Loop && len(o.Items) > 0 {
		items = o.Items
	}
	changed := task.IsChanged(o.Value)
	for _, it := range items {
		if len(it.Notify) > 0 && changed {
			if err := b.notify(j.h, it.Notify, it.Shown.NoLog); err != nil {
				return err
			}
		}
		if err := b.inventory(j, o, it); err != nil {
			return err
		}
		changed = changed || task.IsChanged(it.Value) // only b.inventory knows whether add_host and group_by changed something
		b.storeVariables(j, it)
		b.noteStopped(j, it)
		if st, ok := it.Value.Lookup("ansible_stats").(*value.Dict); ok {
			b.customStats(j, it, st)
		}
	}
	return nil
}

// storeVariables stores the facts and variables of a result or of one item.
func (b *batch) storeVariables(j *running, it *task.Outcome) {
	if facts, ok := it.Value.Lookup("ansible_facts").(*value.Dict); ok && actions.Short(it.Shown.Action) != "debug" &&
		it.HostVariables(actions.CacheableFactLayer) == nil {
		b.facts(j, it, facts)
	}
	b.hostVariables(j, it)
}

// notify notes that handlers are to run on h. noLog is that of the task that notifies them.
func (b *batch) notify(h *host, names []string, noLog bool) error {
	flushing := inFlush(h.cursor.Taken())
	tell := events.Reporter{To: b.runner.opt.Bus, Host: h.name}
	for _, name := range names {
		found := handlerFinder{b}.find(name)
		if len(found) == 0 {
			msg := fmt.Sprintf("The requested handler '%s' was not found in either the main handlers list nor in the listening handlers list", name)
			missing := &usererr.Error{Msg: msg}
			if !noLog {
				missing.Suggestion = handlerFinder{b}.suggest(name)
			}
			if b.runner.opt.Config.Bool("ERROR_ON_MISSING_HANDLER") {
				return missing
			}
			tell.Warning(missing)
			continue
		}
		if flushing {
			for _, t := range found {
				b.notifyDuringFlush(t, h)
			}
			continue
		}
		known := false
		for _, p := range h.pending {
			known = known || p == name
		}
		if !known {
			h.pending = append(h.pending, name)
		}
		tell.Verbose(2, fmt.Sprintf("Notification for handler %s has been saved.", name))
	}
	return nil
}

func (b *batch) notifyHost(t *playbook.Task, h *host) {
	delete(h.postponement.handlers, t)
	if b.notified[t] == nil {
		b.notified[t] = map[string]bool{}
	}
	if b.notified[t][h.name] {
		return
	}
	b.notified[t][h.name] = true
	names := handlerFinder{b}.namesOf(t)
	b.runner.opt.Bus.Event(events.Notify{Host: h.name, Handler: names.full, Source: t, Templated: names.name != t.RawName()})
}

// facts stores the facts of a result, for the host or for the one it is delegated to.
func (b *batch) facts(j *running, it *task.Outcome, facts *value.Dict) {
	store := b.runner.opt.Store
	short := actions.Short(it.Shown.Action)
	var targets []string
	if it.Delegate != "" && it.DelegateFacts {
		targets = []string{b.runner.tasks.HostNamed(it.Delegate)}
	} else {
		if it.Delegate != "" {
			facts = b.alwaysDelegated(it, facts)
		}
		targets = b.targets(j, it)
	}
	if short == "include_vars" {
		for k, v := range facts.All() {
			store.WarnReserved(value.Str(k), facts.KeyPos(value.Str(k)))
			for _, h := range targets {
				store.Include(h, value.Str(k), v, it.Untrusted)
			}
		}
		return
	}
	cacheable := value.Truth(it.Value.Lookup("_ansible_facts_cacheable"))
	it.Value.Delete("_ansible_facts_cacheable")
	isSet := short == "set_fact"
	if isSet {
		for k := range facts.All() {
			store.WarnReserved(value.Str(k), it.FactPos(value.Str(k)))
		}
	}
	for _, h := range targets {
		if !isSet || cacheable {
			store.SetFacts(h, facts, it.Untrusted)
		}
		if isSet {
			for k, v := range facts.All() {
				store.SetFact(h, value.Str(k), it.Fact(value.Str(k), v), it.UntrustedArgs[value.Str(k)])
			}
		}
	}
}

// alwaysDelegated stores facts about the Python interpreter for the host that a task is
// delegated to, even without delegate_facts. It returns the other facts.
func (b *batch) alwaysDelegated(it *task.Outcome, facts *value.Dict) *value.Dict {
	var theirs *value.Dict
	for k, v := range facts.All() {
		if s, _ := value.Text(k); strings.HasPrefix(s, "discovered_interpreter_") {
			if theirs == nil {
				theirs = value.NewDict(1)
			}
			theirs.Set(k, v)
		}
	}
	if theirs == nil {
		return facts
	}
	b.runner.opt.Store.SetFacts(b.runner.tasks.HostNamed(it.Delegate), theirs, it.Untrusted)
	out := facts.Clone()
	for k := range theirs.All() {
		out.Delete(k)
	}
	return out
}

func (b *batch) customStats(j *running, it *task.Outcome, st *value.Dict) {
	data, ok := st.Lookup("data").(*value.Dict)
	if !ok {
		return
	}
	hosts := []string{""}
	if per, ok := st.Get("per_host"); value.Truth(per) || !ok && !b.runner.opt.Behavior.Has(compat.ModuleStatsGlobal) {
		hosts = b.targets(j, it)
	}
	for _, h := range hosts {
		for k, v := range data.All() {
			if it.Shown.NoLog || it.Mark != nil {
				b.runner.stats.MarkNoLog(h, value.Str(k))
			}
			if value.Truth(st.Lookup("aggregate")) {
				b.runner.stats.UpdateCustom(h, value.Str(k), v)
			} else {
				b.runner.stats.SetCustom(h, value.Str(k), v)
			}
		}
	}
}
