package truth

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/project/lang/compile"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/osuser"
	"volant/e2e/simulation"
	"volant/internal/jobenv"
	"volant/internal/testkit/sample"
)

// process is a simulated run. It connects to its hosts when it begins, and writes when it ends.
type process struct {
	*command
	request int64
	exited  chan struct{}
	epoch   int64 // of the world at its start

	begun    time.Time
	prompted bool // by the user or by a hint, and not by the server's own doubts
	compares bool // it only looks for drift behind pending changes, which stay
	record   *sample.ActiveRun
	reached  map[string]*machine        // when it began
	baseKnew map[*machine]bool          // those of them of which base had had a sign
	wanted   map[string]files           // by host and task
	outcomes map[string]map[string]byte // by host and task
	inputs   map[string]string          // sample.Run.Inputs
	leader   string                     // the host of its task with run_once
	changed  []string                   // the hosts that it has changed, or would change
	complete bool                       // it has ended, and no host has failed or was lost

	rollback  bool // it is a part of one
	inRollout bool // it is a stage of a rollout
}

func (p *process) ended() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// converges reports whether the server has started the process to give hosts the release.
func (p *process) converges() bool {
	return !p.checks() && slices.Contains([]string{jobenv.ConvergeGuard, jobenv.ConvergeAllow}, p.env[jobenv.Converge])
}

// leavesPending reports whether a host that cannot be reached fails nothing.
func (p *process) leavesPending() bool { return p.env[jobenv.HostsComeAndGo] != "" }

// releasesWithout reports whether the process can release its version without reaching a host.
func (p *process) releasesWithout(host string) bool {
	if p.leavesPending() {
		return p.reached[host] == nil
	}
	return !p.rollback
}

// system is the executor.System of one server.
type system struct {
	*world
	server *simulation.Server
}

func (s system) Start(cmd *exec.Cmd, passed *osuser.Files) (wait func() error, err error) {
	defer s.measure()()
	cmd.Process = &os.Process{Pid: simulation.NoPID}
	s.mu.Lock()
	defer s.mu.Unlock()

	c, err := parseCommand(cmd, passed.Texts, s.rules, s.inventory)
	if err := errors.Join(err, passed.Close()); err != nil {
		s.t.Errorf("expected a valid command, got %q: %v", cmd.Args, err)
		return nil, err
	}
	if c.env["VOLANT_REQUEST"] == "" {
		return func() error { return nil }, s.answer(c, cmd.Stdout)
	}

	p := &process{command: c, exited: make(chan struct{}), epoch: s.epoch.Load()}
	if p.request, err = strconv.ParseInt(c.env["VOLANT_REQUEST"], 10, 64); err != nil {
		return nil, err
	}
	s.processes[p.request] = p
	s.after(0, func() { s.begin(p) })
	return func() error { <-p.exited; return nil }, nil
}

// answer does the work of a command that is no run. The caller holds w.mu.
func (w *world) answer(c *command, out io.Writer) (err error) {
	switch {
	case c.has("--list-hosts") && w.listingFails.Load():
		return errors.New("the inventory script has failed")
	case c.has("--list-hosts") && c.env[jobenv.Probe] != "":
		w.started["probe"]++
		return c.list(out, filter(c.hosts, w.reachable))
	case c.has("--list-hosts"):
		w.started["listing"]++
		return c.list(out, c.hosts)
	case c.name() == "inventory": // for the addresses of hosts that a gate misses
		_, err = io.WriteString(out, "{}")
	}
	return err
}

func (w *world) processOf(request int64) *process {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.processes[request]
}

func (w *world) alive() []*process {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Values(w.processes)), (*process).ended)
}

func (s system) Await(q *model.Request) bool {
	p := s.processOf(q.ID)
	if p == nil {
		return true
	}
	select {
	case <-p.exited:
		return true
	case <-s.server.Stopped:
		return false
	}
}

func (s system) Interrupt(q *model.Request, _ *os.Process) error {
	p := s.processOf(q.ID)
	if p == nil || p.ended() {
		return os.ErrProcessDone
	}
	s.after(time.Millisecond, func() { s.kill(p) })
	return nil
}

func (s system) HasProcess(request int64) bool {
	p := s.processOf(request)
	return p != nil && !p.ended()
}

// recordDelay is how long the recorder takes to write its first lines.
const recordDelay = 250 * time.Millisecond

// begin connects to the hosts of a process, and opens its record.
func (w *world) begin(p *process) {
	stop := w.measure()
	if p.name() == "undo" {
		p.hosts = p.withinLimit(w.runs[p.args[1]].changed)
	}
	p.begun = w.now()
	p.reached = map[string]*machine{}
	p.wanted = map[string]files{}
	seen, _ := p.visible()
	for _, host := range p.hosts {
		if _, listed := p.inventory[host]; listed && w.reachable(host) {
			p.reached[host] = w.machines[host]
		}
		p.wanted[host] = w.rules.render(p.job, p.version, host, seen, p.password)
	}

	var err error
	p.record, err = sample.Begin(string(w.index.Records()), w.describe(p))
	w.must(err)
	w.runs[p.record.ID()] = p
	stop()

	w.note("  request %d by %s begins: %s %s %s, check %t, on %s", p.request, p.env["VOLANT_REQUESTED_BY"], p.name(), p.job, p.version, p.checks(), brief(p.hosts))
	w.checkStart(p)
	w.after(recordDelay, func() { w.indexRecord(p) })
	w.after(time.Second+time.Duration(w.durations.IntN(3000))*time.Millisecond, func() { w.finish(p) })
}

