package profile

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"volant/internal/plural"
	"volant/internal/py/value"
	"volant/internal/route"
	"volant/internal/stopwatch"
)

// Advice is given for at least minAtStake and 1/minAdviceShare of the run.
const (
	maxAdvice      = 3
	minAtStake     = 50 * time.Millisecond
	minAdviceShare = 50
)

// Latency is blamed if nine in ten of at least minTrips sub-tasks waited slowTrip for each round trip.
const (
	slowTrip = 5 * time.Millisecond
	minTrips = 10
)

// Settings are those that advice depends on. The zero value has the defaults.
type Settings struct {
	NoFastPaths, NoNativeModules, NoReadAhead bool
	KeepBecome, KeepConnections               bool // a duration is set
}

// advice is a way to make the run faster.
type advice struct {
	topic   string
	atStake time.Duration // the wall time that it concerns
	text    string
}

// advise returns the advice with the most time at stake.
func (p *Profile) advise() []advice {
	all := slices.Concat(p.aboutModules(), p.aboutPlugins(), p.aboutWaits(), p.time.aboutTasks())
	least := max(minAtStake, p.time.total()/minAdviceShare)
	all = slices.DeleteFunc(all, func(a advice) bool { return a.atStake < least })
	slices.SortFunc(all, func(a, b advice) int {
		return cmp.Or(cmp.Compare(b.atStake, a.atStake), strings.Compare(a.text, b.text))
	})
	all = all[:min(len(all), maxAdvice)]
	for i := range all {
		all[i].text = printable(all[i].text)
	}
	return all
}

// aboutModules is advice on modules and workers that did not take their fast path.
func (p *Profile) aboutModules() (out []advice) {
	modules, inPython := p.time.of(stopwatch.PythonModule)
	starts, starting := p.time.of(stopwatch.HostPython)
	workers, becoming := p.time.of(stopwatch.Become)
	if p.Settings.NoFastPaths {
		return []advice{{"fast_paths", inPython + starting + becoming, "Fast paths are off, so each module starts new processes. Remove the setting fast_paths."}}
	}
	var builtin time.Duration
	type cause struct {
		detour route.Detour
		why    string
	}
	names, times := map[cause][]string{}, map[cause]time.Duration{}
	for _, e := range modules {
		c := cause{e.Detour, e.Reason}
		names[c] = append(names[c], e.Name)
		if !strings.Contains(e.Name, ".") {
			builtin += e.Time
		}
		if c == (cause{}) && !p.Settings.NoNativeModules {
			out = append(out, advice{"module", e.Time, fmt.Sprintf("The Python module %s is slow (%s). Run it less often, with when or tags, or give it less to do.", e.Name, plural.Count(int(e.Calls), "call"))})
		}
	}
	if p.Settings.NoNativeModules {
		out = append(out, advice{"native_modules", builtin, "Native modules are off, so all modules run in Python. Remove the setting native_modules."})
	}
	for _, e := range slices.Concat(modules, starts) {
		times[cause{e.Detour, e.Reason}] += e.Time
	}
	for c, took := range times {
		switch c.detour {
		case route.HandedBack:
			out = append(out, advice{"fallback", took, fmt.Sprintf("%s fell back to Python: %s. Avoid that case to use the native module.", some(names[c]), c.why)})
		case route.Wrapper:
			out = append(out, advice{"new_process", took, "Each module starts a new Python because the interpreter is a wrapper. Set ansible_python_interpreter to the real binary."})
		case route.NewProcess:
			out = append(out, advice{"new_process", took, fmt.Sprintf("%s started a new Python: %s. Remove that cause to keep Python running.", some(names[c]), c.why)})
		case route.None:
		}
	}
	for _, e := range workers {
		switch {
		case e.Reason == stopwatch.RootPassword && !p.Settings.KeepBecome:
			out = append(out, advice{"keep_become", e.Time, e.Name + " needs a password, so each run starts it again. Set keep_become = 15m to keep root's worker between runs."})
		case e.Reason != stopwatch.RootPassword && e.Reason != "":
			out = append(out, advice{"become", e.Time, fmt.Sprintf("%s started for each module (%s): %s. Remove that cause to reuse one worker.", e.Name, plural.Count(int(e.Calls), "call"), e.Reason)})
		}
	}
	return out
}

