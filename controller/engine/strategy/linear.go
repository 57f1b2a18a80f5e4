package strategy

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"volant/actions"
	"volant/controller/engine/task"
	"volant/controller/link/inflight"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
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
