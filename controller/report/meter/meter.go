// Package meter measures a command that runs tasks, and writes its metrics file.
package meter

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/engine/run"
	"volant/controller/project/config"
	"volant/controller/report/events"
	"volant/internal/atomicfile"
	"volant/internal/py/argparse"
	"volant/metrics"
	"volant/wire"
)

// Meter measures a command that runs tasks, from its command line to its exit code. A
// command that fails before its first playbook has metrics, too. Without a metrics file
// it measures nothing. It is nil for other commands.
type Meter struct {
	command string // playbook, adhoc or undo
	begin   time.Time
	line    *argparse.Result // nil before the command line was looked at
	loaded  bool             // configure was called
	file    string
	byHost  bool // there are metrics for each host by name
	run     metrics.Run
	c       *metrics.Controller
	stats   *events.Stats // nil where no playbook began
}

// New starts the clock for a command.
func New(command string) *Meter { return &Meter{command: command, begin: time.Now()} }

// Look reads the labels of the run from a command line, even an invalid one.
func (m *Meter) Look(grammar *argparse.Parser, args []string) {
	if m != nil && grammar != nil {
		m.line = grammar.Glance(args)
	}
}

// Configure begins to measure if the command line or the configuration names a metrics
// file.
func (m *Meter) Configure(env run.Surroundings, cfg *config.Config) {
	if m == nil || m.line == nil {
		return
	}
	m.loaded = true
	m.c = nil
	m.file = cfg.String("VOLANT_METRICS_FILE")
	if given := m.line.Last("--metrics-file"); given != "" {
		m.file = env.Absolute(given)
	} else if len(m.line.Arguments) == 0 {
		m.file = "" // a command that was called to see its usage
	}
	if m.file == "" || !m.Runs() {
		return
	}
	m.byHost = cfg.Bool("VOLANT_METRICS_HOSTS")
	m.run = runNames(m.command, env.Dir, cfg, m.line)
	m.c = metrics.NewController(env.Release, wire.Version)
	m.c.RunStarted(m.begin)
}

// Runs reports whether the command line asks for a run and not only for a list or
// for help.
func (m *Meter) Runs() bool {
	if m.line == nil || m.line.Help != nil || m.line.Version {
		return false
	}
	return !slices.ContainsFunc([]string{"--syntax-check", "--list-hosts", "--list-tasks", "--list-tags"}, func(o string) bool {
		return len(m.line.Values(o)) > 0
	})
}

// runNames are the labels of a run. They come from the command line as it was
// typed, so that a run that fails early has those of one that does not.
func runNames(command, dir string, cfg *config.Config, line *argparse.Result) metrics.Run {
	r := metrics.Run{
		Playbook: strings.Join(line.Arguments, ","), Limit: line.Last("--limit"),
		Inventory: strings.Join(line.Values("--inventory"), ","), Check: len(line.Values("--check")) > 0,
	}
	if r.Inventory == "" {
		sources := cfg.Strings("DEFAULT_HOST_LIST")
		for i, s := range sources { // checkouts of one project have different places
			if rel, err := filepath.Rel(dir, s); err == nil && filepath.IsLocal(rel) {
				sources[i] = rel
			}
		}
		r.Inventory = strings.Join(sources, ",")
	}
	if command == "undo" { // the ID of the run would make a new series each time
		r.Playbook = command
		return r
	}
	if command == "adhoc" {
		pattern := r.Playbook
		r.Playbook = "ad hoc"
		if r.Limit != "" {
			pattern += ":&" + r.Limit
		}
		r.Limit = pattern
		return r
	}
	tags := run.TagList(cfg.Strings("TAGS_RUN"), line.Values("--tags"))
	for _, t := range run.TagList(cfg.Strings("TAGS_SKIP"), line.Values("--skip-tags")) {
		tags = append(tags, "!"+t)
	}
	r.Tags = strings.Join(tags, ",")
	return r
}

// Controller returns the metrics of the run, or nil if nothing is measured.
func (m *Meter) Controller() *metrics.Controller {
	if m == nil {
		return nil
	}
	return m.c
}

