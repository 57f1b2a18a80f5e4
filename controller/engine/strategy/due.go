package strategy

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/change/plan"
	"volant/controller/engine/task"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// This file keeps Options.Ledger, and runs the work that earlier runs left due.

// ledgerStep is what the ledger knows of a step.
type ledgerStep struct {
	record.FollowUp          // without handlers
	uses, sets      []string // see plan.HostLedger.Expect
	inRescue        bool
}

func nameDigest(name string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(name))) }

// beginPlay names the play for the ledger, by its name and the number of earlier plays with that name.
func (r *Runner) beginPlay(name string) {
	r.playNames[name]++
	r.playKey = nameDigest(fmt.Sprint(name, "#", r.playNames[name]))
}

var identifier = lazyregexp.New(`[A-Za-z_]\w*`)

func (b *batch) ledgerStep(s *compile.Step) *ledgerStep {
	if known := b.ledgerSteps[s]; known != nil {
		return known
	}
	t := s.Task
	l := &ledgerStep{sets: slices.Clone(t.RegisteredNames())}
	var project plan.Project // without a plan, IDs are compared only within the run
	if !b.runner.opt.Ledger.Unplanned() {
		project = b.runner.opt.Plan.Project()
		l.Registered = len(l.sets) > 0
	}
	l.Task = project.Identify(b.play, t).ID
	l.Play = b.runner.playKey
	l.Handler = t.Handler
	parts := []string{t.Title(t.RawName(), true)}
	if t.RawName() == "" { // other arguments could be secrets
		for _, v := range []any{t.Args.Lookup("dest"), t.Args.Lookup("path"), t.Args.Lookup("name"), t.Keywords.Value(playbook.Notify), t.Keywords.Value(playbook.Register)} {
			parts = append(parts, value.Str(playbook.Plain(v)))
		}
	}
	l.Name = nameDigest(strings.Join(parts, "\x00"))
	var texts []any
	for at := s; ; at = at.Splice.At {
		texts = append(append(texts, at.Keywords.Conditions()...), at.Keywords.Value(playbook.Loop))
		if at.Splice == nil {
			break
		}
	}
	if actions.Short(t.Resolved) == "set_fact" {
		for name, v := range t.Args.All() {
			texts, l.sets = append(texts, v), append(l.sets, value.Str(name))
		}
	}
	for _, text := range texts {
		l.uses = append(l.uses, identifier.FindAllString(value.Str(playbook.Plain(text)), -1)...)
	}
	for span, part := s.Span, s.Part; span != nil; span, part = span.Parent, span.Part {
		l.inRescue = l.inRescue || part == compile.InRescue
	}
	b.ledgerSteps[s] = l
	return l
}

// handlerKey names a handler for the ledger. Handlers with the same name are numbered.
func (b *batch) handlerKey(t *playbook.Task) string {
	title, number := t.Title(t.RawName(), true), 1
	for _, other := range b.plan.Handlers {
		if other == t {
			break
		}
		if other.RawName() == t.RawName() && other.Title(other.RawName(), true) == title {
			number++
		}
	}
	if number > 1 {
		return fmt.Sprintf("%s (%d)", title, number)
	}
	return title
}

// handlerOf returns the step of the handler that s is or is included by, or nil.
func handlerOf(s *compile.Step) *compile.Step {
	for ; s != nil && s.Splice != nil; s = s.Splice.At {
		if s.Splice.Flush {
			return s
		}
	}
	return nil
}

// track tells the ledger how a task has ended. It notifies the handlers that are due for the task,
// and marks the results that count as changed.
func (b *batch) track(j *running, o *task.Outcome) {
	ledger := b.runner.opt.Ledger
	if ledger == nil {
		return
	}
	changed := task.IsChanged(o.Value)
	if o.Status == events.Failed || o.Status == events.Unreachable {
		lost := o.LostHost() && !o.Offline
		partly := changed || lost
		ledger.Host(j.h.name).Failed(partly)
		if partly {
			unfinishedTasks{b}.track(j.h, j.step, append([]*task.Outcome{o}, o.Items...))
		}
		if o.Status == events.Unreachable || !o.IgnoreErrors {
			j.h.handled = nil
			return
		}
	}
	step, handler, by := b.ledgerStep(j.step), handlerOf(j.step), ""
	if handler != nil {
		by = b.handlerKey(handler.Task)
	}
	items := append([]*task.Outcome{o}, o.Items...)
	var notify []string
	for _, it := range items {
		notify = append(notify, it.MayNotify...)
		if changed && o.Status == events.OK {
			notify = append(notify, it.Notify...)
		}
	}
	for _, name := range b.targets(j, o) { // all of them get the result, but only one is notified
		h, change := ledger.Host(name), step.FollowUp
		replay := h.Replay(change, o.Status == events.Skipped, o.Loop)
		b.notifyDue(b.byName[name], replay.Handlers)
		for _, it := range items {
			it.ChangedEarlier = it.ChangedEarlier || replay.Changed && (replay.AllItems || it.Planned)
		}
		if name == j.h.name {
			change.Handlers = b.handlerKeys(notify)
		}
		if ledger.Planning() && !step.inRescue {
			h.Expect(change, step.uses, step.sets)
		}
		if changed && (change.Registered || len(change.Handlers) > 0) {
			h.Changed(change, by)
		}
		h.Read(step.Task)
	}
	if o.ChangedEarlier && !changed && o.Projections != nil {
		b.runner.tasks.Report().Note("An earlier apply made the change of the task '%s', but its register expressions see no change.", o.Shown.Name)
	}
	if handler != nil && (j.step.Task.Include == playbook.NotInclude || o.Status == events.Skipped) {
		b.handlerEnded(j, o, handler)
	}
}

