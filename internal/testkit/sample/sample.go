// Package sample creates records of fictitious runs, for tests, benchmarks and screenshots of the
// server's pages. It writes them with the recorder of real runs.
package sample

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/filelock"
	"volant/internal/py/value"
)

// Run is a run of a playbook.
type Run struct {
	ID        string // made of Begun if empty
	Begun     time.Time
	Playbook  string // site.yml
	Inventory string // inventory
	Command   string // playbook
	Job       string
	Request   int64
	Variant   record.Variant
	Directory string // /srv/infra
	Who       string // ana
	Machine   string // control1
	Key       string // fingerprint of the controller's
	Commit    string
	Limit     string
	Check     bool
	SkipTags  []string
	Hosts     []string
	Others    []string // hosts of the inventory on which it does not run
	// AllHosts replaces Others. It has the whole inventory in its order, so Groups and Variables
	// can cover hosts on which the run does not run.
	AllHosts []string
	// Offline has the hosts that an apply leaves out; see record.Hosts.
	Offline []string
	// Unfinished is as in events.Stats.
	Unfinished []string
	// MayHaveNoHosts is as in record.Recorder.
	MayHaveNoHosts bool
	// ExtraVars is a digest of the variables of -e.
	ExtraVars string
	Groups    map[string][]string
	Tasks     []Task
	Facts     func(host string) map[string]string // of a first task that gathers them; nil for none
	Packages  func(host string) map[string]string // names with versions; nil for none
	// Files has the digests of the files that the run read, and Variables those of the hosts'
	// inventory variables. They are compared between runs with the same Key.
	Files     map[string]string
	Variables map[string]string
	// Inputs is record.Files.Inputs. With it, Variables are portable too.
	Inputs map[string]string
	Lines  []record.Line // further ones, before the end
}

// Task is a task of the run's only play.
type Task struct {
	Name   string
	Action string // command
	Path   string // site.yml:N
	Took   time.Duration
	// On is what happens on a host; nil for nothing to do.
	On func(host string) Outcome
	// Unjudged says that check mode cannot tell what the task would do.
	Unjudged string
	Delegate string // as in delegate_to
}

// Outcome is what a task did on a host.
type Outcome struct {
	Is      byte   // as in records; 0 is ok, and record.None leaves the host out
	Message string // also of an error
	File    string // that was changed, from Before to After
	Before  string
	After   string
	Input   string // see events.Outcome
	By      *events.Cause
	Offline bool // see events.Counts
	Rescued bool // of a failure
	// OnlyRestarts is as in events.Outcome.
	OnlyRestarts bool
	// Fields are further fields of the result.
	Fields map[string]any
}

// ActiveRun is a run in progress.
type ActiveRun struct {
	run   Run
	r     *record.Recorder
	bus   *events.Bus
	stats *events.Stats
	took  time.Duration
	next  int
	gone  map[string]bool // failed or unreachable hosts
}

// Write writes the record of a whole run, and returns its name.
func Write(dir string, run Run) (string, error) {
	g, err := Begin(dir, run)
	if err != nil {
		return "", err
	}
	for g.Step() {
	}
	return g.r.ID(), g.End()
}

