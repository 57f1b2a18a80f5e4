package profile

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/actions"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// finding is a reason for advice on particular tasks.
type finding struct {
	topic string
	task  string // its name and location; empty if the advice concerns all such tasks
	name  string // of the program or host
}

// minFinding is the least time of a task that is noted.
const minFinding = time.Millisecond

// find calls note for the time of a task that a change to the task could save.
func find(e events.Result, note func(finding, time.Duration)) {
	var onHost, scripts, templates time.Duration
	var longest stopwatch.Item
	for _, i := range e.Spent {
		switch i.Kind {
		case stopwatch.Program:
			onHost += i.Time
			if i.Time > longest.Time {
				longest = i
			}
			if strings.HasSuffix(i.Name, ".fact") {
				scripts += i.Time
			}
		case stopwatch.Module, stopwatch.PythonModule, stopwatch.Facts:
			onHost += i.Time
		case stopwatch.Template:
			templates += i.Time
		}
	}
	if onHost+templates < minFinding {
		return
	}
	task := describe(e.Task)
	note(finding{topic: "templates", task: task}, templates)
	switch actions.Short(e.Task.Action) {
	case "gather_facts", "setup":
		note(finding{topic: "gather_subset"}, onHost-scripts)
		note(finding{topic: "local_facts"}, scripts)
	case "command", "shell", "raw", "script":
		note(finding{"command", task, longest.Name}, longest.Time)
	case "apt":
		if onlyUpdatesCache(e.Outcome) {
			note(finding{topic: "cache_valid_time", task: task}, onHost)
		}
	}
}

// describe returns the name and location of a task.
func describe(t *events.Task) string {
	if t.Path == "" {
		return strconv.Quote(t.Name)
	}
	return strconv.Quote(t.Name) + " at " + t.Path
}

// onlyUpdatesCache reports whether apt did no more than an update that each run repeats.
func onlyUpdatesCache(o *events.Outcome) bool {
	if o.Args == nil || o.Status != events.OK {
		return false
	}
	set := func(option string) bool {
		v := o.Args.Lookup(option)
		return value.Truth(v) && !slices.Contains([]string{"0", "no", "false", "False", "off"}, value.Str(v))
	}
	if !set("update_cache") && !set("update-cache") || set("cache_valid_time") {
		return false
	}
	return !o.Value.Bool("changed") || !slices.ContainsFunc([]string{"name", "pkg", "package", "deb", "upgrade", "autoremove", "autoclean", "clean"}, set)
}

// aboutTasks is advice on the findings along the slowest hosts.
func (b *breakdown) aboutTasks() (out []advice) {
	for f, took := range b.findings {
		text := "Gathering facts is slow. Limit gather_subset to the facts that the plays use, or set gathering = smart with a fact cache."
		switch f.topic {
		case "local_facts":
			text = "The scripts in facts.d are slow. Make them faster, or add '!local' to gather_subset where their facts are not used."
		case "slow_host":
			text = fmt.Sprintf("The host %s takes at least twice as long as all others in some steps. Find the cause there, or run it separately with --limit.", f.name)
		case "templates":
			text = fmt.Sprintf("The task %s renders slowly. Store the variables that it computes once with set_fact.", f.task)
		case "hostvars":
			text = fmt.Sprintf("The task %s reads hostvars of many hosts for each host, so its cost grows with the square of the hosts. "+
				"Collect the values once, with set_fact and run_once.", f.task)
		case "command":
			text = fmt.Sprintf("The task %s waits for %s. If that need not run each time, add creates or when.", f.task, cmp.Or(f.name, "a program"))
		case "cache_valid_time":
			text = fmt.Sprintf("The task %s updates the package lists in each run. Set cache_valid_time.", f.task)
		}
		out = append(out, advice{f.topic, took, text})
	}
	return out
}
