package plan

import (
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/report/events"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// Level says how much a value may differ at apply.
type Level uint8

// The levels, in ascending order.
const (
	Certain   Level = iota
	CheckMode       // it is made of ansible_check_mode
	Volatile        // it is made of the time, random numbers or the request
	Predicted       // it is the result of a pending change: "changed" is right, the rest may not be
	Unknown         // it is the result of a task that was not evaluated, or that earlier changes affect
)

// Uncertainty is why a value may differ at apply.
type Uncertainty struct {
	Level  Level
	Reason string // it completes a sentence that begins with "It"
	// False says, of an uncertainty about a condition, that the condition does not hold now.
	False bool
	// Precaution says that the value differs only if an entry with Entry.Precaution makes a change.
	Precaution bool
	// StatusOnly says, of a result, that only whether it is changed may differ.
	StatusOnly bool
	// ofDeployHelper says that Reason is about the facts of deploy_helper.
	ofDeployHelper bool
}

// blame makes a variable the reason.
func (d Uncertainty) blame(variable string) Uncertainty {
	d.Reason, d.ofDeployHelper = "depends on "+variable, strings.TrimPrefix(variable, "ansible_") == "deploy_helper"
	return d
}

// Or returns the greater uncertainty.
func (d Uncertainty) Or(other Uncertainty) Uncertainty {
	switch {
	case d.Level == Certain:
		d.Precaution, d.StatusOnly = other.Precaution, other.StatusOnly
	case other.Level > Certain:
		d.Precaution, d.StatusOnly = d.Precaution && other.Precaution, d.StatusOnly && other.StatusOnly
	}
	if other.Level > d.Level {
		d.Level, d.Reason, d.ofDeployHelper = other.Level, other.Reason, other.ofDeployHelper
	}
	d.False = d.False || other.False
	return d
}

// volatileNames are the variables that differ between any two runs.
var volatileNames = []string{
	template.Unrepeatable, "ansible_date_time", "ansible_uptime_seconds", "ansible_loadavg", "ansible_memfree_mb", "ansible_memory_mb", "ansible_swapfree_mb",
	"ansible_diff_mode", "ansible_limit", "template_run_date", "template_mtime", "template_host", "template_uid",
}

// initialUncertainties returns the uncertainties that hold on every host.
func initialUncertainties(requestVariables []string) map[string]Uncertainty {
	uncertainties := map[string]Uncertainty{"ansible_check_mode": {Level: CheckMode, Reason: "depends on ansible_check_mode"}}
	for _, name := range slices.Concat(volatileNames, requestVariables) {
		uncertainties[name] = Uncertainty{Level: Volatile, Reason: "uses " + name + ", which differs between runs"}
	}
	uncertainties[template.Unrepeatable] = Uncertainty{Level: Volatile, Reason: "uses the time or a random value"}
	return uncertainties
}

// Read returns the uncertainty about a variable of a host. A fact is named ansible_NAME.
func (c *Collector) Read(host, name string) Uncertainty {
	if file, ok := strings.CutPrefix(name, template.FilePrefix); ok {
		return c.localFile(file)
	}
	if d, ok := c.always[name]; ok || !c.hasUncertainty.Load() {
		return d
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	if h := c.hosts[host]; h != nil {
		return h.uncertainties[name]
	}
	return Uncertainty{}
}

// MayBeUncertain is false if Read gives no uncertainty about a variable for any host.
func (c *Collector) MayBeUncertain(name string) bool {
	_, always := c.always[name]
	_, noted := c.uncertainNames.Load(name)
	return always || noted || strings.HasPrefix(name, template.FilePrefix)
}

// testsStatus matches a condition that asks how another task ended.
var testsStatus = lazyregexp.New(`(\.|\bis\s+(not\s+)?|["'])(changed?|failed|failure|skipped|succeeded|success(ful)?)\b`)

// Settles reports whether the value of a condition that was read with the uncertainty holds at apply.
func (d Uncertainty) Settles(condition any) bool {
	text, _ := value.Text(condition)
	return d.Level < Predicted || d.Level == Predicted && testsStatus.MatchString(text)
}

// Around returns the uncertainty about whether the host reaches an item at all: the plan may have assumed the
// condition of an include around it, or passed over the end of the play.
func (c *Collector) Around(it *Item) Uncertainty {
	if !c.hasUncertainty.Load() {
		return Uncertainty{}
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	h := c.hosts[it.Host]
	if h == nil {
		return Uncertainty{}
	}
	d := h.assumed[h.play]
	for _, id := range it.Within {
		if id != h.play {
			d = d.Or(h.assumed[id])
		}
	}
	return d
}

// PassOver notes that the plan continues on a host where the play may end at apply.
func (c *Collector) PassOver(host string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.host(host)
	h.assumed[h.play] = Uncertainty{Level: Unknown, Reason: "follows a meta task whose condition is not known"}
	c.hasUncertainty.Store(true)
}

// produced returns the names of the variables that an item sets.
func produced(it *Item, result *value.Dict) []string {
	names := slices.Clone(it.Task.RegisteredNames())
	facts, _ := result.Lookup("ansible_facts").(*value.Dict)
	switch module := it.short(); {
	case module == "setup" || module == "gather_facts": // tasks seldom change the others
		return append(names, "ansible_local")
	case module == "set_fact" && facts == nil:
		facts = it.Task.Args
	case module == "getent" && facts == nil:
		name := "getent_" + value.Str(it.Args.Lookup("database"))
		return append(names, name, "ansible_"+name)
	case facts == nil:
		return append(names, factsOf[module]...)
	}
	for k := range facts.All() {
		if name := value.Str(k); !strings.HasPrefix(name, "discovered_") {
			names = append(names, name, "ansible_"+name)
		}
	}
	return names
}

// factsOf are the facts of modules, for those that were not run.
var factsOf = map[string][]string{"package_facts": {"packages", "ansible_packages"}, "service_facts": {"services", "ansible_services"}}

// setsKnownValue reports whether a set_fact that has unknown values gives a known one to a variable.
func (t *Trial) setsKnownValue(it *Item, name string) bool {
	if t.Known == nil || it.short() != "set_fact" || t.When.Or(t.Loop).Level > Certain || it.Outcome.Status != events.OK {
		return false
	}
	v, set := t.Known.Args.Get(name)
	return set && !hasUnknown(v) && fits(v, it.Args.Lookup(name))
}

// noteUncertainty notes the uncertainty about the variables that an item sets. c.mu is held.
func (c *Collector) noteUncertainty(h *host, it *Item, t *Trial, result *value.Dict, d Uncertainty) {
	if it.namesReleaseByTime() {
		d = d.Or(Uncertainty{Level: Volatile, Reason: reasonRelease, ofDeployHelper: true})
		d.StatusOnly = false
	}
	if d.Level == Certain && len(h.uncertainties) == 0 {
		return
	}
	hosts := []*host{h}
	if t.RunOnce {
		hosts = c.batch
	}
	names := produced(it, result)
	if !t.Started && d.Level == Certain { // a skipped set_fact leaves its variables as they are
		names = it.Task.RegisteredNames()
	}
	for _, name := range names {
		own := d
		own.False = false
		if d.Level >= Predicted || d.Reason == "" {
			own = own.blame(name)
		}
		if t.setsKnownValue(it, name) {
			own.Level = Certain
		}
		if own.Level > Certain {
			c.uncertainNames.Store(name, true)
		}
		for _, h := range hosts {
			if own.Level > Certain {
				h.uncertainties[name] = h.uncertainties[name].Or(own)
				c.hasUncertainty.Store(true)
			} else if it.Task.Keywords.Value(playbook.Loop) == nil { // else an earlier item may be uncertain
				delete(h.uncertainties, name)
			}
		}
	}
}