// Begin starts the record of a run in progress, which is then written task by task.
func Begin(dir string, run Run) (*ActiveRun, error) {
	defaults(&run)
	g := &ActiveRun{run: run, stats: events.NewStats(), gone: map[string]bool{}}
	g.r = record.New(record.Run{
		ID: run.ID, Begun: run.Begun, Command: cmp.Or(run.Command, "playbook"), Args: []string{run.Playbook}, User: run.Who, Machine: run.Machine, Dir: run.Directory,
		Release: "sample", Job: run.Job, Request: run.Request, Variant: run.Variant, Controller: run.Key,
	}, &record.Secrets{})
	g.r.Elapsed = func() time.Duration { return g.took }
	g.r.MayHaveNoHosts = run.MayHaveNoHosts
	if err := g.r.Open(dir); err != nil {
		return nil, err
	}
	inventory, placed := slices.Concat(run.Hosts, run.Others), run.Hosts
	if run.AllHosts != nil {
		inventory, placed = run.AllHosts, run.AllHosts
	}
	place := map[string]int{}
	for i, h := range placed {
		place[h] = i
	}
	groups := map[string]string{}
	for name, hosts := range run.Groups {
		var members []int
		for _, h := range hosts {
			if i, ok := place[h]; ok {
				members = append(members, i)
			}
		}
		if len(members) > 0 {
			groups[name] = record.Ranges(members)
		}
	}
	members := map[string][]int{}
	for h, digest := range run.Variables {
		members[digest] = append(members[digest], place[h])
	}
	variables := map[string]string{}
	for digest, list := range members {
		variables[digest] = record.Ranges(list)
	}
	var portable map[string]string
	if run.Inputs != nil {
		portable = variables
	}
	g.r.Line(&record.Hosts{
		HostVariables: variables, PortableVariables: portable, Variables: run.ExtraVars, Offline: run.Offline,
		Playbooks: []string{run.Playbook}, Inventory: []string{run.Inventory}, Hosts: inventory, Groups: groups, Check: run.Check, Limit: run.Limit,
		Tags: []string{"all"}, SkipTags: run.SkipTags, Shown: record.Shown{Callback: "default", Columns: 79},
	})
	if run.Commit != "" {
		g.r.Line(&record.Source{Commit: run.Commit, Branch: "main"})
	}
	g.bus = events.NewBus(g.r)
	g.bus.Event(events.PlaybookStart{Path: run.Playbook})
	g.bus.Event(events.PlayStart{Play: &events.Play{Name: "Everything", Strategy: "linear", Hosts: run.Hosts, Check: run.Check}})
	if run.Facts != nil {
		g.gather("Gathering Facts", "setup", func(h string) *value.Dict {
			d := value.NewDict(0)
			for k, v := range run.Facts(h) {
				d.Set("ansible_"+k, v)
			}
			return d
		})
	}
	if run.Packages != nil {
		g.gather("Read which packages there are", "package_facts", func(h string) *value.Dict {
			all := value.NewDict(0)
			for name, version := range run.Packages(h) {
				all.Set(name, value.ListOf(value.DictOf("name", name, "version", version)))
			}
			return value.DictOf("packages", all)
		})
	}
	return g, nil
}

func defaults(run *Run) {
	set := func(s *string, to string) {
		if *s == "" {
			*s = to
		}
	}
	set(&run.Playbook, "site.yml")
	set(&run.Inventory, "inventory")
	set(&run.Directory, "/srv/infra")
	set(&run.Who, "ana")
	set(&run.Machine, "control1")
	if run.Begun.IsZero() {
		run.Begun = time.Now()
	}
	set(&run.ID, fmt.Sprintf("%s-%08x", run.Begun.UTC().Format("20060102-150405"), uint32(run.Begun.Nanosecond())))
}

// task makes the next task.
func (g *ActiveRun) task(name, action, path string) *events.Task {
	g.next++
	return &events.Task{ID: uint64(g.next), Name: name, Action: action, Path: path, Check: g.run.Check}
}

func (g *ActiveRun) gather(name, action string, facts func(host string) *value.Dict) {
	t := g.task(name, action, g.run.Playbook+":1")
	g.bus.Event(events.TaskStart{Task: t})
	for _, h := range g.run.Hosts {
		g.stats.Host(h).OK++
		g.bus.Event(events.Result{Host: h, Task: t, Outcome: &events.Outcome{Value: value.DictOf("changed", false, "ansible_facts", facts(h))}})
	}
	g.took += 300 * time.Millisecond
	g.bus.Event(events.StepDone{Task: t, Hosts: len(g.run.Hosts), Wall: 300 * time.Millisecond})
}

// Step runs the next task on all hosts; it returns false after the last one.
func (g *ActiveRun) Step() bool {
	if len(g.run.Tasks) == 0 {
		return false
	}
	step := g.run.Tasks[0]
	g.run.Tasks = g.run.Tasks[1:]
	if step.Action == "" {
		step.Action = "command"
	}
	if step.Path == "" {
		step.Path = fmt.Sprintf("%s:%d", g.run.Playbook, 3*g.next+4)
	}
	if step.Took == 0 {
		step.Took = 50 * time.Millisecond
	}
	t := g.task(step.Name, step.Action, step.Path)
	t.Unjudged, t.DelegateTo = step.Unjudged, step.Delegate
	g.bus.Event(events.TaskStart{Task: t})
	n := 0
	for _, h := range g.run.Hosts {
		if g.gone[h] {
			continue
		}
		var o Outcome
		if step.On != nil {
			o = step.On(h)
		}
		if o.Is == record.None {
			continue
		}
		n++
		g.bus.Event(events.Result{Host: h, Task: t, Outcome: g.outcome(h, o, step.Took)})
	}
	g.took += step.Took
	g.bus.Event(events.StepDone{Task: t, Hosts: n, Wall: step.Took})
	return true
}

