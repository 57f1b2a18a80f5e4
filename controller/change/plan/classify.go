package plan

import (
	"cmp"
	"slices"
	"strings"

	"volant/controller/events"
	"volant/controller/lang/compile"
	"volant/controller/lang/playbook"
	"volant/internal/py/value"
)

// Reasons of entries.
const (
	reasonFails   = "It fails in check mode, probably because an earlier change has not been made."
	reasonFollows = "An earlier change may affect it."
)

// Verdict is what a Collector makes of an item.
type Verdict struct {
	// Excused, unless "", is why the item's failure does not end the host's run.
	Excused string
	// Notify are the handlers that the item may notify at apply, although it reports no change.
	Notify []string
}

// finding is the classification of an item.
type finding struct {
	class    Class // "": the plan has nothing about it
	reason   string
	result   Doubt // about the variables that it sets
	unlisted bool  // it needs a binding, but no entry
	excused  bool
}

// Unsettled reports whether the result of an item may differ at apply, so that waiting for it is useless.
func (c *Collector) Unsettled(it *Item, t *Trial) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	h := c.hosts[it.target()]
	return t.Skipped || t.Changed && t.Mode != ForReal || t.Assumed || t.Args.Level >= Predicted || h != nil && h.pending.any
}

func (it *Item) target() string { return cmp.Or(it.Delegate, it.Host) }

// Judge classifies an item that has ended. it.Outcome and it.Shown are set.
func (c *Collector) Judge(it *Item, t *Trial) (v Verdict) {
	readsOnly := it.readsOnly()
	c.mu.Lock()
	h := c.host(it.Host)
	if _, known := c.order[it.ID]; !known {
		c.order[it.ID] = len(c.order)
	}
	f := c.classify(h, it, t, readsOnly)
	c.doubt(h, it, t, it.Outcome.Value, f.result)
	readsOnly = readsOnly && (f.class != ClassChange || f.unlisted)
	acts := f.class != "" && !readsOnly
	if acts {
		c.host(it.target()).pending.add(it)
		c.local = c.local || it.short() == "fetch" || it.target() == "localhost" || it.target() == "127.0.0.1" || it.Keywords.Text(playbook.Connection) == "local"
	}
	if d := t.When.Or(t.Loop); it.Task.Include != playbook.NotInclude && t.Started && d.Level >= Predicted {
		h.assumed[it.ID] = Doubt{Unknown, d.Reason}
		c.doubted.Store(true)
	}
	if f.class != ClassAtApply && it.Outcome.Status == events.OK && it.Outcome.Value.Bool("changed") {
		h.notified = append(h.notified, t.Notify...)
	} else if acts || f.result.Level == Unknown && it.Task.Keywords.Value(playbook.ChangedWhen) != nil && !readsOnly {
		v.Notify = t.Notify
	}
	c.mu.Unlock()
	if f.excused {
		v.Excused = "Known only at apply. " + f.reason
	}
	if f.class != "" {
		c.list(it, t, f, readsOnly)
	}
	if (acts || f.excused) && !it.Task.Handler {
		v.Notify = append(slices.Clip(v.Notify), c.listRescues(it, t)...)
	}
	return v
}

