package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/config"
	"volant/controller/events"
	"volant/controller/run"
	"volant/internal/atomicfile"
	"volant/internal/py/argparse"
	"volant/metrics"
	"volant/wire"
)

// meter measures a command that runs tasks, from its command line to its exit code. A
// command that fails before its first playbook has metrics, too. Without a metrics file
// it measures nothing. It is nil for other commands.
type meter struct {
	begin  time.Time
	line   *argparse.Result // nil before the command line was looked at
	loaded bool             // configure was called
	file   string
	byHost bool // there are metrics for each host by name
	run    metrics.Run
	c      *metrics.Controller
	stats  *events.Stats // nil where no playbook began
}

// look reads the labels of the run from a command line, even from a wrong one. Call it
// after parse, which sets the grammar.
func (m *meter) look(p *process, args []string) {
	if m != nil && p.grammar != nil {
		m.line = p.grammar.Glance(args)
	}
}

// configure begins to measure if the command line or the configuration names a metrics
// file.
func (m *meter) configure(p *process, cfg *config.Config) {
	if m == nil || m.line == nil {
		return
	}
	m.loaded = true
	m.c = nil
	m.file = cfg.String("VOLANT_METRICS_FILE")
	if given := last(m.line.Values("--metrics-file")); given != "" {
		m.file = run.Surroundings{Dir: p.dir, Home: p.home}.Absolute(given)
	} else if len(m.line.Arguments) == 0 {
		m.file = "" // a command that was called to see its usage
	}
	if m.file == "" || !m.runs() {
		return
	}
	m.byHost = cfg.Bool("VOLANT_METRICS_HOSTS")
	m.run = runNames(p, cfg, m.line)
	m.c = metrics.NewController(release(), wire.Version)
	m.c.RunStarted(m.begin)
}

// runs tells whether the command line asks for a run and not only for a list or
// for help.
func (m *meter) runs() bool {
	if m.line.Help != nil || m.line.Version {
		return false
	}
	return !slices.ContainsFunc([]string{"--syntax-check", "--list-hosts", "--list-tasks", "--list-tags"}, func(o string) bool {
		return len(m.line.Values(o)) > 0
	})
}

// runNames are the labels of a run. They come from the command line as it was
// typed, so that a run that fails early has those of one that does not.
func runNames(p *process, cfg *config.Config, line *argparse.Result) metrics.Run {
	r := metrics.Run{
		Playbook: strings.Join(line.Arguments, ","), Limit: last(line.Values("--limit")),
		Inventory: strings.Join(line.Values("--inventory"), ","), Check: len(line.Values("--check")) > 0,
	}
	if r.Inventory == "" {
		sources := cfg.Strings("DEFAULT_HOST_LIST")
		for i, s := range sources { // checkouts of one project have different places
			if rel, err := filepath.Rel(p.dir, s); err == nil && filepath.IsLocal(rel) {
				sources[i] = rel
			}
		}
		r.Inventory = strings.Join(sources, ",")
	}
	if p.command == "adhoc" {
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

func last(list []string) string {
	if len(list) == 0 {
		return ""
	}
	return list[len(list)-1]
}

func (m *meter) controller() *metrics.Controller {
	if m == nil {
		return nil
	}
	return m.c
}

// try warns before the run if the metrics file cannot be written.
func (m *meter) try(warn func(format string, args ...any)) {
	if m.controller() == nil {
		return
	}
	if err := atomicfile.Check(m.file); err != nil {
		warn("The metrics of this run cannot be written: %s", err)
	}
}

// Event implements events.Callback.
func (m *meter) Event(e events.Event) {
	if m.controller() == nil {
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

// recap notes how the hosts of a run ended.
func (m *meter) recap(s *events.Stats) {
	if m != nil {
		m.stats = s
	}
}

// end writes the metrics of a command that ended with code.
func (m *meter) end(p *process, code int) {
	if m == nil || m.line == nil {
		return
	}
	if !m.loaded {
		m.configure(p, config.Salvage(config.Source{Getenv: p.getenv, Dir: p.dir, Home: p.home}))
	}
	if m.c == nil {
		return
	}
	hosts, changed := m.hosts()
	now := time.Now()
	m.c.RunEnded(now, now.Sub(m.begin), code, hosts, changed)
	if err := m.write(p); err != nil {
		text := fmt.Sprintf("The metrics of this run could not be written: %s", err)
		if p.display != nil {
			p.display.Note("%s", text)
		} else {
			_, _ = fmt.Fprintf(p.stderr, "[WARNING]: %s\n", text)
		}
	}
}

// hosts counts the hosts of the run by how they ended, and the tasks that changed
// something.
func (m *meter) hosts() (states map[string]int, changed int) {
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

// pipeWait is how long the end of a run waits until somebody opens a named pipe for
// reading.
const pipeWait = 10 * time.Second

func (m *meter) write(p *process) error {
	if w := p.standard(m.file); w != nil {
		err := m.c.Write(w, m.run)
		if p.out != nil {
			err = errors.Join(err, p.out.failed())
		}
		return err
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
		return fmt.Errorf("nobody reads %s", m.file)
	}
}
