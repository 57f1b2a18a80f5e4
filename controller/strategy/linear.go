package strategy

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"volant/actions"
	"volant/controller/events"
	"volant/controller/inflight"
	"volant/controller/lang/compile"
	"volant/controller/lang/playbook"
	"volant/controller/task"
	"volant/controller/usererr"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// holdBack is how long the result of a host waits until those of the hosts before it are
// shown.
const holdBack = time.Second

// roundsFrom is the number of hosts from which late results are shown in rounds, each in the order
// of the hosts. A record needs a line with all hosts each time that the order is broken.
const roundsFrom = 100

// crowded is the room of held results from which they keep other hosts from sending theirs.
const crowded = inflight.Limit / 2

// linear runs the play task by task: no host begins a task before all have finished the
// one before.
func (b *batch) linear(ctx context.Context) (int, error) {
	defer unfinishedTasks{b}.trackInterrupted()
	code := CodeOK
	var cur *compile.Step
	for {
		if err := ctx.Err(); err != nil {
			return code, err
		}
		left := b.reachable()
		step, group := nextGroup(b, cur)
		if step == nil {
			return code, nil
		}
		cur = step
		for _, h := range group {
			b.advanceTo(h, step)
		}
		done, fatal, err := b.step(ctx, step, group)
		if err != nil {
			return code, err
		}
		if err := b.includes(ctx, step, done); err != nil {
			return code, err
		}
		b.runner.opt.Ledger.Flush()
		b.failRemaining(left, done, fatal)
		if b.exceedsMaxFail(left, done) {
			code |= failedBreak
		}
		if code != CodeOK && len(b.runner.failed) >= len(left) {
			b.runner.opt.Bus.Event(events.NoHostsRemaining{})
			return code, nil
		}
	}
}

// finished is the outcome of a task on a host.
type finished struct {
	h *host
	o *task.Outcome // may be nil, unless the task includes something or runs once

	failed, unreachable bool
	ignoreErrors        bool
	excused             bool // the host is offline, and no other host depends on its result
}

func finishedWith(h *host, o *task.Outcome) finished {
	return finished{
		h: h, o: o, failed: o.Status == events.Failed, unreachable: o.Status == events.Unreachable,
		ignoreErrors: o.IgnoreErrors, excused: o.Offline && !o.RunOnce,
	}
}

// failRemaining fails all other hosts if an error counts for all, as with
// any_errors_fatal.
func (b *batch) failRemaining(left []*host, done []finished, fatal bool) {
	if !fatal {
		return
	}
	failed := map[*host]bool{}
	bad := false
	for _, d := range done {
		switch {
		case d.failed:
			failed[d.h], bad = true, true
		case d.unreachable:
			bad = bad || !d.excused
		}
	}
	if !bad {
		return
	}
	for _, h := range left {
		if !failed[h] {
			b.runner.failed[h.name] = true
			b.markFailed(h)
		}
	}
}

// exceedsMaxFail ends the play when more hosts failed than max_fail_percentage allows.
func (b *batch) exceedsMaxFail(left []*host, done []finished) bool {
	limit := b.values.MaxFailPercentage
	if limit == nil || len(done) == 0 || len(b.members) == 0 {
		return false
	}
	size := len(b.members)
	if d := b.runner.division; d != nil {
		size = len(d.hosts)
	}
	if float64(len(b.runner.failed))/float64(size) <= *limit/100 {
		return false
	}
	failed := map[*host]bool{}
	for _, d := range done {
		if d.failed {
			failed[d.h] = true
		}
	}
	for _, h := range left {
		if !failed[h] {
			b.runner.failed[h.name] = true
			b.markFailed(h)
		}
	}
	b.runner.opt.Bus.Event(events.NoHostsRemaining{})
	return true
}