// classify decides what the plan says about an item. c.mu is held.
func (c *Collector) classify(h *host, it *Item, t *Trial, readsOnly bool) finding {
	p, input := &c.host(it.target()).pending, t.Loop.Or(t.Args)
	doubt := input.Or(t.When)
	failed := it.Outcome.Status == events.Failed
	include := it.Task.Include != playbook.NotInclude
	reader := !include && neverChanges(it.Task, it.Keywords)
	open := func(reason string) finding {
		f := finding{reason: reason, result: Doubt{Unknown, reason}, excused: failed}
		if !reader {
			f.class = ClassAtApply
		}
		return f
	}
	switch {
	case it.Outcome.Status == events.Unreachable, !t.Started && !failed:
		return finding{}
	case failed && doubt.Level >= Predicted:
		return open(doubt.Reason)
	case failed && t.Mode == ForReal && !reader && (!p.any || t.Ignored && !p.affectsReader(it)):
		return finding{class: ClassUnevaluated, unlisted: true}
	case failed && reader && t.Ignored && !p.affectsReader(it):
		return finding{}
	case failed && (t.Reached && (p.any || t.Changed && t.Mode != ForReal) || c.local && missing(it)):
		return open(reasonFails)
	case failed:
		return finding{}
	case include && (input.Level >= Predicted || t.Mode == NotAtAll):
		return open(doubt.Reason)
	case include:
		return finding{}
	case reader && (t.Mode == NotAtAll || t.Skipped && !it.onController() || t.Reached && p.affectsReader(it)):
		return open(reasonFollows)
	case reader && (t.When.Level == Unknown || input.Level >= Predicted):
		return open(doubt.Reason)
	case reader:
		return finding{result: input}
	case input.Level >= Predicted:
		return open(input.Reason)
	}
	unevaluated := t.Mode != InCheckMode || t.Skipped && !alreadyDone(it) || t.Changed && commands[it.short()]
	switch {
	case !unevaluated && !t.Changed && p.affects(it, false):
		return open(reasonFollows)
	case !unevaluated && !t.Changed:
		return finding{result: t.When}
	case t.When.Level == Unknown || input.Level > Certain:
		f := open(doubt.Reason)
		f.unlisted = t.Mode == ForReal
		return f
	case t.Mode == ForReal:
		f := finding{class: ClassUnevaluated, unlisted: true}
		if p.affectsReader(it) {
			f.result = Doubt{Unknown, reasonFollows}
		}
		return f
	case unevaluated:
		return finding{class: ClassUnevaluated, reason: whyUnevaluated(it, t, readsOnly), result: Doubt{Level: Unknown}}
	case it.Task.Handler && !h.certainlyRuns(it):
		return open("Only tasks that were not evaluated notify it.")
	case p.affects(it, true):
		return open(reasonFollows)
	}
	f := finding{class: ClassChange, result: Doubt{Level: Predicted}}
	if readsOnly && len(it.Effect(it.Outcome.Value)) == 0 { // such as an update of a package cache
		f.class, f.result = ClassUnevaluated, Doubt{}
	}
	return f
}

// alreadyDone reports whether creates or removes has skipped an item.
func alreadyDone(it *Item) bool {
	msg := value.Str(it.Outcome.Value.Lookup("msg"))
	return strings.HasPrefix(msg, "skipped, since") || it.short() == "script" && strings.Contains(msg, ", matching ")
}

// missing reports whether an item failed for want of a file on the controller.
func missing(it *Item) bool {
	msg := strings.ToLower(value.Str(it.Outcome.Value.Lookup("msg")))
	return strings.Contains(msg, "could not find") || strings.Contains(msg, "not found") || strings.Contains(msg, "unable to access the file")
}

func whyUnevaluated(it *Item, t *Trial, readsOnly bool) string {
	if !readsOnly || len(it.Task.RegisteredNames()) == 0 || t.Forced || t.Guarded || t.Strict || !commands[it.short()] && it.short() != "uri" {
		return ""
	}
	return "With `check_mode: false`, the plan would run it and know its result."
}

// certainlyRuns reports whether a change that check mode found has notified a handler.
func (h *host) certainlyRuns(it *Item) bool {
	return len(it.Within) > 1 || slices.ContainsFunc(h.notified, func(name string) bool {
		return name == it.Shown.Bare || strings.HasSuffix(it.Shown.Name, name) || slices.Contains(it.Task.Listen, name)
	})
}

// listRescues lists the tasks that run if an item fails at apply, and returns the handlers that they notify.
func (c *Collector) listRescues(it *Item, t *Trial) (notify []string) {
	var walk func(nodes []playbook.Node)
	walk = func(nodes []playbook.Node) {
		for _, node := range nodes {
			switch n := node.(type) {
			case *playbook.Block:
				walk(slices.Concat(n.Block, n.Rescue, n.Always))
			case *playbook.Task:
				kw := playbook.Effective(n)
				if n.Include == playbook.NotInclude && neverChanges(n, kw) {
					continue
				}
				rescue := &Item{
					Identity: it.Project.Identify(it.Play, n), Project: it.Project, Host: it.Host, Play: it.Play, Task: n, Keywords: kw,
					Shown: &events.Task{Name: n.Title(n.RawName(), true)},
				}
				c.list(rescue, t, finding{class: ClassAtApply, reason: "It runs if an earlier task fails."}, rescue.readsOnly())
				if names := kw.Value(playbook.Notify); !playbook.MaybeTemplate(names) {
					notify = append(notify, slices.DeleteFunc(playbook.TextList(names), func(name string) bool { return strings.Contains(name, "{{") })...)
				}
			}
		}
	}
	for span, part := t.Step.Span, t.Step.Part; span != nil; span, part = span.Parent, span.Part {
		if part == compile.InBlock {
			walk(span.Block.Rescue)
		}
	}
	return notify
}
