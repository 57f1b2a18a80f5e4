package plan

import (
	"cmp"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// Values of Entry.Caveat.
const (
	caveatFails    = "fails in check mode"
	caveatProvided = "needs an earlier change"
	caveatPackage  = "needs an earlier package"
	caveatMayFail  = "fails unless an earlier task provides what it lacks"
	caveatRefresh  = "follows a refresh of the package lists"
	caveatStopped  = "may use a variable of a task that did not run"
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
	// precaution is Entry.Precaution, and converged is Binding.Converged.
	precaution, converged bool
	// readsOnly is Entry.ReadsOnly, and declaredReader is Binding.ReadsOnly.
	readsOnly, declaredReader bool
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
	declaredReader := it.readsOnly(t)
	readsOnly := declaredReader && it.hasEvidenceOfReading(t)
	c.mu.Lock()
	h, p := c.host(it.Host), &c.host(it.target()).pending
	if _, known := c.order[it.ID]; !known {
		c.order[it.ID] = len(c.order)
	}
	if h.onlyPrecautionsNotify(it) {
		t.When = t.When.Or(Uncertainty{Level: Unknown, Reason: caveatNotified, False: true, Precaution: true})
	}
	if p.touches(it.localRepository(), true) > 0 {
		t.Findings.Commit = ""
	}
	h.countUpgradeItem(it)
	f := p.classifyVersions(it, t, c.classify(h, it, t, declaredReader))
	f.readsOnly, f.declaredReader = readsOnly, declaredReader
	if t.Mode == ForReal && commands[it.short()] && !it.knownReader() { // a reviewer should see it
		f.unlisted = false
	}
	f.precaution = f.precaution || (t.When.False && t.When.Precaution)
	f.result.Precaution = f.result.Precaution || f.precaution
	f.unlisted = f.unlisted || readsOnly && (it.knownReader() || it.onlyRefreshes()) && (t.Known == nil || t.Known.Places == "")
	c.noteUncertainty(h, it, t, it.Outcome.Value, f.result)
	h.lacksVariables = h.lacksVariables || t.Stopped
	if t.Stopped && t.RunOnce {
		for _, other := range c.batch {
			other.lacksVariables = true
		}
	}
	// Each wave repeats a declared reader with run_once on another host, which has no such entry.
	repeated := declaredReader && t.RunOnce
	acts := f.class != "" && !readsOnly && !repeated && !f.unlisted
	p.refresh = p.refresh || it.refreshes()
	p.lists.note(it, acts && !t.When.False && (t.Changed || !t.evaluated(it)))
	switch {
	case acts && !f.precaution:
		p.add(it, t.When.False || (t.evaluated(it) && !t.Changed))
		p.opaque = p.opaque || it.hasUnknownEffects()
		if f.caveat != caveatFails {
			p.supplies.add(it)
		}
		c.noteLocal(it)
		if t.RunOnce {
			c.host(cmp.Or(t.StandbyFor, it.Host)).runsOnce = true
			c.noteRunOnce(it)
			c.noteLeader(it, t)
		}
	case acts && it.short() == "fetch":
		c.noteLocal(it)
	}
	if it.Task.Include != playbook.NotInclude && t.Started {
		c.noteInclude(h, it, t)
	}
	likely := !t.When.False && !it.onlyRefreshes()
	if likely && it.Outcome.Status == events.OK && it.Outcome.Value.Bool("changed") {
		h.notified = append(h.notified, t.Notify...)
	} else if acts || f.result.Level == Unknown && !it.silenced() && (it.Task.Keywords.Value(playbook.ChangedWhen) != nil || it.onlyRefreshes()) {
		v.Notify = t.Notify
		h.noteMayNotify(t.Notify, f.precaution)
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
		c.list(it, t, f)
	}
	return v
}

// noteInclude notes the uncertainties that an include passes on to its tasks. c.mu is held.
func (c *Collector) noteInclude(h *host, it *Item, t *Trial) {
	if d := t.When.Or(t.Loop); d.Level >= Predicted {
		h.assumed[it.ID] = Uncertainty{Level: Unknown, Reason: d.Reason, False: d.False, Precaution: d.Precaution}
		c.hasUncertainty.Store(true)
	}
	if t.Loop.Level >= Predicted {
		h.unknownLoops[it.ID] = true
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
	refreshed := it.managesPackages() && (p.refresh || it.refreshes()) && !t.resolvedPackages()
	open := func(caveat string) finding {
		f := finding{caveat: caveat, result: Uncertainty{Level: Unknown, Reason: caveat}, excused: failed}
		f.result.Precaution = uncertainty.Precaution && it.onController() // as of set_fact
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
	case failed && h.lacksVariables && undefined(it):
		return open(caveatStopped)
	case failed && t.Mode == ForReal && !reader && (!p.any || t.Ignored && !p.affectsReader(it)):
		return finding{class: ClassUnevaluated, unlisted: true}
	case failed && reader && t.Ignored && !p.affectsReader(it):
		return finding{}
	case failed && (t.Reached && (p.any || refreshed || lacksAptLibrary(it) || t.Changed && t.Mode != ForReal) || c.local && missing(it)):
		return open(p.explainFailure(it, t))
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
	case converged && t.Content.Level == CheckMode: // apply renders another content
		return open(t.Content.Reason)
	case converged && (p.affects(it, false) || h.cleansUp(it, t)):
		return open(p.cause())
	case converged && refreshed && it.upgrades():
		return open(caveatRefresh)
	case converged:
		return p.classifyConverged(it, t)
	case t.When.Level == Unknown || input.Level > Certain:
		f := open(uncertainty.Reason)
		f.unlisted = t.Mode == ForReal
		return f
	case t.Mode == ForReal:
		f := finding{class: ClassUnevaluated, unlisted: true}
		if p.affectsReader(it) {
			f.result = Uncertainty{Level: Unknown, Reason: p.cause()}
		} else if unrepeatable.MatchString(withoutScratch(it.commandLine())) {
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
	case p.mayPreempt(it):
		return finding{class: ClassChange, result: Uncertainty{Level: Unknown}}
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

// undefined reports whether an item failed because a variable or fact is not defined.
func undefined(it *Item) bool {
	msg := value.Str(it.Outcome.Value.Lookup("msg"))
	return strings.Contains(msg, "is undefined") || strings.Contains(msg, "has no attribute")
}

func whyUnevaluated(it *Item, t *Trial, readsOnly bool) string {
	if t.Stopped {
		return "Not run in the plan, because it may make a change in check mode."
	}
	if !readsOnly || len(it.Task.RegisteredNames()) == 0 || t.Forced || t.Guarded || t.Strict || !commands[it.short()] && it.short() != "uri" {
		return ""
	}
	return "Not run in the plan, because it is not known to only read."
}

// certainlyRuns reports whether a change that check mode found has notified a handler.
func (h *host) certainlyRuns(it *Item) bool {
	return len(it.Within) > 1 || it.listensTo(h.notified)
}

// listensTo reports whether one of the notifications is for a handler.
func (it *Item) listensTo(notifications []string) bool {
	return slices.ContainsFunc(notifications, func(name string) bool {
		return name == it.Shown.Bare || strings.HasSuffix(it.Shown.Name, name) || slices.Contains(it.Task.Listen, name)
	})
}