// handlerKeys returns the keys of the handlers that notifications mean.
func (b *batch) handlerKeys(names []string) (keys []string) {
	slices.Sort(names)
	for _, name := range slices.Compact(slices.Clone(names)) {
		for _, t := range (handlerFinder{b}).find(name) {
			keys = append(keys, b.handlerKey(t))
		}
	}
	return keys
}

// handlerEnded is called after each task of a handler. A handler that registers a result stays
// due until the end of the flush, since the handlers after it may need that result.
func (b *batch) handlerEnded(j *running, o *task.Outcome, handler *compile.Step) {
	h, next := j.h, handlerOf(b.nextStep(j.h))
	if next == handler || h.exploring() {
		return
	}
	done := []*playbook.Task{handler.Task}
	if next == nil {
		done, h.handled = append(h.handled, done...), nil
	} else if len(handler.Task.RegisteredNames()) > 0 {
		done, h.handled = nil, append(h.handled, done...)
	}
	for _, t := range done {
		for _, name := range b.targets(j, o) {
			b.runner.opt.Ledger.Host(name).Ran(b.runner.playKey, b.handlerKey(t))
		}
	}
}

// notifyDue notifies the handlers with these keys, and reports whether the play has any of them.
func (b *batch) notifyDue(h *host, keys []string) (found bool) {
	if len(keys) == 0 {
		return false
	}
	for _, t := range b.plan.Handlers {
		if !slices.Contains(keys, b.handlerKey(t)) {
			continue
		}
		found = true
		b.notifyHost(t, h)
		if c := b.runner.tasks.Collector(); c != nil {
			c.NotifiedEarlier(h.name, append([]string{handlerFinder{b}.namesOf(t).name}, t.Listen...)...)
			b.runner.opt.Ledger.Host(h.name).Replayed(c.Project().Identify(b.play, t).ID)
		}
	}
	return found
}

// notifyOverdue notifies the due handlers of the play that have not run yet, and reports whether there are any.
func (b *batch) notifyOverdue(h *host) bool {
	ledger := b.runner.opt.Ledger
	return ledger != nil && !h.cursor.Failed() && b.removed[h.name] <= 0 && b.notifyDue(h, ledger.Host(h.name).Overdue(b.runner.playKey))
}

// flushBeforeEnd makes a host run its due handlers before a meta task ends its play. The condition
// of that task often holds only because of the change that notified them.
func (b *batch) flushBeforeEnd(h *host) bool {
	at := h.cursor.Taken()
	if at == nil || inFlush(at) || b.nextStep(h) == nil || !b.notifyOverdue(h) {
		return false
	}
	b.plan.Flush(at, []string{h.name})
	h.ending = true
	return true
}

// recordLedger records the state of the hosts before the run, and returns the function that does so after it.
func (r *Runner) recordLedger() func() {
	ledger := r.opt.Ledger
	if ledger == nil {
		return func() {}
	}
	ledger.Record(false, ledger.Hosts()...)
	return func() { ledger.Record(true, ledger.Hosts()...) }
}

// settleLedger is called after each playbook, and returns the exit code. A host fails if a due
// handler of its plan could not be run.
func (r *Runner) settleLedger(code int, last bool) int {
	if r.opt.Ledger == nil || !last && code == CodeOK {
		return code
	}
	earlier := "apply"
	remedy := " Run volant apply again with --continue, and with --limit for the hosts that did not finish."
	if r.opt.Ledger.Unplanned() {
		earlier = "run"
		remedy = ""
	}
	var due, handlers []string
	for _, name := range r.stats.Hosts() {
		h := r.opt.Ledger.Host(name)
		if !last || !r.Completed(name) {
			if list := h.Due(); len(list) > 0 {
				due, handlers = append(due, name), append(handlers, list...)
			}
			continue
		}
		lost, fatal := h.Complete()
		if len(lost) == 0 {
			continue
		}
		err := fmt.Errorf("On %s, an earlier %s may have left these handlers due, but no play has loaded them: %s. Run them manually.", name, earlier, strings.Join(lost, ", ")) //nolint:staticcheck // shown to users
		if !fatal {
			r.tasks.Report().Note("%s", err)
			continue
		}
		r.tasks.Report().Error(err)
		r.stats.Host(name).Failed++
		r.failed[name], code = true, max(code, CodeFailed)
	}
	if len(due) > 0 {
		slices.Sort(handlers)
		r.tasks.Report().Note("These handlers are still due on %s: %s.%s", strings.Join(due, ", "), strings.Join(slices.Compact(handlers), ", "), remedy)
	}
	return code
}
