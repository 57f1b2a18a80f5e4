package plan

import (
	"cmp"
	"slices"
	"strings"

	"volant/controller/events"
	"volant/controller/lang/playbook"
	"volant/internal/py/value"
)

// Values of Entry.Caveat.
const (
	caveatFails    = "fails in check mode"
	caveatRefresh  = "follows a refresh of the package lists"
	caveatNotified = "runs if an earlier task reports a change"
	// CaveatRescue is that of the tasks under rescue.
	CaveatRescue = "runs if an earlier task fails"
)

// Verdict is a Collector's classification of an item.
type Verdict struct {
	// Excused, unless "", is why the item's failure does not end the host's run.
	Excused string
	// Notify are the handlers that the item may notify at apply, although it reports no change.
	Notify []string
	// MayFail says that the item may fail at apply, so that the rescue sections around it need a plan.
	MayFail bool
}

// finding is the classification of an item.
type finding struct {
	class    Class // "": the plan has nothing about it
	caveat   string
	advice   string      // a sentence
	result   Uncertainty // about the variables that it sets
	unlisted bool        // it needs a binding, but no entry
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
	it.Outcome.Value = withoutTimes(it.Outcome.Value)
	if t.Known != nil && !t.Started {
		it.setTerms(t.Known.Terms)
	}
	readsOnly := it.readsOnly(t)
	c.mu.Lock()
	h, p := c.host(it.Host), &c.host(it.target()).pending
	if _, known := c.order[it.ID]; !known {
		c.order[it.ID] = len(c.order)
	}
	f := c.classify(h, it, t, readsOnly)
	f.unlisted = f.unlisted || readsOnly && (it.knownReader() || it.onlyRefreshes()) && (t.Known == nil || t.Known.Places == "")
	c.noteUncertainty(h, it, t, it.Outcome.Value, f.result)
	acts := f.class != "" && !readsOnly
	p.refresh = p.refresh || it.refreshes()
	if acts {
		p.add(it, t.When.False || t.evaluated(it) && !t.Changed)
		c.noteLocal(it)
		h.runsOnce = h.runsOnce || t.RunOnce
	}
	if it.Task.Include != playbook.NotInclude && t.Started {
		c.noteInclude(h, it, t)
	}
	likely := !t.When.False && !it.onlyRefreshes()
	if likely && it.Outcome.Status == events.OK && it.Outcome.Value.Bool("changed") {
		h.notified = append(h.notified, t.Notify...)
	} else if acts || f.result.Level == Unknown && !it.silenced() && (it.Task.Keywords.Value(playbook.ChangedWhen) != nil || it.onlyRefreshes()) {
		v.Notify = t.Notify
	}
	v.MayFail = (acts || f.result.Level >= Predicted) && !it.Task.Handler
	if h.noteInBlocks(it, t, v.MayFail, acts) {
		c.hasUncertainty.Store(true)
	}
	c.mu.Unlock()
	if f.excused {
		v.Excused = "Known only at apply. It " + f.caveat + "."
	}
	if f.class != "" {
		c.list(it, t, f, readsOnly)
	}
	return v
}

// noteInclude notes the uncertainties that an include passes on to its tasks. c.mu is held.
func (c *Collector) noteInclude(h *host, it *Item, t *Trial) {
	if d := t.When.Or(t.Loop); d.Level >= Predicted {
		h.assumed[it.ID] = Uncertainty{Level: Unknown, Reason: d.Reason, False: d.False}
		c.hasUncertainty.Store(true)
	}
	if t.LoopVariables != nil {
		h.loops[it.ID] = t.LoopVariables
		c.hasUncertainty.Store(true)
	}
}

// evaluated reports whether check mode has said what the item would do.
func (t *Trial) evaluated(it *Item) bool {
	return t.Started && t.Mode == InCheckMode && it.Outcome.Status != events.Failed && (!t.Skipped || alreadyDone(it, it.Outcome.Value)) && (!t.Changed || !commands[it.short()])
}