// step runs one task on the hosts whose next task it is. fatal says that an error on one
// of them counts for all.
func (b *batch) step(ctx context.Context, step *compile.Step, group []*host) (done []finished, fatal bool, err error) {
	if step.Task.Meta() != "" {
		return b.metaStep(ctx, step, group)
	}
	if b.hostsChanged {
		b.publishPlayHosts()
	}
	begin := time.Now()
	x := b.newExec(step, group[0], nil, nil)
	if x.Vars, err = b.vars.For(ctx, group[0].name, step.Task, step.Keywords.Value(playbook.Environment)); err != nil {
		return nil, false, err
	}
	if b.stepwise {
		yes := false
		if known, next := b.runner.resume.Knows(group[0].name, step); known {
			yes = next
		} else if yes, err = b.confirm(ctx, step, ""); err != nil {
			return nil, false, err
		}
		if !yes {
			return nil, false, nil
		}
	}
	once, err := b.runOnce(ctx, x)
	if err != nil {
		return nil, false, err
	}
	once = once && !x.Rescue // at apply, any of the hosts may be the first that fails
	if once {
		b.forgetNotified(step.Task)
		if earlier := b.runner.division.outcomeOf(step); earlier != nil {
			b.adoptOnce(&running{h: group[0], step: step}, earlier)
			return nil, false, nil
		}
		group = withStandbys(b, x, group)
	}
	for _, h := range group {
		b.runner.resume.ShowFrom(h.name)
	}
	ev, err := b.eventTask(ctx, x)
	if err != nil {
		return nil, false, err
	}
	limit, limitErr := b.limit(ctx, x, once)
	noteThrottle(ev, step, limit)
	ev.Hosts = len(group)
	b.runner.opt.Bus.Event(events.TaskStart{Task: ev})
	if fatal, err = b.anyErrorsFatal(ctx, x, group); err != nil {
		return nil, false, err
	}
	if limitErr != nil { // it is reported below the task's banner
		return nil, false, limitErr
	}
	l := &lockstep{b: b, step: step, ev: ev, limit: limit, begin: begin, once: once}
	done, err = l.run(ctx, group)
	if once {
		b.shareReads(group[0])
		b.runner.division.keep(step, done)
	}
	if err == nil {
		b.runner.opt.Bus.Event(events.StepDone{Task: ev, Hosts: len(group), Wall: time.Since(begin)})
	}
	return done, (fatal || once) && !b.errorsIgnored(step, done), err
}

// bypassesHostLoop reports whether an action, built in or in Python, runs once for all hosts.
func (b *batch) bypassesHostLoop(resolved string) bool {
	spec, ok := actions.Lookup(resolved)
	if python := b.runner.opt.Actions; !ok && python != nil {
		spec, _ = python(resolved)
	}
	return spec.Once
}

// runOnce reports whether the task runs on the first host only.
func (b *batch) runOnce(ctx context.Context, x *task.HostTask) (bool, error) {
	if b.bypassesHostLoop(x.Task.Resolved) {
		return true, nil
	}
	k := x.Step.Keywords.Setting(playbook.RunOnce)
	if k == nil || k.Value == nil {
		return false, nil
	}
	v, _, err := x.Scope(ctx, x.Vars).Render(k.Value)
	if err != nil || v == value.Omit {
		return false, err
	}
	return value.Truth(v), nil
}

// limit is on how many hosts the task runs at once, 0 for all.
func (b *batch) limit(ctx context.Context, x *task.HostTask, once bool) (int, error) {
	limit := b.runner.opt.Forks
	k := x.Step.Keywords.Setting(playbook.Throttle)
	if k == nil || k.Value == nil || once {
		return limit, nil
	}
	v, _, err := x.Scope(ctx, x.Vars).Render(k.Value)
	n := 0
	if err == nil {
		n, err = throttle(v)
	}
	if err != nil {
		return 0, usererr.New(usererr.Generic, k.Pos, "Failed to convert the throttle value to an integer.").Because(err)
	}
	if n > 0 && (limit == 0 || n < limit) {
		limit = n
	}
	return limit, nil
}

