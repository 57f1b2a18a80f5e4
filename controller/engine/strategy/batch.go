package strategy

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"

	"volant/controller/engine/task"
	"volant/controller/link/inflight"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// batch is a play on some of its hosts. All of it belongs to the coordinator
// but for what exec reads.
type batch struct {
	runner *Runner
	play   *playbook.Play
	values *playbook.Values
	// strategy is the built-in strategy of the play. Finding it searches the project's plugins.
	strategy string
	plan     *compile.Plan
	vars     *vars.Play
	// members are the hosts that the batch began with. hosts are those that the play still
	// selects, which refresh_inventory may change.
	members, hosts []*host
	stillReachable []*host // the result of reachable; nil when it is out of date
	byName         map[string]*host
	all            []string // names of every host of the play's pattern
	// removed counts how often a host was taken out; a rescue takes one back.
	removed map[string]int
	carried []string // failed in other batches or plays
	endPlay bool
	pinned  bool
	// stepwise asks the operator before each task (--step).
	stepwise     bool
	hostsChanged bool // removed changed since variables were told

	notified        map[*playbook.Task]map[string]bool
	allHandlerNames map[*playbook.Task]*handlerNames
	startedRoles    map[*playbook.Role]map[string]bool // hosts on which a task of the role ran
	completedRoles  map[*playbook.Role]map[string]bool

	lastFlush   *compile.Step // the implicit one that ends the play
	ledgerSteps map[*compile.Step]*ledgerStep

	msgs    chan message
	drivers drivers
	results inflight.Budget
	reading sync.WaitGroup // tasks that were started and have yet to read their variables
}

// host is one host of a batch.
type host struct {
	name    string
	place   int // in batch.hosts
	cursor  *compile.Cursor
	busy    bool
	dropped bool          // it is not among batch.hosts
	next    *compile.Step // the step it was moved to before its turn; nil: none
	// pending are notifications by name, in order, until the next flush.
	pending []string
	handled []*playbook.Task // see handlerEnded
	ending  bool             // see flushBeforeEnd
	read    bool             // its variables could be read
	working atomic.Bool
	jobs    sync.WaitGroup // that were given to drivers
	silent  bool           // it did not say that it stopped; belongs to its driver
	late    *task.Outcome  // of a task that finished after an interrupt; belongs to its driver

	room     inflight.Share
	heldRoom int // what its results that are held back take of that

	postponement postponement
}

// message is sent by a driver to the coordinator: an event, or the end of its job. If taken is set it
// has neither, and the driver waits until taken is closed.
type message struct {
	h     *host
	taken chan struct{}
	turn  chan struct{} // closed once the hosts before this one are done with the task
	ev    events.Event
	done  *task.Outcome
	job   *running
	room  int // what the result in it takes of host.room
}

// running is a task on a host in progress.
type running struct {
	turn  chan struct{} // of a message that waits for the host's turn
	h     *host
	step  *compile.Step
	task  *events.Task
	seq   uint32 // of the tasks of the run on the host
	place int    // in lockstep.all
	held  []events.Event
	done  *task.Outcome
	ended bool // done was applied

	standbyFor string // see plan.Binding.StandbyFor

	edits *task.Edits // what the operator changed in the debugger
}

// fewHosts is the number of hosts up to which one processor is enough. Their tasks take as long, and
// use a quarter less CPU time. See docs/adr/0006-one-processor.md.
const fewHosts = 32

// run walks the plan and ends the drivers.
func (b *batch) run(ctx context.Context, walk func(context.Context) (int, error)) (int, error) {
	if few := b.runner.opt.FewHosts; few != nil && len(b.all) <= fewHosts {
		defer few()()
	}
	if expect := b.runner.opt.ExpectHosts; expect != nil {
		expect(len(b.hosts))
	}
	b.drivers.room = b.runner.opt.WaitForRoom
	outer := ctx
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(ctx, b.results.Discard) // the coordinator may be waiting for the terminal
	b.publishPlayHosts()
	b.joinReads()
	defer b.joinReads() // the names of handlers are rendered later
	code, err := walk(ctx)
	stopping := map[*host]bool{}
	if outer.Err() != nil {
		stopping = b.stopping()
	}
	cancel()
	through := make(chan *host, len(stopping))
	for h := range stopping {
		b.drivers.do(func() {
			h.jobs.Wait()
			through <- h
		})
	}
	done := make(chan struct{})
	go func() { // ends when every driver has
		b.drivers.close()
		close(done)
	}()
	for ended := false; !ended; {
		select {
		case <-b.msgs: // what cancelled drivers still say is of no use
		case h := <-through:
			if stopping[h] {
				b.runner.opt.Bus.Event(events.Stopped{Host: h.name, Silent: h.silent})
				delete(stopping, h)
			}
		case <-done:
			ended = true
		}
	}
	for h := range stopping { // those that came last
		b.runner.opt.Bus.Event(events.Stopped{Host: h.name, Silent: h.silent})
	}
	unfinishedTasks{b}.reportLateChanges()
	if err != nil {
		return code, err
	}
	return b.code(code), nil
}

