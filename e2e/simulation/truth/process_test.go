package truth

import (
	"cmp"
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

	"volant/controller/change/plan"
	"volant/controller/record"
	"volant/controller/server/datadir"
	"volant/controller/server/model"
	"volant/controller/server/osuser"
	"volant/e2e/simulation"
	"volant/internal/jobenv"
	"volant/internal/testkit/sample"
	"volant/wire"
)

// process is a simulated run. It connects to its hosts when it begins, and writes when it ends.
type process struct {
	*command
	request int64
	exited  chan struct{}

	begun    time.Time
	prompted bool // by the user or by a hint, and not by the server's own doubts
	compares bool // it only looks for drift behind pending changes, which stay
	record   *sample.ActiveRun
	reached  map[string]*machine        // when it began
	baseKnew map[*machine]bool          // those of them of which base had had a sign
	rollback bool                       // it applies a rollback that a user has requested
	wanted   map[string]files           // by host
	outcomes map[string]map[string]byte // by host and task
	changed  []string                   // the hosts that it has changed, or would change
	complete bool                       // it has ended, and no host has failed or was lost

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

	c, err := parseCommand(cmd, passed.Texts, s.inventory)
	if err := errors.Join(err, passed.Close()); err != nil {
		s.t.Errorf("expected a valid command, got %q: %v", cmd.Args, err)
		return nil, err
	}
	if c.env["VOLANT_REQUEST"] == "" {
		return func() error { return nil }, s.answer(c, cmd.Stdout)
	}

	p := &process{command: c, exited: make(chan struct{})}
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
		p.wanted[host] = render(p.job, p.version, host, seen, p.password)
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
		Check: p.checks(), Limit: strings.Join(p.options("--limit"), ","), MayHaveNoHosts: p.env[jobenv.MayHaveNoHosts] != "",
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

	for _, task := range tasks[p.job] {
		name := digest(task)[:8]
		input := func(host string) string { return digest(task, p.wanted[host][task]) }
		readers := map[string][]string{name: p.hosts}
		for _, host := range p.hosts {
			readers[input(host)] = append(readers[input(host)], host)
		}
		for part, hosts := range readers {
			run.Inputs[part] = n.ranges(hosts)
		}
		run.Tasks = append(run.Tasks, sample.Task{Name: task, Action: "template", On: func(host string) sample.Outcome {
			return sample.Outcome{Is: p.outcomes[host][task], Input: name + "/" + input(host), Offline: p.reached[host] == nil && p.leavesPending()}
		}})
	}
	return run
}

// kill ends a process before it has written anything.
func (w *world) kill(p *process) {
	if p.ended() || p.record == nil {
		return
	}
	w.note("  request %d is killed", p.request)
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

	if p.plan != nil && p.isStale() {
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

// differences returns the tasks that would change a machine.
func (p *process) differences(host string, m *machine) []string {
	return filter(tasks[p.job], func(task string) bool {
		text, exists := m.files[p.job][task]
		return !exists || text != p.wanted[host][task]
	})
}

// apply runs a playbook, and returns the lines that its record gets besides the outcomes.
func (w *world) apply(p *process) []record.Line {
	var readers []string
	var lines []record.Line
	machines := map[string]string{}
	for _, host := range p.hosts {
		p.outcomes[host] = map[string]byte{}
		m := w.connected(p, host)
		if present := w.machines[host]; present != nil && !p.compares {
			otherVersion := present.files[p.job].version() != p.version
			repeats := present.lastWord[p.job] && otherVersion && p.version == w.head[p.job] // as after each commit
			present.lastWord[p.job] = p.checks() && (p.prompted || repeats) && (m == nil || otherVersion)
		}
		if m == nil {
			p.outcomes[host][release] = record.Unreachable
			p.complete = p.complete && p.reached[host] == nil && p.leavesPending()
			continue
		}

		machines[host] = m.id
		m.seenBy[p.job] = true
		if p.rollback {
			m.missedRollbacks[p.job]--
		}
		if p.version.is(broken) && !p.checks() {
			p.outcomes[host][release] = record.Failed
			p.complete = false
			continue
		}

		readers = append(readers, host)
		differences := p.differences(host, m)
		for _, task := range differences {
			p.outcomes[host][task] = record.Changed
		}
		if len(differences) > 0 {
			p.changed = append(p.changed, host)
		}
		if len(differences) > 0 && !p.checks() {
			w.checkWrite(p, host, m)
			if !w.omitsChanges {
				lines = append(lines, p.fileChanges(host, m, differences)...)
			}
			m.before[p] = m.files[p.job]
			w.write(m, p.job, p.wanted[host])
		}
		if !p.checks() {
			lines = append(lines, p.reload(host, m, len(differences) > 0)...)
		}
	}

	reads, err := p.reads(readers, machines)
	w.must(err)
	if p.name() == "plan" {
		return []record.Line{reads, &record.Plan{Data: p.makePlan().Encode()}}
	}
	return append(lines, reads)
}

// fileChanges returns the lines that record what some tasks are about to write to a machine.
func (p *process) fileChanges(host string, m *machine, changing []string) (lines []record.Line) {
	var id uint64
	for _, task := range tasks[p.job] {
		id++
		if !slices.Contains(changing, task) {
			continue
		}

		c := wire.Change{Kind: wire.ChangeFile, Name: "/" + p.job + "/" + task, After: digest(p.wanted[host][task])}
		if text, exists := m.files[p.job][task]; exists {
			c.Before = digest(text)
		}
		lines = append(lines, &record.Changes{Task: id, Host: host, Changes: []wire.Change{c}})
	}
	return lines
}

// reload runs the handler that every task notifies, and returns the lines about it.
func (p *process) reload(host string, m *machine, notified bool) []record.Line {
	line := &record.Due{Hosts: []string{host}}
	inherited := p.due[host] != nil && p.due[host].HasHandlers()
	if notified || inherited {
		m.unloaded[p.job] = m.reloadFails
	}
	if (notified || inherited) && m.reloadFails {
		p.outcomes[host][tasks[p.job][len(tasks[p.job])-1]] = record.Failed
		p.complete = false
		line.FollowUps = []record.FollowUp{{Handlers: []string{"reload"}}}
	}

	if p.env[record.DueVariable] == "" {
		return nil
	}
	return []record.Line{line}
}

func (p *process) makePlan() *plan.Plan {
	report := plan.Report{Run: p.record.ID(), Created: p.begun}
	entries := map[[2]string][]string{} // hosts, by task and content
	for _, host := range p.hosts {
		if p.reached[host] == nil && p.leavesPending() {
			report.Pending = append(report.Pending, host)
			continue
		}
		report.Hosts = append(report.Hosts, host)
		if p.outcomes[host][release] == record.Unreachable {
			report.Failures = append(report.Failures, plan.Failure{Hosts: []string{host}, Message: "The host was lost.", Unreachable: true})
			continue
		}
		for task := range p.outcomes[host] {
			key := [2]string{task, digest(p.wanted[host][task])}
			entries[key] = append(entries[key], host)
		}
	}

	byTask := func(a, b [2]string) int { return cmp.Or(cmp.Compare(a[0], b[0]), cmp.Compare(a[1], b[1])) }
	for _, key := range slices.SortedFunc(maps.Keys(entries), byTask) {
		report.Entries = append(report.Entries, plan.Entry{Class: plan.ClassChange, Task: plan.Task{ID: key[0], Name: key[0]}, Args: key[1], Hosts: entries[key]})
	}
	return &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{p.job + ".yml"}}, Report: report}
}

