package profile

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/internal/route"
	"volant/internal/stopwatch"
)

func item(kind stopwatch.Kind, name, reason string, seconds time.Duration) stopwatch.Item {
	return stopwatch.Item{Key: stopwatch.Key{Kind: kind, Name: name, Reason: reason}, Calls: 2, Time: seconds * time.Second}
}

// step runs a task on one host for each list of items, in the time of synctest.
func step(p *Profile, task *events.Task, args *value.Dict, hosts ...[]stopwatch.Item) {
	begin, waiting := time.Now(), p.time.watch.Begin(stopwatch.Wait, "")
	var results []events.Result
	for n, items := range hosts {
		ended := begin.Add(stopwatch.Fit(items, time.Hour))
		time.Sleep(time.Until(ended)) // the host works
		results = append(results, events.Result{Host: fmt.Sprint(n), Task: task, Outcome: &events.Outcome{Value: value.NewDict(0), Args: args, Spent: items, Ended: ended}})
	}
	waiting.End()
	for _, r := range results {
		p.Event(r)
	}
	p.Event(events.StepDone{Task: task, Wall: time.Since(begin)})
}

func started(t *testing.T) *Profile {
	p := New("text")
	p.Start(t.Context())
	clear(p.time.entries) // the time before the test
	return p
}

func TestBreakdownFollowsTheSlowestHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := started(t)
		slow, fast := item(stopwatch.Program, "apt-get\x1b[2J", "", 3), item(stopwatch.Module, "stat", "", 1)
		step(p, &events.Task{ID: 1}, nil, []stopwatch.Item{slow}, []stopwatch.Item{fast})
		step(p, &events.Task{ID: 2}, nil, []stopwatch.Item{fast}, []stopwatch.Item{slow})
		if a, b := p.time.entries[slow.Key], p.time.entries[fast.Key]; a.Time != 6*time.Second || b.Time != 0 || b.allHosts != 2*time.Second || b.Calls != 4 || p.time.total() != 6*time.Second {
			t.Errorf("expected 6 s, all of the program, and 2 s of the module beside it; got %v with %+v and %+v", p.time.total(), a, b)
		}
		var out bytes.Buffer
		p.Report(&out)
		if text := out.String(); !strings.Contains(text, "100.0%            host: programs") || !strings.Contains(text, "apt-get?[2J") || len(p.advise()) != 2 {
			t.Errorf("expected the program with a printable name, and advice on each host:\n%s", text)
		}
	})
}

func TestAdviceNamesTheCostliestCauses(t *testing.T) {
	program, password := item(stopwatch.Program, "apt-get", "", 5), item(stopwatch.Become, "sudo", stopwatch.RootPassword, 1)
	fallback := item(stopwatch.PythonModule, "uri", "body is set", 2)
	start, wrapped := item(stopwatch.HostPython, "interpreter", fallback.Reason, 1), item(stopwatch.PythonModule, "uri", "", 2)
	fallback.Detour, start.Detour, wrapped.Detour = route.HandedBack, route.HandedBack, route.Wrapper
	type items = []stopwatch.Item
	for _, c := range []struct {
		name, action string
		args         *value.Dict
		settings     Settings
		items        items
		want         string // topics with their seconds
		text         string // part of the first advice
	}{
		{name: "fallback", items: items{fallback, start}, want: "fallback 3", text: "uri fell back to Python: body is set"},
		{name: "wrapper", items: items{wrapped}, want: "new_process 2", text: "Set ansible_python_interpreter"},
		{name: "no native module", items: items{item(stopwatch.PythonModule, "a.b.c", "", 2)}, want: "module 2", text: "module a.b.c is slow"},
		{name: "action", items: items{item(stopwatch.PythonAction, "nap", "", 2)}, want: "action 2", text: "action nap is slow"},
		{name: "vars plugins", items: items{item(stopwatch.PythonVars, "", "", 2), item(stopwatch.PythonStart, "", "", 1)}, want: "vars_plugins 2 python_start 1"},
		{name: "inventory script", items: items{item(stopwatch.Load, "inventory", "", 2)}, want: "inventory 2"},
		{name: "inventory plugin", items: items{item(stopwatch.PythonInventory, "a.b.c", "", 2)}, want: "inventory 2", text: "plugin a.b.c"},
		{name: "fast paths off", settings: Settings{NoFastPaths: true}, items: items{fallback, password}, want: "fast_paths 3"},
		{name: "password", items: items{password}, want: "keep_become 1"},
		{name: "password kept", settings: Settings{KeepBecome: true}, items: items{password}},
		{name: "first worker", items: items{item(stopwatch.Become, "sudo", "", 1)}},
		{name: "update", action: "apt", args: value.DictOf("update_cache", "yes"), items: items{program}, want: "cache_valid_time 5"},
		{name: "update with a limit", action: "apt", args: value.DictOf("update_cache", true, "cache_valid_time", int64(60)), items: items{program}},
		{name: "no update", action: "apt", args: value.DictOf("update_cache", "no"), items: items{program}},
		{name: "facts", action: "ansible.builtin.setup", items: items{item(stopwatch.Facts, "setup", "", 1), program}, want: "gather_subset 6"},
		{name: "local facts", action: "setup", items: items{item(stopwatch.Program, "a.fact", "", 2), program}, want: "gather_subset 5 local_facts 2"},
		{name: "too little", action: "shell", items: items{item(stopwatch.Program, "make", "", 100), password}, want: "command 100", text: `"it" at site.yml:3 waits for make`},
		{name: "filter fallback", items: items{item(stopwatch.PythonFilter, "ipaddr", "a query", 1)}, want: "filter 1", text: "fell back to Python (2 calls): a query"},
		{name: "network without latency", items: items{item(stopwatch.Network, "", "", 1)}},
		{
			name: "the three largest", want: "lookup 4 forks 3 fallback 2", text: "lookup pipe",
			items: items{password, fallback, item(stopwatch.Lookup, "ansible.builtin.pipe", "", 4), item(stopwatch.Forks, "forks", "", 3)},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := started(t)
			p.Settings = c.settings
			step(p, &events.Task{ID: 1, Name: "it", Path: "site.yml:3", Action: c.action}, c.args, c.items)
			all := p.advise()
			var got []string
			for _, a := range all {
				got = append(got, fmt.Sprint(a.topic, " ", a.atStake.Seconds()))
			}
			if strings.Join(got, " ") != c.want || c.text != "" && !strings.Contains(all[0].text, c.text) {
				t.Errorf("%s: got %v, expected %q with %q", c.name, all, c.want, c.text)
			}
		})
	}
}

func TestAdviceNamesASlowHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := started(t)
		took := func(seconds time.Duration) []stopwatch.Item {
			return []stopwatch.Item{item(stopwatch.Module, "stat", "", seconds)}
		}
		step(p, &events.Task{ID: 1}, nil, took(1), took(2), took(7))
		step(p, &events.Task{ID: 2}, nil, took(2), took(3))
		step(p, &events.Task{ID: 3}, nil, took(9))
		if all := p.advise(); len(all) != 1 || all[0].atStake != 5*time.Second || !strings.Contains(all[0].text, "host 2 ") {
			t.Errorf("expected only the 5 s that host 2 lags in the first step, got %v", all)
		}
	})
}

func TestInterruptedTasksAreNotScheduling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		p := New("text")
		_, watch := p.Start(ctx)
		waiting := watch.Begin(stopwatch.Wait, "")
		<-ctx.Done()
		waiting.End()
		p.Event(events.StatsReady{})
		if list, took := p.time.of(stopwatch.Other); took != time.Second || list[0].Name != "interrupted tasks" {
			t.Errorf("expected 1 s of interrupted tasks, got %v", took)
		}
	})
}

func TestNamesStayText(t *testing.T) {
	const name = "a\x1b[2J\nb\u202e"
	p := New("text")
	p.Event(events.SubTask{Host: name, Path: events.PathAgentless})
	p.Event(events.Result{Host: name, Task: &events.Task{Name: name}, Outcome: &events.Outcome{Value: value.NewDict(0)}})
	var out bytes.Buffer
	p.Report(&out)
	if text := out.String(); strings.Count(text, "a?[2J?b?") != 3 || strings.Contains(text, "\x1b") {
		t.Errorf("expected three names without control characters, got %q", text)
	}
}

func TestLatencyNeedsSlowRoundTrips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := started(t)
		for range minTrips {
			p.Event(events.SubTask{RoundTrips: 2, Wire: 100 * time.Millisecond})
		}
		step(p, &events.Task{ID: 1}, nil, []stopwatch.Item{item(stopwatch.Network, "", "", 1)})
		if all := p.advise(); len(all) != 1 || all[0].topic != "latency" {
			t.Errorf("expected advice on latency, got %v", all)
		}
	})
}

func TestNoLogHidesTheReasonOfAFallback(t *testing.T) {
	p := New("json")
	p.Event(events.SubTask{Host: "h", Path: `python (handed back: "secret" is not a plain package name)`})
	spent := []stopwatch.Item{item(stopwatch.PythonFilter, "ipaddr", "secret is not an address", 1)}
	p.Event(events.Result{Host: "h", Task: &events.Task{ID: 1, NoLog: true}, Outcome: &events.Outcome{Value: value.NewDict(0), Spent: spent}})
	var out bytes.Buffer
	p.Report(&out)
	if text := out.String(); strings.Contains(text, "secret") || !strings.Contains(text, "python (handed back: (no_log))") {
		t.Errorf("expected the fallback without its reason:\n%s", text)
	}
}

func TestAdviceNamesATaskWhoseHostsEachReadManyHosts(t *testing.T) {
	reader := []stopwatch.Item{item(stopwatch.Template, "", "", 1), item(stopwatch.Template, stopwatch.ReadsManyHosts, "", 0)}
	for hosts, want := range map[int]string{1: "templates", stopwatch.ManyHosts: "hostvars"} {
		synctest.Test(t, func(t *testing.T) {
			p := started(t)
			step(p, &events.Task{ID: 1, Name: "List the peers"}, nil, slices.Repeat([][]stopwatch.Item{reader}, hosts)...)
			if got := p.advise(); len(got) != 1 || got[0].topic != want || !strings.Contains(got[0].text, "List the peers") {
				t.Errorf("%d hosts: expected advice on the task's %s, got %v", hosts, want, got)
			}
		})
	}
}