// classify decides what the plan says about an item. c.mu is held.
func (c *Collector) classify(h *host, it *Item, t *Trial, readsOnly bool) finding {
	p, input := &c.host(it.target()).pending, t.Loop.Or(t.Args)
	uncertainty := input.Or(t.When)
	failed := it.Outcome.Status == events.Failed
	include := it.Task.Include != playbook.NotInclude
	reader := !it.MayChange()
	refreshed := it.managesPackages() && (p.refresh || it.refreshes())
	open := func(caveat string) finding {
		f := finding{caveat: caveat, result: Uncertainty{Level: Unknown, Reason: caveat}, excused: failed}
		if !reader {
			f.class = ClassAtApply
		}
		return f
	}
	switch {
	case it.Outcome.Status == events.Unreachable, !t.Started && !failed:
		return finding{}
	case failed && uncertainty.Level >= Predicted:
		return open(uncertainty.Reason)
	case failed && t.Mode == ForReal && !reader && (!p.any || t.Ignored && !p.affectsReader(it)):
		return finding{class: ClassUnevaluated, unlisted: true}
	case failed && reader && t.Ignored && !p.affectsReader(it):
		return finding{}
	case failed && (t.Reached && (p.any || refreshed || lacksAptLibrary(it) || t.Changed && t.Mode != ForReal) || c.local && missing(it)):
		return open(caveatFails)
	case failed:
		return finding{}
	case include && (t.Args.Level >= Predicted || t.Mode == NotAtAll):
		return open(uncertainty.Reason)
	case include:
		return finding{}
	case reader && (t.When.Level == Unknown || input.Level >= Predicted):
		return open(uncertainty.Reason)
	case reader && (t.Mode == NotAtAll || t.Skipped && !it.onController() || t.Reached && p.affectsReader(it)):
		return open(p.cause())
	case reader:
		return finding{result: input}
	case input.Level >= Predicted:
		return open(input.Reason)
	case it.onlyRefreshes():
		return finding{class: ClassUnevaluated, result: Uncertainty{Level: Unknown}}
	}
	evaluated := t.evaluated(it)
	converged := evaluated && !t.Changed && (t.Known == nil || t.Known.allow(it.terms()))
	switch {
	case converged && t.Rescue:
		return open(CaveatRescue)
	case converged && (p.affects(it, false) || h.cleansUp(it, t)):
		return open(p.cause())
	case converged && refreshed && it.upgrades():
		return open(caveatRefresh)
	case converged:
		return finding{result: t.When}
	case t.When.Level == Unknown || input.Level > Certain:
		f := open(uncertainty.Reason)
		f.unlisted = t.Mode == ForReal
		return f
	case t.Mode == ForReal:
		f := finding{class: ClassUnevaluated, unlisted: true}
		if p.affectsReader(it) {
			f.result = Uncertainty{Level: Unknown, Reason: p.cause()}
		} else if unrepeatable.MatchString(it.commandLine()) {
			f.result = Uncertainty{Level: Volatile}
		}
		return f
	case it.Task.Handler && !h.certainlyRuns(it) && evaluated:
		return open(caveatNotified)
	case !evaluated:
		return finding{class: ClassUnevaluated, advice: whyUnevaluated(it, t, readsOnly), result: Uncertainty{Level: Unknown}}
	case p.affects(it, true):
		return finding{class: ClassChange, caveat: p.cause(), result: Uncertainty{Level: Unknown}}
	case refreshed && it.upgrades():
		return finding{class: ClassChange, caveat: caveatRefresh, result: Uncertainty{Level: Predicted}}
	}
	return finding{class: ClassChange, result: Uncertainty{Level: Predicted}}
}

// alreadyDone reports whether creates or removes has skipped an item.
func alreadyDone(it *Item, result *value.Dict) bool {
	msg := value.Str(result.Lookup("msg"))
	return strings.HasPrefix(msg, "skipped, since") || it.short() == "script" && strings.Contains(msg, ", matching ")
}

// missing reports whether an item failed because a file is missing on the controller.
func missing(it *Item) bool {
	msg := strings.ToLower(value.Str(it.Outcome.Value.Lookup("msg")))
	return strings.Contains(msg, "could not find") || strings.Contains(msg, "not found") || strings.Contains(msg, "unable to access the file")
}

func whyUnevaluated(it *Item, t *Trial, readsOnly bool) string {
	if !readsOnly || len(it.Task.RegisteredNames()) == 0 || t.Forced || t.Guarded || t.Strict || !commands[it.short()] && it.short() != "uri" {
		return ""
	}
	return "Not run in the plan; `check_mode: false` would run it."
}

// certainlyRuns reports whether a change that check mode found has notified a handler.
func (h *host) certainlyRuns(it *Item) bool {
	return len(it.Within) > 1 || slices.ContainsFunc(h.notified, func(name string) bool {
		return name == it.Shown.Bare || strings.HasSuffix(it.Shown.Name, name) || slices.Contains(it.Task.Listen, name)
	})
}
