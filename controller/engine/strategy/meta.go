package strategy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"volant/controller/engine/task"
	"volant/controller/link/reach"
	"volant/controller/project/compat"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// metaStep runs a meta task for the hosts at it.
func (b *batch) metaStep(ctx context.Context, step *compile.Step, group []*host) (done []finished, fatal bool, err error) {
	once := !metaActions[step.Task.Meta()].perHost
	fatal = (value.Truth(step.Keywords.Value(playbook.AnyErrorsFatal)) || once) && !value.Truth(step.Keywords.Value(playbook.IgnoreErrors))
	var flush []string
	for _, h := range group {
		// A host whose variables cannot be read ends the run at its first task of any kind, even an
		// implicit one.
		if !h.read {
			if _, err := b.vars.For(ctx, h.name, step.Task, nil); err != nil {
				return nil, false, err
			}
			h.read = true
		}
		o, flushes, err := b.meta(ctx, step, h)
		if err != nil {
			return nil, false, err
		}
		if flushes {
			flush = append(flush, h.name)
		}
		done = append(done, finishedWith(h, o))
		if once {
			if len(step.Keywords.Conditions()) > 0 {
				b.shareReads(h)
			}
			b.forgetNotified(step.Task)
			break
		}
	}
	if len(flush) > 0 {
		b.plan.Flush(step, flush)
	}
	return done, fatal, nil
}

// conditionHolds evaluates the step's condition for h.
func (b *batch) conditionHolds(ctx context.Context, step *compile.Step, h *host) (bool, error) {
	if len(step.Keywords.Conditions()) == 0 && b.runner.tasks.Collector() == nil {
		return true, nil
	}
	if b.hostsChanged {
		b.publishPlayHosts()
	}
	x := b.newExec(step, h, nil, func(events.Event) {})
	v, err := b.vars.For(ctx, h.name, step.Task, nil)
	if err != nil {
		return false, err
	}
	ok, err := x.MetaCondition(ctx, v)
	x.TellWarnings()
	if step.Task.Meta() == "flush_handlers" {
		h.postponement.flushMayBeSkipped = x.MayBeSkipped && !step.Task.Implicit
	}
	return ok, err
}

// metaTask is a meta task on a host.
type metaTask struct {
	b     *batch
	step  *compile.Step
	h     *host
	flush bool // its handlers run next
}

// meta runs a meta task for one host; flush says that its handlers run next.
func (b *batch) meta(ctx context.Context, step *compile.Step, h *host) (o *task.Outcome, flush bool, err error) {
	m := &metaTask{b: b, step: step, h: h}
	t, name := step.Task, step.Task.Meta()
	kept := metaKept(step)
	ok, decided := true, false
	if kept {
		if ok, decided, err = b.runner.resume.MetaDecided(step, h.name); err != nil {
			return nil, false, err
		}
	}
	ev := &events.Task{
		ID: t.ID, Name: t.Title(t.RawName(), true), Action: t.ActionName(), Handler: t.Handler, Implicit: t.Implicit,
		Path: fmt.Sprintf("%s:%d", t.Pos.File, t.Pos.Line), Check: b.runner.opt.Check, Source: t,
	}
	if t.Implicit {
		b.runner.opt.Bus.Event(events.ImplicitStart{Task: ev})
	} else {
		b.runner.opt.Bus.Event(events.TaskStart{Task: ev})
	}
	tell := events.Reporter{To: b.runner.opt.Bus, Host: h.name, Task: ev}
	a, known := metaActions[name]
	if !known {
		return nil, false, usererr.New(usererr.Generic, t.Pos, "invalid meta action requested: %s", name)
	}
	if a.ignoresWhen && len(step.Keywords.List(playbook.When)) > 0 {
		tell.Note("%s task does not support when conditional", name)
	}
	switch {
	case a.whenFalse == "", len(step.Keywords.Conditions()) == 0 && b.runner.opt.Compare != nil:
		ok = true
		if b.runner.opt.Compare != nil {
			task.ReportMeta(b.newExec(step, h, ev, func(events.Event) {}), true)
		}
	case !decided:
		if ok, err = b.conditionHolds(ctx, step, h); err != nil {
			return nil, false, err
		}
	}
	did := false
	if ok {
		if did, err = a.do(ctx, m); err != nil {
			return nil, false, err
		}
	}
	if kept && !decided {
		b.runner.resume.KeepMeta(step, h.name, ok)
	}
	if t.Handler && !h.exploring() {
		delete(b.notified[t], h.name)
	}
	res, header := a.result(m, ok, did)
	if t.Implicit {
		tell.Debug("META: " + header)
	} else {
		tell.Verbose(2, "META: "+header)
	}
	o = &task.Outcome{Shown: ev, Outcome: events.Outcome{Value: res, Status: task.StatusOf(res)}}
	if !ok && !t.Implicit {
		b.runner.opt.Bus.Event(events.Result{Host: h.name, Task: ev, Outcome: &o.Outcome})
	}
	return o, m.flush, nil
}