// noteThrottle tells callbacks the limit of a task that has the keyword throttle.
func noteThrottle(ev *events.Task, s *compile.Step, limit int) {
	if s.Keywords.Setting(playbook.Throttle) != nil {
		ev.Throttle = limit
	}
}

// throttle is Python's int() of the keyword's value.
func throttle(v any) (int, error) {
	switch v := v.(type) {
	case int64:
		return int(v), nil
	case float64:
		return int(v), nil
	case bool:
		if v {
			return 1, nil
		}
		return 0, nil
	case string:
		n, err := strconv.Atoi(strings.TrimSpace(v))
		if err != nil {
			return 0, &usererr.Error{Msg: "invalid literal for int() with base 10: " + value.Repr(v)}
		}
		return n, nil
	}
	return 0, &usererr.Error{Msg: "int() argument must be a string, a bytes-like object or a real number, not " + value.Repr(value.TypeName(v))}
}

// lockstep is one task while it runs on a group of hosts.
type lockstep struct {
	b     *batch
	step  *compile.Step
	ev    *events.Task
	limit int
	begin time.Time
	once  bool // the hosts after the first are its standbys

	all       []*running
	turn      int       // index in all of the host whose events are shown at once
	lastHeld  int       // the highest index in all of which something was held back
	unordered bool      // the turn no longer counts
	inRounds  bool      // when unordered, events are still held back until the next round
	oldest    time.Time // when the oldest event that is held back came
	// heldRoom is what the results that are held back take of batch.results. crowdedFor is how
	// long the coordinator has been idle while that was too much.
	heldRoom   int
	crowdedFor time.Duration
	done       []finished
	finished   int
	working    int // hosts at work
}

// run starts the task on each host of the group, on as many at once as limit allows, and
// handles their messages until all are done.
func (l *lockstep) run(ctx context.Context, group []*host) ([]finished, error) {
	l.all, l.done = make([]*running, 0, len(group)), make([]finished, 0, len(group))
	l.inRounds = len(group) >= roundsFrom
	next := 0
	tick := time.NewTimer(holdBack)
	defer tick.Stop()
	defer l.b.results.Favor(nil)
	for l.finished < len(group) {
		for next < len(group) && (l.limit == 0 || l.working < l.limit) {
			j := &running{h: group[next], step: l.step, task: l.ev, place: next}
			if l.once && next > 0 {
				j.standbyFor = group[0].name
			}
			l.all = append(l.all, j)
			next++
			o, err := l.b.resumed(j)
			if err != nil {
				return l.done, err
			}
			if o == nil {
				l.b.start(ctx, j, l.begin)
				l.working++
				continue
			}
			if err := l.takeOver(ctx, j, o); err != nil {
				return l.done, err
			}
		}
		if l.unordered && l.inRounds && (l.working == 0 || l.heldRoom >= crowded) { // a round ends early
			if err := l.showHeld(ctx); err != nil {
				return l.done, err
			}
		}
		if l.finished == len(group) {
			break
		}
		waiting, idleSince := l.wait(ctx, next < len(group)), l.favorTurn()
		select {
		case m := <-l.b.msgs:
			waiting.End()
			l.countCrowded(idleSince)
			if m.done != nil {
				l.working--
			}
			if err := l.take(ctx, m); err != nil {
				return l.done, err
			}
		case <-tick.C:
			waiting.End()
			l.countCrowded(idleSince)
			if err := l.showLate(ctx); err != nil {
				return l.done, err
			}
			tick.Reset(holdBack / 4)
		case <-ctx.Done():
			waiting.End()
			return l.done, ctx.Err()
		}
	}
	return l.done, nil
}

// wait measures a wait for the running hosts. queued says that others have yet to start.
func (l *lockstep) wait(ctx context.Context, queued bool) stopwatch.Span {
	switch {
	case !queued:
		return stopwatch.Begin(ctx, stopwatch.Wait, "")
	case l.limit == l.b.runner.opt.Forks:
		return stopwatch.Begin(ctx, stopwatch.Forks, "forks")
	}
	return stopwatch.Begin(ctx, stopwatch.Forks, "throttle")
}

