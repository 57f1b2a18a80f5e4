package simulation

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/internal/testkit/sample"
)

// files is what a host really has. The playbook has the task motd, which is the same in all versions
// and which people edit by hand, and the task app, which differs in each.
type files struct {
	motd bool // it is as the playbook wants it
	app  int  // the version, or 0
}

// process is a simulated run. What it does follows from its command line and the project's files.
type process struct {
	id       int64 // of its request
	command  string
	check    bool
	target   string // the run that it undoes
	override bool
	hosts    []string
	version  int
	exited   chan struct{}

	request       *model.Request
	record        *sample.ActiveRun
	lines         []record.Line
	outcomes      map[string][2]byte // of both tasks, by host
	before, after map[string]files   // of the hosts that it has changed
	undone        map[string]bool    // the hosts that an undo has restored
	killed        bool
}

func (p *process) automatic() bool {
	return p.request.Options.Parent != nil && p.request.Options.Parent.Automatic
}

func (p *process) applies() bool { return !p.check && p.command != "undo" }

func (p *process) ended() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

func (w *world) find(match func(*process) bool) []*process {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.processes), func(p *process) bool { return !match(p) })
}

func (w *world) alive() []*process { return w.find(func(p *process) bool { return !p.ended() }) }

func (w *world) processesOf(id int64) []*process {
	return w.find(func(p *process) bool { return p.id == id })
}

// system is the executor.System of one server.
type system struct {
	*world
	server *Server
}