func (g *ActiveRun) outcome(host string, o Outcome, took time.Duration) *events.Outcome {
	v := value.DictOf("changed", o.Is == record.Changed)
	for key, field := range o.Fields {
		v.Set(key, field)
	}
	if o.Message != "" {
		v.Set("msg", o.Message)
	}
	if o.File != "" {
		v.Set("mode", "0644")
		v.Set("diff", value.DictOf("before", o.Before, "after", o.After, "before_header", o.File, "after_header", o.File))
	}
	out := &events.Outcome{Value: v, Timing: events.Timing{Total: took}, Input: o.Input, ChangedBy: o.By, OnlyRestarts: o.OnlyRestarts}
	count := g.stats.Host(host)
	switch o.Is {
	case record.Failed:
		out.Status = events.Failed
		if o.Rescued {
			out.Rescued = true
			count.Rescued++
			break
		}
		count.Failed++
		g.gone[host] = true
	case record.Unreachable:
		out.Status = events.Unreachable
		v.Set("unreachable", true)
		count.Unreachable++
		count.Offline, out.Offline = o.Offline, o.Offline
		g.gone[host] = true
	case record.Skipped:
		out.Status = events.Skipped
		count.Skipped++
	case record.Changed:
		count.OK++
		count.Changed++
	default:
		count.OK++
	}
	return out
}

// ID is the name of the run.
func (g *ActiveRun) ID() string { return g.r.ID() }

// Line adds a line to the record.
func (g *ActiveRun) Line(l record.Line) { g.r.Line(l) }

// End ends the run.
func (g *ActiveRun) End() error {
	if g.run.Files != nil {
		g.r.Line(&record.Files{Files: g.run.Files, Inputs: g.run.Inputs})
	}
	for _, l := range g.run.Lines {
		g.r.Line(l)
	}
	g.stats.Unfinished = g.run.Unfinished
	g.bus.Event(events.StatsReady{Stats: g.stats})
	code := 0
	for h := range g.gone {
		if g.stats.Host(h).Failed > 0 {
			code = 2
		} else if code == 0 && (!g.stats.Host(h).Offline || len(g.gone) == len(g.stats.Hosts())) {
			code = 4
		}
	}
	return g.r.Close(code, g.stats, nil, "")
}

// Fail ends the run with an error, before any host has a result.
func (g *ActiveRun) Fail(code int, err error) error { return g.r.Close(code, nil, err, "") }

// Interrupt ends the run during a task of which no host has a result.
func (g *ActiveRun) Interrupt() error {
	g.bus.Event(events.TaskStart{Task: g.task("Wait", "command", g.run.Playbook+":1")})
	g.stats.Unfinished = g.run.Unfinished
	return g.r.Close(99, g.stats, nil, record.StateInterrupted)
}

// Break stops writing as if the process had died, so the record is incomplete.
func (g *ActiveRun) Break(dir string) error {
	path := record.Dir(dir).Path(g.r.ID())
	if err := g.End(); err != nil {
		return err
	}
	if err := awaitUnlock(path); err != nil {
		return err
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if len(b) < 100 {
		return errors.New("this record is too short to be broken off")
	}
	return os.WriteFile(path, b[:len(b)-40], 0o600) // inside the last segment
}

// awaitUnlock waits for the lock of a closed record. A process that the test is starting at that
// moment shares it until it executes its program.
func awaitUnlock(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(filelock.LockShared(f), f.Close())
}

// Names are the names of n hosts, such as web1.
func Names(prefix string, n int) []string {
	out := make([]string, n)
	for i := range out {
		out[i] = fmt.Sprintf("%s%d", strings.TrimSpace(prefix), i+1)
	}
	return out
}