// stopping reports the hosts that were running tasks when the run was interrupted.
func (b *batch) stopping() map[*host]bool {
	out := map[*host]bool{}
	var names []string
	for _, h := range b.members {
		if h.working.Load() {
			out[h] = true
			names = append(names, h.name)
		}
	}
	if len(names) > 0 {
		b.runner.opt.Bus.Event(events.Stopping{Hosts: names})
	}
	return out
}

// code is how the batch ended.
func (b *batch) code(code int) int {
	for _, h := range b.reachable() {
		if b.nextStep(h) == nil {
			b.advanceTo(h, nil) // past the end: what failed on the way counts now
		}
	}
	if code != CodeOK {
		return code
	}
	if len(b.runner.unreachable) > len(b.runner.offline) {
		return CodeUnreachable
	}
	if len(b.carried) > 0 {
		return CodeFailed
	}
	for _, h := range b.members {
		if h.cursor.Failed() {
			return CodeFailed
		}
	}
	return CodeOK
}

// publishPlayHosts updates the magic variables that list the play's hosts.
func (b *batch) publishPlayHosts() {
	v := &vars.Batch{All: b.all, Patterns: b.values.Hosts, Removed: make(map[string]bool, len(b.removed))}
	v.Lost = map[string]bool{}
	for h, n := range b.removed {
		if n > 0 {
			v.Removed[h] = true
		}
	}
	for _, h := range b.hosts {
		v.Hosts = append(v.Hosts, h.name)
	}
	if d := b.runner.division; d != nil { // a task for ansible_play_batch[0] must not run in each turn
		v.Hosts = d.hosts
	}
	for _, name := range v.Hosts {
		if b.runner.failed[name] {
			v.Failed = append(v.Failed, name)
		}
		if b.runner.failed[name] || b.runner.unreachable[name] {
			v.Lost[name] = true
		}
	}
	b.vars.SetBatch(v)
	b.hostsChanged = false
}

// reachable are the hosts that can be reached.
func (b *batch) reachable() []*host {
	if len(b.runner.unreachable) == 0 {
		return b.hosts
	}
	if b.stillReachable != nil {
		return b.stillReachable
	}
	out := make([]*host, 0, len(b.hosts))
	for _, h := range b.hosts {
		if !b.runner.unreachable[h.name] {
			out = append(out, h)
		}
	}
	b.stillReachable = out
	return out
}

// markFailed fails the host where it stands.
func (b *batch) markFailed(h *host) {
	h.cursor.Fail()
	b.remove(h.name)
}

func (b *batch) remove(name string) {
	b.removed[name]++
	b.hostsChanged = true
}

// nextStep returns the host's next step, skipping those that do not apply to it. The cursor stays at
// the last step, so that an external failure is handled by the block of that step.
func (b *batch) nextStep(h *host) *compile.Step {
	c := h.cursor.Clone()
	for {
		s := c.Take()
		if s == nil || !b.passesBy(h, s) {
			return s
		}
	}
}

// advanceTo moves the host to the step that peek returned.
func (b *batch) advanceTo(h *host, s *compile.Step) {
	for next := h.cursor.Take(); next != nil && next != s; next = h.cursor.Take() {
	}
}

// passesBy reports whether the host passes the step without running it.
func (b *batch) passesBy(h *host, s *compile.Step) bool {
	t := s.Task
	switch {
	case h.ending && !inFlush(s):
		return true
	case b.runner.division.leavesOut(s == b.plan.Setup):
		return true
	case s == b.plan.Setup:
		return !b.gathers(h)
	case s.Splice != nil && s.Splice.Flush:
		return !b.notified[t][h.name]
	case t.Implicit && t.Meta() == "flush_handlers":
		if b.runner.aborted[h.name] { // force_handlers does not apply, so its handlers stay due
			return true
		}
		if len(h.pending) > 0 || s == b.lastFlush && b.runner.opt.Ledger != nil && b.runner.opt.Ledger.Host(h.name).Inherits() {
			return false
		}
		for _, hosts := range b.notified {
			if len(hosts) > 0 {
				return false
			}
		}
		return true
	}
	if r := t.Role; r != nil && !t.Handler && r.AllowDuplicates == false && b.completedRoles[b.play.CachedRole(r)][h.name] {
		return true
	}
	return false
}

// gathers reports whether facts are gathered on the host before the play.
func (b *batch) gathers(h *host) bool {
	if h.cursor.ForcedSetup() {
		return true
	}
	if known, next := b.runner.resume.Knows(h.name, b.plan.Setup); known {
		return next
	}
	return b.runner.wantsFacts(b.values, h.name)
}