// favorTurn lets the host whose turn it is send its result, which those that are held back wait
// for. It returns the time if they are crowded.
func (l *lockstep) favorTurn() (now time.Time) {
	if l.heldRoom == 0 || l.unordered {
		return now
	}
	l.b.results.Favor(&l.all[l.turn].h.room)
	if l.heldRoom >= crowded {
		now = time.Now()
	}
	return now
}

// countCrowded counts a wait that began at a result of favorTurn.
func (l *lockstep) countCrowded(since time.Time) {
	if !since.IsZero() {
		l.crowdedFor += time.Since(since)
	}
}

// takeOver handles the outcome that a host's task had before the run was interrupted.
func (l *lockstep) takeOver(ctx context.Context, j *running, o *task.Outcome) error {
	for _, ev := range l.b.itemEvents(j, o) {
		if err := l.take(ctx, message{h: j.h, job: j, ev: ev}); err != nil {
			return err
		}
	}
	return l.take(ctx, message{h: j.h, job: j, done: o})
}

// take handles a message of a host. If it is not the host's turn, the message is held
// back.
func (l *lockstep) take(ctx context.Context, m message) error {
	if m.taken != nil {
		close(m.taken)
		return nil
	}
	j := m.job
	if l.unordered && !l.inRounds || !l.unordered && l.turn < len(l.all) && l.all[l.turn] == j {
		if m.turn != nil {
			close(m.turn)
			return nil
		}
		if m.done == nil {
			l.b.runner.opt.Bus.Event(m.ev)
			j.h.room.Release(m.room)
			return nil
		}
		j.done = m.done
		if err := l.end(ctx, j); err != nil {
			return err
		}
		j.h.room.Release(m.room)
		if l.unordered || !j.ended { // it may run again
			return nil
		}
		l.turn++
		return l.catchUp(ctx)
	}
	l.heldRoom += m.room
	j.h.heldRoom += m.room
	l.lastHeld = max(l.lastHeld, j.place)
	if l.oldest.IsZero() {
		l.oldest = time.Now()
	}
	switch {
	case m.done != nil:
		j.done = m.done
	case m.turn != nil:
		j.turn = m.turn
	default:
		j.held = append(j.held, m.ev)
	}
	return nil
}

// catchUp shows the events that were held back of the hosts whose turn has come.
func (l *lockstep) catchUp(ctx context.Context) error {
	for l.turn < len(l.all) {
		j := l.all[l.turn]
		if err := l.show(ctx, j); err != nil {
			return err
		}
		if !j.ended {
			break
		}
		l.turn++
	}
	l.oldest = time.Time{}
	if l.lastHeld > l.turn {
		l.oldest = time.Now()
	}
	return nil
}

// show emits the events that are held back of j, and ends j if it is done.
func (l *lockstep) show(ctx context.Context, j *running) error {
	for _, e := range j.held {
		l.b.runner.opt.Bus.Event(e)
	}
	j.held = nil
	defer j.h.room.Release(j.h.heldRoom)
	l.heldRoom -= j.h.heldRoom
	j.h.heldRoom = 0
	if j.turn != nil {
		close(j.turn)
		j.turn = nil
	}
	if j.done == nil {
		return nil
	}
	return l.end(ctx, j)
}

// showLate stops keeping the order of the hosts if an event was held back for too long, or if the
// order has made hosts send their results one by one for that long.
func (l *lockstep) showLate(ctx context.Context) error {
	late := !l.oldest.IsZero() && time.Since(l.oldest) >= holdBack
	if !l.unordered && (l.limit == 1 || (!late && l.crowdedFor < holdBack)) {
		return nil
	}
	l.unordered = true
	return l.showHeld(ctx)
}

// showHeld shows everything that is held back.
func (l *lockstep) showHeld(ctx context.Context) error {
	for _, j := range l.all[l.turn:] {
		if err := l.show(ctx, j); err != nil {
			return err
		}
	}
	return nil
}