func (s system) Start(cmd *exec.Cmd, passed *osuser.Files) (wait func() error, err error) {
	cmd.Process = &os.Process{Pid: NoPID}
	p, err := s.parse(cmd, passed)
	if err := errors.Join(err, passed.Close()); err != nil {
		s.t.Errorf("expected a valid command, got %q: %v", cmd.Args, err)
		return nil, err
	}
	if p.id == 0 { // a listing, or the release of undo data
		if slices.Contains(cmd.Args, "--list-hosts") {
			_, err = fmt.Fprintf(cmd.Stdout, "hosts (%d):\n%s\n", len(p.hosts), strings.Join(p.hosts, "\n"))
		}
		return func() error { return nil }, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	crash := s.crashAt
	s.crashAt = ""
	if crash != "" {
		s.server.Crash()
		s.events = append(s.events, func() {
			s.note("  %s of request %d", crash, p.id)
			s.saw(crash, true)
			s.restart()
		})
	}
	if crash == "crash before a start" {
		return nil, errors.New("the server has crashed")
	}
	s.processes = append(s.processes, p)
	s.events = append(s.events, func() { s.begin(p) })
	return func() error { <-p.exited; return nil }, nil
}

func (s system) parse(cmd *exec.Cmd, passed *osuser.Files) (p *process, err error) {
	p = &process{command: cmd.Args[1], check: slices.Contains(cmd.Args, "--check"), hosts: s.hostsExcept(s.away), exited: make(chan struct{})}
	for _, variable := range cmd.Env {
		if text, ok := strings.CutPrefix(variable, "VOLANT_REQUEST="); ok {
			if p.id, err = strconv.ParseInt(text, 10, 64); err != nil {
				return nil, err
			}
		}
	}
	if slices.Contains(cmd.Args, "--list-hosts") {
		p.hosts = s.hostsExcept(s.departed)
	}
	switch p.command {
	case "undo":
		p.target = cmd.Args[2]
		p.override = slices.Contains(cmd.Args, "--override")
	case "apply":
		planned, err := plan.Decode([]byte(passed.Texts[0]))
		if err != nil {
			return nil, err
		}
		p.hosts = planned.Report.Hosts
	}
	if i := slices.Index(cmd.Args, "--limit"); i > 0 {
		limit := strings.Split(cmd.Args[i+1], ",")
		p.hosts = slices.DeleteFunc(slices.Clone(p.hosts), func(host string) bool {
			return slices.Contains(limit, "!"+host) || !slices.Contains(limit, host) && !slices.Contains(limit, "all")
		})
	}
	text, err := os.ReadFile(s.path("site.yml"))
	p.version = strings.Count(string(text), "#")
	return p, err
}

func (s system) Await(q *model.Request) bool {
	for _, p := range s.processesOf(q.ID) {
		select {
		case <-p.exited:
		case <-s.server.Stopped:
			return false
		}
	}
	return true
}

func (s system) Interrupt(q *model.Request, _ *os.Process) error {
	list := s.processesOf(q.ID)
	if len(list) == 0 || list[0].ended() {
		return os.ErrProcessDone
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events = append(s.events, func() { s.kill(list[0]) })
	return nil
}

// HasProcess answers "it might" for a claim that another server may be about to start. On SQLite, a
// server takes every claim for its own.
func (s system) HasProcess(request int64) bool {
	list := s.processesOf(request)
	if len(list) == 0 {
		return len(s.servers) > 1
	}
	return !list[0].ended()
}

// begin checks that a process was allowed to start, and opens its record.
func (w *world) begin(p *process) {
	p.request = w.request(p.id)
	if p.command == "undo" {
		changed := w.recorded(p.target).before
		p.hosts = slices.DeleteFunc(slices.Clone(p.hosts), func(host string) bool { _, ok := changed[host]; return !ok })
	}
	w.note("  request %d by %s starts: %s %s, check %t, version %d, on %v", p.id, p.request.Initiator(), p.command, p.target, p.check, p.version, p.hosts)
	w.started(p)
	w.jumped.Add(int64(time.Second)) // it orders the records
	run := sample.Run{
		Begun: w.now(), Job: project + "/" + job, Request: p.id, Check: p.check, Hosts: p.hosts, Others: model.Without(w.hostsExcept(w.departed), p.hosts),
		Files: map[string]string{"site.yml": strconv.Itoa(p.version), "hosts": "unchanged"}, Inputs: map[string]string{},
		Variables: map[string]string{},
	}
	for _, name := range hostNames {
		run.Variables[name] = "unchanged"
	}
	if len(run.Others) > 0 || p.request.Options.Limited() && w.rules.converge {
		run.Limit = strings.Join(p.hosts, ",")
	}
	if p.command == "undo" {
		run.Command = "undo"
	}
	for i, task := range []string{"motd", "app_"} {
		name, digest := task+task, fmt.Sprintf("%s%012d", task, i*p.version)
		everywhere := fmt.Sprintf("0-%d", max(0, len(p.hosts)-1))
		run.Inputs[name], run.Inputs[digest] = everywhere, everywhere
		run.Tasks = append(run.Tasks, sample.Task{Name: task, On: func(host string) sample.Outcome {
			return sample.Outcome{Is: p.outcomes[host][i], Input: name + "/" + digest}
		}})
	}
	var err error
	p.record, err = sample.Begin(string(w.index.Records()), run)
	Must(w.t, err)
	time.Sleep(reaction) // until the recorder has written its first lines
	w.indexRecord(p.record.ID())
}

// recorded returns the process that has written a record.
func (w *world) recorded(run string) *process {
	return w.find(func(p *process) bool { return p.record != nil && p.record.ID() == run })[0]
}

// kill ends a process before its first task.
func (w *world) kill(p *process) {
	if p.ended() {
		return
	}
	w.note("  request %d is killed", p.id)
	p.killed = true
	if p.command == "undo" && !p.check {
		w.killedUndo(p)
		w.confirmHold(p, p.hosts)
	}
	Must(w.t, p.record.Break(string(w.index.Records())))
	close(p.exited)
	w.indexRecord(p.record.ID())
}

// finish lets a process do all its work. The task app fails on the host failing.
func (w *world) finish(p *process, failing string) {
	p.outcomes, p.before, p.after, p.undone = map[string][2]byte{}, map[string]files{}, map[string]files{}, map[string]bool{}
	if planned := w.plans[w.origin(p.request)]; p.command == "apply" && planned.version != p.version {
		failing = p.hosts[0] // its change is not in the plan
	}
	var changed []string
	for _, name := range p.hosts {
		h := w.hosts[name]
		if p.command == "undo" {
			p.lines = append(p.lines, w.undo(p, name))
			continue
		}
		var outcome [2]byte
		after := files{true, p.version}
		if !h.motd {
			outcome[0] = record.Changed
		}
		if name == failing {
			outcome[1], after.app = record.Failed, h.app
		} else if h.app != p.version {
			outcome[1] = record.Changed
		}
		p.outcomes[name] = outcome
		if slices.Contains(outcome[:], record.Changed) {
			changed = append(changed, name)
			p.before[name], p.after[name] = h.files, after
		}
		if !p.check {
			h.files = after
		}
	}
	if p.command == "plan" {
		made := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Report: plan.Report{Hosts: p.hosts, Created: p.request.Started}}
		if changed != nil {
			made.Report.Entries = []plan.Entry{{Class: plan.ClassChange, Task: plan.Task{ID: "1"}, Hosts: changed}}
		}
		p.lines = append(p.lines, &record.Plan{Data: made.Encode()})
	}
	w.note("  request %d ends as %s; differences on %v, failure on %q", p.id, p.record.ID(), changed, failing)
	w.finished(p, failing)
	for p.record.Step() {
	}
	for _, line := range p.lines {
		p.record.Line(line)
	}
	Must(w.t, p.record.End())
	close(p.exited)
	w.indexRecord(p.record.ID())
}

// undo restores what a run has changed on a host. Without an override, it leaves the host alone if
// that has changed again.
func (w *world) undo(p *process, name string) *record.Undone {
	h, run := w.hosts[name], w.recorded(p.target)
	hasChanged := !run.undone[name] && h.files != run.after[name]
	w.saw("host left alone", hasChanged && !p.override)
	w.saw("override", hasChanged && p.override)
	if hasChanged && !p.override {
		return sample.LeftAlone(p.target, name)
	}
	if !run.undone[name] {
		h.files, run.undone[name] = run.before[name], true
		i := slices.Index(h.reached, run) + 1 // later runs of that version have only found its changes
		h.reached = append(h.reached[:i], slices.DeleteFunc(h.reached[i:], func(p *process) bool { return p.version == run.version })...)
	}
	return &record.Undone{Run: p.target, Host: name, State: record.HostUndone}
}