// describe returns the run of a process for its record.
func (w *world) describe(p *process) sample.Run {
	n := numberHosts(p.inventory)
	w.recorded++
	run := sample.Run{
		ID: fmt.Sprintf("%s-%08x", p.begun.UTC().Format("20060102-150405"), w.recorded), Begun: p.begun,
		Job: project + "/" + p.job, Request: p.request, Playbook: p.job + ".yml", Directory: p.dir, Commit: filepath.Base(p.dir),
		Check: p.checks(), SkipTags: p.skipTags, Limit: strings.Join(p.options("--limit"), ","), MayHaveNoHosts: p.env[jobenv.MayHaveNoHosts] != "",
		Hosts: p.hosts, AllHosts: n.hosts, Groups: p.inventory.groups(), ExtraVars: digest(p.password),
		Files:     map[string]string{p.job + ".yml": digest(p.version), "ansible.cfg": digest()},
		Variables: map[string]string{}, Inputs: map[string]string{},
	}
	if w.rules.enrolled {
		run.Inventory = datadir.Enrolled
	}
	if text := p.env[record.VariantVariable]; text != "" {
		w.must(json.Unmarshal([]byte(text), &run.Variant))
	}
	for host, e := range p.inventory {
		run.Variables[host] = digest(e.group, e.variables)
	}
	if p.name() == "undo" {
		run.Command = "undo"
		run.Tasks = []sample.Task{{Name: "undo", On: func(host string) sample.Outcome { return sample.Outcome{Is: p.outcomes[host]["undo"]} }}}
		return run
	}
	if p.plan != nil && p.leavesPending() {
		run.Offline = filter(p.hosts, func(host string) bool { return p.reached[host] == nil })
		p.hosts = except(p.hosts, run.Offline)
		run.Hosts = p.hosts
	}

	p.inputs = run.Inputs
	p.noteInputs()
	for _, t := range p.tasks {
		recorded := sample.Task{Name: t.name, Action: t.action, Delegate: t.delegate, On: func(host string) sample.Outcome {
			return sample.Outcome{
				Is: p.outcomes[host][t.name], Input: strings.Join(p.input(t, host), "/"),
				Offline: p.reached[host] == nil && p.leavesPending(), OnlyRestarts: t.name == reload,
			}
		}}
		if t.isCommand() && p.checks() {
			recorded.Unjudged = compile.SkipsCommand
		}
		run.Tasks = append(run.Tasks, recorded)
	}
	return run
}

// input returns the digests of a task and of its arguments.
func (p *process) input(t task, host string) []string {
	return []string{digest(t.name)[:8], digest(t.name, p.wanted[host][t.name])}
}

// noteInputs sets the inputs of the tasks that are not known to be skipped.
func (p *process) noteInputs() {
	readers := map[string][]string{}
	for _, t := range p.tasks {
		for _, host := range p.hosts {
			if outcome := p.outcomes[host][t.name]; outcome == record.Skipped || outcome == record.None {
				continue
			}
			for _, part := range p.input(t, host) {
				readers[part] = append(readers[part], host)
			}
		}
	}

	clear(p.inputs)
	n := numberHosts(p.inventory)
	for part, hosts := range readers {
		p.inputs[part] = n.ranges(hosts)
	}
}

// kill ends a process before it has written anything.
func (w *world) kill(p *process) {
	if p.ended() || p.record == nil {
		return
	}
	w.note("  request %d is killed", p.request)
	w.disturb()
	if p.name() == "undo" && !p.inRollout {
		w.forgetUndo(w.runs[p.args[1]])
	}
	w.must(p.record.Break(string(w.index.Records())))
	w.exit(p)
}

// forgetUndo notes that the undo of a run was killed, or has restored no host.
func (w *world) forgetUndo(run *process) {
	for _, a := range w.attempts[run.job] {
		if a.request == run.request {
			a.undone = false
			a.undoFailed = true
		}
	}
}

func (w *world) exit(p *process) {
	close(p.exited)
	w.indexRecord(p)
}

// staleCode is the exit code of an apply whose plan is stale.
const staleCode = 6

// finish lets a process do all its work.
func (w *world) finish(p *process) {
	if p.ended() {
		return
	}
	defer w.exit(p)
	defer w.measure()()

	if p.plan != nil && w.isStale(p) {
		w.note("  request %d has a stale plan", p.request)
		w.must(p.record.Fail(staleCode, errors.New("the plan is stale")))
		return
	}

	seen, _ := p.visible()
	for group := range strings.FieldsSeq(p.env[jobenv.RequiredGroups]) {
		if len(seen.members(group)) == 0 {
			w.note("  request %d finds the group %s empty", p.request, group)
			w.must(p.record.Fail(1, errors.New("a group has become empty")))
			return
		}
	}

	p.outcomes = map[string]map[string]byte{}
	p.complete = true
	work := w.apply
	if p.name() == "undo" {
		work = w.undo
	}
	lines := work(p)
	p.noteInputs()
	w.note("  request %d ends as %s, with changes on %s", p.request, p.record.ID(), brief(p.changed))

	for p.record.Step() {
	}
	for _, line := range lines {
		p.record.Line(line)
	}
	w.must(p.record.End())
}

// connected returns the machine of a host, or nil if the process has not reached it or has lost it.
func (w *world) connected(p *process, host string) *machine {
	if m := p.reached[host]; m == w.machines[host] && w.reachable(host) {
		return m
	}
	return nil
}

// brief shortens a list of hosts for the log.
func brief(hosts []string) string {
	if len(hosts) > 10 {
		return fmt.Sprintf("%d hosts", len(hosts))
	}
	return fmt.Sprint(hosts)
}