// Try warns before the run if the metrics file cannot be written.
func (m *Meter) Try(warn func(format string, args ...any)) {
	if m.Controller() == nil {
		return
	}
	if err := atomicfile.Check(m.file); err != nil {
		warn("The metrics of this run cannot be written: %s", err)
	}
}

// Event implements events.Callback.
func (m *Meter) Event(e events.Event) {
	if m.Controller() == nil {
		return
	}
	switch e := e.(type) {
	case events.PlayStart:
		m.c.PlayStarted()
	case events.Result:
		if e.Task.Implicit {
			return
		}
		status := e.Status.String()
		if e.Status == events.OK && e.Value.Bool("changed") {
			status = "changed"
		}
		m.c.TaskDone(e.Task.Action, status, e.Timing.Total)
		m.c.TaskPhase("queue", e.Timing.Queue)
		m.c.TaskPhase("render", e.Timing.Render)
		m.c.TaskPhase("union", e.Timing.Union)
		m.c.TaskPhase("connect", e.Timing.Connect)
		m.c.TaskPhase("wire", e.Timing.Wire)
		m.c.TaskPhase("host", e.Timing.Host)
		m.c.TaskPhase("barrier", e.Timing.Barrier)
	case events.SubTask:
		outcome := "ok"
		if e.Err != nil {
			outcome = "error"
		}
		m.c.SubTask(e.Module, path(e.Path), outcome, e.Wire, e.Work)
		m.c.ActionDid(e.Action, e.RoundTrips, e.Sent, e.Received)
	}
}

// path is the kind of a sub-task's path, without the reason of a hand-back.
func path(p string) string {
	for i, c := range p {
		if c == ' ' {
			return p[:i]
		}
	}
	return p
}

// Recap notes how the hosts of a run ended.
func (m *Meter) Recap(s *events.Stats) {
	if m != nil {
		m.stats = s
	}
}

// Output is the standard output and error of the process, which a metrics file may stand for.
type Output interface {
	// Standard returns the stream that a path stands for, or nil.
	Standard(path string) io.Writer
	// OutputError returns why standard output could not be written, if so.
	OutputError() error
}

// End writes the metrics of a command that ended with code.
func (m *Meter) End(env run.Surroundings, code int, out Output) error {
	if m == nil || m.line == nil {
		return nil
	}
	if !m.loaded {
		m.Configure(env, config.Salvage(config.Source{Getenv: env.Getenv, Dir: env.Dir, Home: env.Home}))
	}
	if m.c == nil {
		return nil
	}
	hosts, changed := m.hosts()
	now := time.Now()
	m.c.RunEnded(now, now.Sub(m.begin), code, hosts, changed)
	return m.write(out)
}

// hosts counts the hosts of the run by how they ended, and the tasks that changed
// something.
func (m *Meter) hosts() (states map[string]int, changed int) {
	states = map[string]int{}
	if m.stats == nil {
		return states, 0
	}
	for _, h := range m.stats.Hosts() {
		n := m.stats.Host(h)
		changed += n.Changed
		if m.byHost {
			m.c.HostEnded(h, map[string]int{
				"ok": n.OK, "changed": n.Changed, "unreachable": n.Unreachable, "failed": n.Failed,
				"skipped": n.Skipped, "rescued": n.Rescued, "ignored": n.Ignored,
			})
		}
		switch {
		case n.Unreachable > 0:
			states["unreachable"]++
		case n.Failed > 0:
			states["failed"]++
		case n.Changed > 0:
			states["changed"]++
		default:
			states["ok"]++
		}
	}
	return states, changed
}

// pipeWait is how long the end of a run waits for a reader to open a named pipe.
const pipeWait = 10 * time.Second

func (m *Meter) write(out Output) error {
	if w := out.Standard(m.file); w != nil {
		return errors.Join(m.c.Write(w, m.run), out.OutputError())
	}
	if !atomicfile.Special(m.file) {
		return m.c.WriteFile(m.file, m.run)
	}
	done := make(chan error, 1)
	go func() { done <- m.c.WriteFile(m.file, m.run) }() // ends with the process at the latest
	select {
	case err := <-done:
		return err
	case <-time.After(pipeWait):
		return fmt.Errorf("no process is reading %s", m.file)
	}
}