// wantsFacts reports whether a play and the setting gathering ask for the facts of a host.
func (r *Runner) wantsFacts(v *playbook.Values, host string) bool {
	want := v.GatherFacts
	implied := want == nil || *want
	switch r.opt.Config.String("DEFAULT_GATHERING") {
	case "explicit":
		return want != nil && *want
	case "smart":
		return implied && !r.opt.Store.Gathered(host)
	}
	return implied
}

// Prepare prepares a task on a host.
func (b *batch) newExec(s *compile.Step, h *host, shown *events.Task, emit func(events.Event)) *task.HostTask {
	x := b.runner.tasks.Prepare(b.play, b.vars, s, h.name, shown, emit)
	x.Rescue, x.Rescuable = h.exploring(), b.rescuable(h)
	return x
}

// rescuable is task.HostTask.Rescuable.
func (b *batch) rescuable(h *host) bool {
	return b.runner.opt.Compare != nil && h.cursor != nil && h.cursor.Rescuing()
}

// itemsUnread is task.HostTask.ItemsUnread.
func (b *batch) itemsUnread(j *running) bool {
	mayDebug := j.step.Keywords.Text(playbook.Debugger) != "" || b.debugsFailures()
	return b.runner.opt.Bus.ItemsShownOnce && !mayDebug && !j.h.cursor.Rescuing()
}

// exploring reports whether the host is in a rescue section that only a plan enters.
func (h *host) exploring() bool {
	return h.cursor != nil && h.cursor.Exploring()
}

// eventTask describes a task for callbacks. Its name is rendered in the scope of x.
func (b *batch) eventTask(ctx context.Context, x *task.HostTask) (*events.Task, error) {
	t := x.Task
	ev := &events.Task{
		ID: t.ID, Action: t.ActionName(), Handler: t.Handler, Implicit: t.Implicit,
		Loop:    value.Truth(t.Keywords.Value(playbook.Loop)),
		NoItems: emptyLoop(t),
		Include: t.Include != playbook.NotInclude,
		Source:  t,
	}
	name, known := b.runner.named.of(t)
	if raw := t.Keywords.Value(playbook.Name); raw != nil && x.Vars != nil && !known {
		v, _, err := x.Scope(ctx, x.Vars).RenderReplacing(raw)
		var secret *template.UnreadableSecret
		switch {
		case errors.As(err, &secret):
			return nil, playbook.KeywordError(playbook.Name, value.PosOf(raw), secret.Cause)
		case err == nil && v != nil && v != value.Omit:
			name = value.Str(v)
		case err == nil:
			name = ""
		}
		if err == nil {
			b.runner.named[t] = name
		}
	}
	x.TellWarnings()
	ev.Name, ev.Bare, ev.Templated = t.Title(name, true), name, name != t.RawName()
	if ev.Bare == "" {
		ev.Bare = ev.Name
	} else if t.Role != nil {
		ev.Bare = name
	}
	if t.Pos.File != "" {
		ev.Path = fmt.Sprintf("%s:%d", t.Pos.File, t.Pos.Line)
	} else if p := b.play.Pos; p.File != "" { // of a task that nobody wrote, such as the check of a role's arguments
		ev.Path = fmt.Sprintf("%s:%d", p.File, p.Line)
	}
	kw := x.Step.Keywords
	if d := kw.Value(playbook.DelegateTo); value.Truth(d) {
		ev.DelegateTo = value.Str(d) // as written: each item may have another
	}
	if k := kw.Setting(playbook.CheckMode); k != nil {
		ev.Check = value.Truth(k.Value)
	} else {
		ev.Check = b.runner.opt.Check
	}
	if b.runner.opt.Check {
		ev.Unjudged, _ = b.runner.checkMode.Unjudged(t, kw)
	}
	if k := kw.Setting(playbook.NoLog); k != nil && k.Value != nil {
		ev.NoLogSet = value.Truth(k.Value)
		ev.NoLog = k.Value == true
	}
	ev.Register = strings.Join(t.RegisteredNames(), ", ")
	if t.Role != nil {
		ev.Role = t.Role.FullName(true)
	}
	args := t.Args
	ev.Args = func() string {
		var parts []string
		for k, v := range args.All() {
			parts = append(parts, value.Str(k)+"="+value.Str(v))
		}
		return strings.Join(parts, ", ")
	}
	return ev, nil
}

func shuffle(s []string) {
	rand.Shuffle(len(s), func(i, j int) { s[i], s[j] = s[j], s[i] })
}

func (r *Runner) compile(p *playbook.Play) (*compile.Plan, error) {
	return compile.Compile(r.opt.Loader, p, r.opt.Compile)
}

func emptyLoop(t *playbook.Task) bool {
	v := t.Keywords.Value(playbook.Loop)
	return v != nil && !value.Truth(v)
}