// result returns the action's result and its message for the operator; ok says that its condition
// held.
func (a metaAction) result(m *metaTask, ok, did bool) (res *value.Dict, header string) {
	name := m.step.Task.Meta()
	words := strings.NewReplacer("HOST", m.h.name, "ROLE", roleName(m.step.Task))
	msg := cmp.Or(a.didNothing, name)
	if did {
		msg = a.didIt
	}
	msg = words.Replace(msg)
	if ok {
		return value.DictOf("msg", msg, "changed", false), msg
	}
	reason := a.whenFalse
	res = value.DictOf("msg", msg)
	if m.b.runner.opt.Behavior.Has(compat.SkippedMetaUnchanged) {
		res.Set("changed", false)
		reason = ", " + strings.TrimPrefix(reason, ", ") // that of end_role lacks the comma before
	}
	why := name + " conditional evaluated to False" + words.Replace(reason)
	res.Set("skipped", true)
	res.Set("skip_reason", why)
	return res, why
}

func roleName(t *playbook.Task) string {
	if t.Role == nil {
		return ""
	}
	return t.Role.FullName(true)
}

func (b *batch) end(h *host) {
	if !b.flushBeforeEnd(h) {
		h.cursor.End()
	}
	h.next = nil
	b.remove(h.name)
}

// endAll ends the play for every host that can be reached.
func (b *batch) endAll() (any bool) {
	for _, h := range b.hosts {
		if !b.runner.unreachable[h.name] {
			b.end(h)
			any = true
		}
	}
	return any
}

// reselectHosts drops the hosts that the play no longer selects, and orders the others anew. A
// dropped host continues where it stopped if it is selected again. No other host joins the batch.
func (b *batch) reselectHosts() (err error) {
	if b.all, err = b.runner.patternHosts(b.values); err != nil {
		return err
	}
	selected := slices.Clone(b.all)
	if b.values.Order == "shuffle" { // a plan or a resumed run depends on the order that was drawn
		selected = selected[:0]
		for _, h := range b.members {
			selected = append(selected, h.name)
		}
		selected = among(selected, b.all)
	} else if err := b.runner.order(selected, b.values.Order); err != nil {
		return err
	}
	for _, h := range b.members {
		h.dropped = true
	}
	b.hosts, b.stillReachable, b.hostsChanged = nil, nil, true
	for _, name := range selected {
		if h := b.byName[name]; h != nil {
			h.dropped, h.place = false, len(b.hosts)
			b.hosts = append(b.hosts, h)
		}
	}
	return nil
}

// among returns the names that are also in all.
func among(names, all []string) []string {
	known := make(map[string]bool, len(all))
	for _, name := range all {
		known[name] = true
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !known[name] })
}

// resetConnection ends what is kept warm for the host, and makes its next task log in.
func (b *batch) resetConnection(ctx context.Context, step *compile.Step, h *host) error {
	x := b.newExec(step, h, &events.Task{}, func(events.Event) {})
	var err error
	if x.Vars, err = b.vars.For(ctx, h.name, step.Task, nil); err != nil {
		return err
	}
	t, err := x.Target(ctx)
	disconnect := b.runner.opt.Disconnect
	agentless := disconnect != nil && errors.As(err, new(*reach.NotBuiltIn))
	switch {
	case agentless:
		disconnect(ctx, h.name)
	case err != nil:
		return err
	case t.Local || b.runner.opt.Transport == nil:
		return nil
	}
	if b.runner.resume.Muted {
		return nil
	}
	if err := x.ResetSSH(ctx); err != nil {
		x.Report().Verbose(4, "resetting the connection of ansible-core: "+err.Error())
	}
	if agentless {
		return nil
	}
	// An earlier run may have left a become worker, which only a link can end.
	if _, err := b.runner.opt.Transport.Remote(ctx, t.Fleet); err != nil {
		x.Report().Verbose(4, "resetting the connection: "+err.Error())
	}
	b.runner.opt.Transport.Reset(ctx, t.Fleet)
	return nil
}