// end completes the task on a host, or starts it again if the task debugger says so.
func (l *lockstep) end(ctx context.Context, j *running) error {
	o := j.done
	o.Timing.Barrier = time.Since(l.begin) - o.Timing.Total
	redo, err := l.b.complete(ctx, j, o)
	if err != nil {
		return err
	}
	j.done = nil
	if redo {
		l.b.runner.resume.KeepRedo(j.h.name, j.seq)
		l.working++
		l.b.start(ctx, j, time.Now())
		return nil
	}
	l.finished++
	j.ended = true
	f := finishedWith(j.h, o)
	if l.step.Task.Include == playbook.NotInclude && !l.once {
		f.o = nil // or the results of all hosts would stay in memory until the step ends
	}
	if j.standbyFor == "" { // an unreachable standby fails no other host
		l.done = append(l.done, f)
	}
	return nil
}

// hasResult reports whether an event shows the result of a sub-task while its task goes on.
func hasResult(e events.Event) bool {
	switch e.(type) {
	case events.Item, events.Retry:
		return true
	}
	return false
}

// start passes the task to a driver, which runs it on the host.
func (b *batch) start(ctx context.Context, j *running, begin time.Time) {
	h := j.h
	exploring, rescuable := h.exploring(), b.rescuable(h) // the driver must not read the cursor
	itemsUnread := j.task.Loop && b.itemsUnread(j)
	if j.step.Splice != nil && j.step.Splice.Flush {
		b.takeNotification(h, j.step)
	}
	postponed := h.postponement.isRunning && inFlush(j.step)
	if ledger := b.runner.opt.Ledger; ledger != nil {
		ledger.Host(h.name).Start(b.ledgerStep(j.step).Task)
	}
	h.busy = true
	b.results.Begin(&h.room)
	j.seq = b.runner.resume.NextSeq(h.name)
	b.runner.opt.Bus.Event(events.HostStart{Host: h.name, Task: j.task})
	say := func(m message) {
		m.h, m.job = h, j
		if m.done != nil || hasResult(m.ev) {
			m.room = h.room.Pass()
		}
		select { // without the lock of ctx, which all hosts share
		case b.msgs <- m:
			return
		default:
		}
		select {
		case b.msgs <- m:
		case <-ctx.Done():
		}
	}
	changed, spansRuns := j.edits, b.runner.playSpansRuns
	h.jobs.Add(1)
	b.reading.Add(1)
	h.working.Store(true)
	b.drivers.do(func() {
		defer h.jobs.Done()
		x := b.runner.tasks.Prepare(b.play, b.vars, j.step, h.name, j.task, func(e events.Event) { say(message{ev: e}) })
		x.Rescue, x.Rescuable, x.Reading = exploring, rescuable, &b.reading
		x.StandbyFor, x.Postponed, x.SpansRuns = j.standbyFor, postponed, spansRuns
		x.Unwritable, x.Room, x.ItemsUnread = b.runner.opt.Unwritable, &h.room, itemsUnread
		x.CaughtUp = func() {
			taken := make(chan struct{})
			say(message{taken: taken})
			select {
			case <-taken:
			case <-ctx.Done():
			}
		}
		x.ChangeInventory = func(o *task.Outcome) (bool, error) {
			turn := make(chan struct{}) // groups list their hosts in the order of the play
			say(message{turn: turn})
			select {
			case <-turn:
				return b.changeInventory(h.name, o)
			case <-ctx.Done():
				return false, ctx.Err()
			}
		}
		x.Seq, x.Edits, x.Journal = j.seq, changed, b.runner.resume.Task(j.step, h.name, j.seq, j.task)
		o := x.Do(ctx, begin)
		h.silent = x.Silent
		if x.Finishes && errors.Is(o.Fatal, context.Canceled) {
			h.late = o
		}
		h.working.Store(ctx.Err() != nil) // an interrupted host is still to be reported
		say(message{done: o})
	})
}
