package profile

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode"

	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// part is a line of the breakdown.
type part struct {
	kind       stopwatch.Kind
	key, label string // in JSON and in text
}

// parts are all that the wall time is divided into.
var parts = []part{
	{stopwatch.Load, "load", "controller: loading"},
	{stopwatch.Compile, "compile", "controller: compiling plays"},
	{stopwatch.Include, "includes", "controller: includes"},
	{stopwatch.Task, "tasks", "controller: variables, arguments and actions"},
	{stopwatch.Template, "templates", "controller: templates"},
	{stopwatch.Filter, "filters", "controller: native filters"},
	{stopwatch.Test, "tests", "controller: native tests"},
	{stopwatch.Lookup, "lookups", "controller: native lookups"},
	{stopwatch.Union, "union", "controller: finding modules"},
	{stopwatch.PythonStart, "python_start", "controller: starting Python"},
	{stopwatch.PythonFilter, "python_filters", "controller: Python filters"},
	{stopwatch.PythonTest, "python_tests", "controller: Python tests"},
	{stopwatch.PythonLookup, "python_lookups", "controller: Python lookups"},
	{stopwatch.PythonAction, "python_actions", "controller: Python actions"},
	{stopwatch.PythonCallback, "python_callbacks", "controller: Python callbacks"},
	{stopwatch.PythonVars, "python_vars", "controller: Python vars plugins"},
	{stopwatch.PythonInventory, "python_inventory", "controller: Python inventory plugins"},
	{stopwatch.PythonOther, "python_other", "controller: other Python plugins"},
	{stopwatch.Schedule, "scheduling", "controller: scheduling and results"},
	{stopwatch.Output, "output", "controller: output and run record"},
	{stopwatch.Finish, "finish", "controller: ending the run"},
	{stopwatch.Connect, "connect", "network: connecting"},
	{stopwatch.Install, "install", "network: connecting and installing the agent"},
	{stopwatch.Network, "network", "network: round trips"},
	{stopwatch.Transfer, "transfer", "network: sending files"},
	{stopwatch.ReadAhead, "read_ahead", "network: waiting for read-ahead"},
	{stopwatch.Become, "become", "host: starting become workers"},
	{stopwatch.HostPython, "host_python_start", "host: starting Python"},
	{stopwatch.Facts, "facts", "host: native facts"},
	{stopwatch.Module, "native_modules", "host: native modules"},
	{stopwatch.PythonModule, "python_modules", "host: Python modules"},
	{stopwatch.Program, "programs", "host: programs"},
	{stopwatch.Undo, "undo", "host: recording changes"},
	{stopwatch.Agent, "agent", "host: agent"},
	{stopwatch.Agentless, "agentless", "host: tasks without an agent"},
	{stopwatch.Pause, "pauses", "waiting: pauses and delays"},
	{stopwatch.Forks, "forks", "waiting: forks and throttle"},
	{stopwatch.Other, "other", "other"},
}

// The text shows at most maxShown items of a part, and none below 1/minShare of the run.
const (
	maxShown = 8
	minShare = 1000
	minPart  = 50 * time.Microsecond // shorter parts would be shown as 0
)

// of returns the entries of a kind, the longest first, and their share of the wall time.
func (b *breakdown) of(kind stopwatch.Kind) (list []*entry, sum time.Duration) {
	for _, e := range b.entries {
		if e.Kind == kind {
			list, sum = append(list, e), sum+e.Time
		}
	}
	slices.SortFunc(list, func(x, y *entry) int {
		return cmp.Or(cmp.Compare(y.Time, x.Time), strings.Compare(x.Name, y.Name), strings.Compare(x.FullReason(), y.FullReason()))
	})
	return list, sum
}

func (b *breakdown) text(w io.Writer) {
	total := b.total()
	sums := map[stopwatch.Kind]time.Duration{}
	for _, e := range b.entries {
		sums[e.Kind] += e.Time
	}
	sorted := slices.Clone(parts)
	slices.SortStableFunc(sorted[:len(sorted)-1], func(x, y part) int { return cmp.Compare(sums[y.kind], sums[x.kind]) })
	fmt.Fprintf(w, "\nWall time, along the slowest host of each step (calls are counted on all hosts):\n%9s %6s %9s\n", "time", "share", "calls")
	for _, p := range sorted {
		list, sum := b.of(p.kind)
		if sum < minPart && p.kind != stopwatch.Other {
			continue
		}
		fmt.Fprintf(w, "%9s %5.1f%% %9s  %s\n", secs(sum), 100*sum.Seconds()/total.Seconds(), "", p.label)
		for _, e := range list[:min(len(list), maxShown)] {
			if e.Name+e.FullReason() != "" && e.Time >= total/minShare {
				fmt.Fprintf(w, "%9s %6s %9d    %s\n", secs(e.Time), "", e.Calls, e.title())
			}
		}
	}
}

// title is the entry's name with its reason.
func (e *entry) title() string {
	if e.FullReason() == "" {
		return printable(e.Name)
	}
	return printable(strings.TrimSpace(e.Name + " (" + displayNames.Replace(e.FullReason()) + ")"))
}

// printable replaces what a terminal would interpret.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) || r == unicode.ReplacementChar {
			return '?'
		}
		return r
	}, s)
}

// partsDict is the JSON form of times by kind.
func partsDict(times map[stopwatch.Kind]time.Duration) *value.Dict {
	d := value.NewDict(len(times))
	for _, p := range parts {
		if took := times[p.kind]; took > 0 {
			d.Set(p.key, took.Seconds())
		}
	}
	return d
}

// addTo adds the breakdown to the JSON form.
func (b *breakdown) addTo(doc *value.Dict) {
	sums, items := value.NewDict(len(parts)), &value.List{}
	for _, p := range parts {
		list, sum := b.of(p.kind)
		sums.Set(p.key, sum.Seconds())
		for _, e := range list {
			item := value.DictOf("part", p.key, "name", printable(e.Name), "calls", e.Calls, "seconds", e.Time.Seconds(), "all_hosts", e.allHosts.Seconds())
			if e.FullReason() != "" {
				item.Set("reason", printable(e.FullReason()))
			}
			items.Items = append(items.Items, item)
		}
	}
	doc.Set("breakdown", sums)
	doc.Set("items", items)
}