// isStale reports whether an apply would make other changes than those of its plan.
func (p *process) isStale() bool {
	planned := map[string][]string{}
	for _, e := range p.plan.Report.Entries {
		for _, host := range e.Hosts {
			planned[host] = append(planned[host], e.Task.ID+e.Args)
		}
	}

	for host, m := range p.reached {
		var needed []string
		for _, task := range p.differences(host, m) {
			needed = append(needed, task+digest(p.wanted[host][task]))
		}
		hasOthers := len(except(needed, planned[host])) > 0
		lacksSome := len(needed) < len(planned[host]) && !p.has("--continue")
		if hasOthers || lacksSome {
			return true
		}
	}
	return false
}

// undo restores the files that a run has changed, or leaves a host alone if one has changed again.
func (w *world) undo(p *process) (lines []record.Line) {
	run := w.runs[p.args[1]]
	departed := setOf(p.lines(p.env[jobenv.DepartedHosts]))
	for _, host := range p.hosts {
		_, listed := p.inventory[host]
		result := &record.Undone{Run: run.record.ID(), Host: host}
		var outcome byte
		switch m := w.connected(p, host); {
		case departed[host] || !listed:
			result.State = record.HostDeparted
		case m == nil:
			result.State = record.HostUndoFailed
			result.Offline = p.reached[host] == nil
			outcome = record.Unreachable
		default:
			result.State = w.undoOn(m, run, host)
			outcome = record.Failed
		}
		if result.State == record.HostLeftAlone {
			result = sample.LeftAlone(result.Run, host)
		}
		if result.State == record.HostUndone {
			outcome = record.Changed
			p.changed = append(p.changed, host)
		}
		p.outcomes[host] = map[string]byte{"undo": outcome}
		lines = append(lines, result)
	}
	if len(p.changed) == 0 && !p.inRollout {
		w.forgetUndo(run)
	}
	return lines
}

func (w *world) undoOn(m *machine, run *process, host string) record.UndoState {
	before, hasData := m.before[run]
	if !hasData {
		return record.HostNotUndoable
	}

	next := maps.Clone(m.files[run.job])
	for task := range run.outcomes[host] {
		text, existed := before[task]
		switch {
		case next[task] != run.wanted[host][task] && next[task] != text:
			return record.HostLeftAlone
		case existed:
			next[task] = text
		default:
			delete(next, task)
		}
	}
	w.write(m, run.job, next)
	return record.HostUndone
}

// brief shortens a list of hosts for the log.
func brief(hosts []string) string {
	if len(hosts) > 10 {
		return fmt.Sprintf("%d hosts", len(hosts))
	}
	return fmt.Sprint(hosts)
}