// aboutPlugins is advice on filters, tests, lookups and other plugins.
func (p *Profile) aboutPlugins() (out []advice) {
	var inPython []string
	for _, k := range []struct {
		kind   stopwatch.Kind
		what   string
		python bool
	}{
		{stopwatch.Filter, "filter", false},
		{stopwatch.Test, "test", false},
		{stopwatch.Lookup, "lookup", false},
		{stopwatch.PythonFilter, "filter", true},
		{stopwatch.PythonTest, "test", true},
		{stopwatch.PythonLookup, "lookup", true},
	} {
		list, _ := p.time.of(k.kind)
		for _, e := range list {
			what := k.what
			if k.python {
				what, inPython = "Python "+what, append(inPython, e.Name)
			}
			text := fmt.Sprintf("The %s %s is slow (%s). ", what, e.Name, plural.Count(int(e.Calls), "call"))
			switch {
			case e.Reason != "":
				text = fmt.Sprintf("The %s %s fell back to Python (%s): %s. Avoid that case to use the native one.", k.what, e.Name, plural.Count(int(e.Calls), "call"), e.Reason)
			case e.Calls > 1:
				text += "Where its input repeats, store the result once with set_fact."
			default:
				text += "Store its result in a variables file, or give it less to do."
			}
			out = append(out, advice{k.what, e.Time, text})
		}
	}
	for _, kind := range []stopwatch.Kind{stopwatch.PythonAction, stopwatch.PythonInventory, stopwatch.PythonVars, stopwatch.PythonOther} {
		list, _ := p.time.of(kind)
		for _, e := range list {
			inPython = append(inPython, cmp.Or(e.Name, "vars plugins"))
			switch kind {
			case stopwatch.PythonAction:
				out = append(out, advice{"action", e.Time, fmt.Sprintf("The Python action %s is slow (%s). Run it less often, with run_once or when, or give it less to do.", e.Name, plural.Count(int(e.Calls), "call"))})
			case stopwatch.PythonInventory:
				out = append(out, advice{"inventory", e.Time, fmt.Sprintf("The inventory plugin %s is slow. Enable its cache, or let it select fewer hosts.", e.Name)})
			case stopwatch.PythonVars:
				out = append(out, advice{"vars_plugins", e.Time, "The run waits for Python vars plugins. Let them cache their results, or move their variables to group_vars and host_vars."})
			default:
			}
		}
	}
	_, took := p.time.of(stopwatch.PythonStart)
	if len(inPython) > 0 && len(inPython) <= maxNamed {
		out = append(out, advice{"python_start", took, fmt.Sprintf("The controller starts Python for a few plugins (%s). Replace them with built-in ones to avoid that.", some(inPython))})
	}
	list, _ := p.time.of(stopwatch.PythonCallback)
	for _, e := range list {
		out = append(out, advice{"callbacks", e.Time, fmt.Sprintf("The run waits for Python callbacks (%s). Disable those that you do not need.", cmp.Or(e.Name, "in callback_plugins"))})
	}
	return out
}

// waits are the topic and text of advice on items, by kind and name.
var waits = map[stopwatch.Key][2]string{
	{Kind: stopwatch.Forks, Name: "forks"}:         {"forks", "Hosts wait for a free fork. Raise forks, or remove the setting to work on all hosts at once."},
	{Kind: stopwatch.Forks, Name: "throttle"}:      {"throttle", "Hosts wait because of throttle. Raise it where the task allows."},
	{Kind: stopwatch.Pause, Name: "retry delay"}:   {"delay", "Tasks wait between retries. Lower their delay and raise their retries."},
	{Kind: stopwatch.Pause, Name: "async poll"}:    {"poll", "Tasks wait between polls of async jobs. Lower their poll to notice the end sooner."},
	{Kind: stopwatch.Pause, Name: "loop pause"}:    {"loop_pause", "Loops pause between items. Lower pause in loop_control."},
	{Kind: stopwatch.Pause, Name: "pause"}:         {"pause", "The playbook pauses for a fixed time. Wait for a condition instead, with wait_for or until."},
	{Kind: stopwatch.Connect, Name: "unreachable"}: {"unreachable", "The run waits for unreachable hosts. Exclude them with --limit, or lower timeout."},
	{Kind: stopwatch.Load, Name: "inventory"}:      {"inventory", "Reading the inventory is slow. Let its scripts cache their output and include _meta, or pass fewer sources with -i."},
	{Kind: stopwatch.Undo}:                         {"undo", "Hosts record changes for undo. If you never undo runs, set undo = off."},
}

// aboutWaits is advice on delays and the network.
func (p *Profile) aboutWaits() (out []advice) {
	spent := func(k stopwatch.Key) time.Duration {
		if e := p.time.entries[k]; e != nil {
			return e.Time
		}
		return 0
	}
	for k, a := range waits {
		out = append(out, advice{a[0], spent(k), a[1]})
	}
	if !p.Settings.KeepConnections && !p.Settings.NoFastPaths {
		out = append(out, advice{"keep_connections", spent(stopwatch.Key{Kind: stopwatch.Connect}), "The run waits for connections. Set keep_connections = 15m to keep them open for the next run."})
	}
	if p.trips >= minTrips && p.slowTrips*10 >= p.trips*9 {
		text := "Run the controller closer to the hosts, or on a less busy machine."
		if p.Settings.NoReadAhead {
			text = "Remove the setting read_ahead, so that hosts answer several tasks at once."
		}
		out = append(out, advice{"latency", spent(stopwatch.Key{Kind: stopwatch.Network}), fmt.Sprintf("%d of %d sub-tasks waited %s or more for each round trip. %s", p.slowTrips, p.trips, slowTrip, text)})
	}
	return out
}

// maxNamed is how many names a piece of advice lists.
const maxNamed = 3

// some lists the first names.
func some(names []string) string {
	if len(names) > maxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed], ", "), len(names)-maxNamed)
	}
	return cmp.Or(strings.Join(names, ", "), "A module")
}

func writeAdvice(w io.Writer, all []advice) {
	if len(all) > 0 {
		fmt.Fprintln(w, "\nTo make this run faster (with the time at stake):")
	}
	for i, a := range all {
		fmt.Fprintf(w, "%d. %7s  %s\n", i+1, secs(a.atStake), a.text)
	}
}

func adviceList(all []advice) *value.List {
	list := &value.List{}
	for _, a := range all {
		list.Items = append(list.Items, value.DictOf("topic", a.topic, "seconds", a.atStake.Seconds(), "text", a.text))
	}
	return list
}
