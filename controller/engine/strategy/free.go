package strategy

import (
	"cmp"
	"context"
	"slices"
	"time"

	"volant/controller/engine/task"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// freeRun is the free strategy on a batch. It goes in rounds: each host that is idle is given its next
// task, and waits for a fork where all are used. Results take effect after the round, so that a
// failure never keeps a task from the hosts whose turn comes later in the round.
type freeRun struct {
	b         *batch
	working   int
	throttled map[*compile.Step]int // hosts at work on a step
	ended     []message             // results that take effect after the round
	endedRoom int                   // what they take of batch.results
	since     time.Time             // when the first of them came

	left  []*host // who takes part in the round
	begin int     // whose turn is the first of it
	turn  int     // how many had theirs
}

// free lets every host go through the plan independently. With pinned set, a host that has started
// keeps its fork until it has finished, and no host waits for a fork. If a step is throttled, the next
// round begins at the host that had to wait; hosts that keep their forks are always considered first.
func (b *batch) free(ctx context.Context) (int, error) {
	defer unfinishedTasks{b}.trackInterrupted()
	if b.values.MaxFailPercentage != nil {
		b.runner.tasks.Report().Note("Using max_fail_percentage with the free strategy is not supported, as tasks are executed independently on each host")
	}
	f := &freeRun{b: b, throttled: map[*compile.Step]int{}}
	last := 0
	begun := map[*host]bool{}
	limit := b.runner.opt.Forks
	for {
		f.left = b.reachable()
		if len(b.hosts) < len(b.members) { // the tasks that dropped hosts have started are waited for
			f.left = slices.Concat(f.left, slices.DeleteFunc(slices.Clone(b.members), func(h *host) bool { return !h.dropped || !h.busy }))
		}
		if len(f.left) == 0 {
			b.runner.opt.Bus.Event(events.NoHostsRemaining{})
			return CodeOK, nil
		}
		work, moved, meta := false, false, false
		allPinned := false // as of the last step, each fork belongs to a host
		waits := -1
		f.begin = last % len(f.left)
		for f.turn = range f.left {
			at := (f.begin + f.turn) % len(f.left)
			h := f.left[at]
			if first, ok := b.runner.resume.Next(); ok && first != h.name && b.byName[first] != nil {
				work = true // in the order it was done before
				continue
			}
			if h.busy {
				work = true
				continue
			}
			full := limit > 0 && f.working >= limit
			mustWait := full && (b.pinned || waits >= 0)
			if b.pinned && limit > 0 && !begun[h] && !mustWait {
				allPinned = allPinned || b.active(begun) >= limit
				mustWait = allPinned
			}
			if mustWait { // for hosts that have work
				work = true
				continue
			}
			s := h.next
			if s == nil {
				s = b.nextStep(h)
			}
			if s == nil || h.dropped {
				continue
			}
			work = true
			if waits >= 0 && f.atConstantThrottle(s) {
				continue
			}
			allPinned = false
			begun[h], moved = true, true
			started, throttled, err := f.step(ctx, s, h)
			switch {
			case err != nil:
				return CodeOK, err
			case throttled && waits < 0:
				waits = at
			case !started && !throttled:
				meta = true
			}
		}
		if !work {
			return CodeOK, nil
		}
		if waits >= 0 {
			last = waits
		}
		if f.working == 0 && len(f.ended) == 0 {
			if name, ok := b.runner.resume.Next(); ok && !moved {
				return CodeOK, b.runner.resume.AnotherWay(name)
			}
			continue
		}
		if len(f.ended) == 0 && !meta {
			if err := f.wait(ctx); err != nil {
				return CodeOK, err
			}
		}
		f.gather(ctx)
		if err := f.finish(ctx); err != nil {
			return CodeOK, err
		}
	}
}

// active removes the hosts that have finished from begun, and counts the others.
func (b *batch) active(begun map[*host]bool) int {
	for h := range begun {
		gone := b.runner.unreachable[h.name] || h.dropped
		if !h.busy && (gone || b.nextStep(h) == nil) {
			delete(begun, h)
		}
	}
	return len(begun)
}

// atConstantThrottle reports whether a step is known, without a host's variables, to have as many
// hosts as it may.
func (f *freeRun) atConstantThrottle(s *compile.Step) bool {
	limit, isNumber := s.Keywords.Value(playbook.Throttle).(int64)
	return isNumber && limit > 0 && int64(f.throttled[s]) >= limit
}

// take handles a message: events are shown at once, results after the round.
func (f *freeRun) take(m message) {
	switch {
	case m.taken != nil:
		close(m.taken)
	case m.turn != nil:
		close(m.turn)
	case m.done == nil:
		f.b.runner.opt.Bus.Event(m.ev)
		m.h.room.Release(m.room)
	default:
		f.working--
		f.throttled[m.job.step]--
		if len(f.ended) == 0 {
			f.since = time.Now()
		}
		f.ended = append(f.ended, m)
		f.endedRoom += m.room
	}
}

// wait takes the next message, and those that came with it.
func (f *freeRun) wait(ctx context.Context) error {
	defer stopwatch.Begin(ctx, stopwatch.Wait, "").End()
	select {
	case m := <-f.b.msgs:
		f.take(m)
	case <-ctx.Done():
		return ctx.Err()
	}
	for {
		select {
		case m := <-f.b.msgs:
			f.take(m)
		default:
			return nil
		}
	}
}

// gatherPerHost is how long a result waits for others, for each host of a large batch.
const gatherPerHost = 10 * time.Microsecond

// gather lets more results arrive. A round takes time for each host, and so does a line of the
// record, so a round for each result would take time with the square of the hosts.
func (f *freeRun) gather(ctx context.Context) {
	if len(f.left) < roundsFrom || len(f.ended) == 0 {
		return
	}
	defer stopwatch.Begin(ctx, stopwatch.Wait, "").End()
	deadline := f.since.Add(time.Duration(len(f.left)) * gatherPerHost)
	late := time.NewTimer(time.Until(deadline))
	defer late.Stop()
	for f.working > len(f.ended) && f.endedRoom < crowded { // at least half of the hosts keep working
		select {
		case m := <-f.b.msgs:
			f.take(m)
		case <-late.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// sortByStepAndHost orders results so that the record needs one line for each step.
func sortByStepAndHost(results []message) {
	slices.SortFunc(results, func(x, y message) int {
		return cmp.Or(cmp.Compare(x.job.task.ID, y.job.task.ID), cmp.Compare(x.h.place, y.h.place))
	})
}

// fork waits until a fork is free. A round of many hosts may take long: then the others
// are given their next steps, and what ended takes effect before the round is over.
func (f *freeRun) fork(ctx context.Context) error {
	defer stopwatch.Begin(ctx, stopwatch.Forks, "forks").End()
	late := time.NewTimer(holdBack)
	defer late.Stop()
	for limit := f.b.runner.opt.Forks; limit > 0 && f.working >= limit; {
		select {
		case m := <-f.b.msgs:
			f.take(m)
		case <-late.C:
			late.Reset(holdBack)
		case <-ctx.Done():
			return ctx.Err()
		}
		if f.endedRoom >= crowded || (len(f.ended) > 0 && time.Since(f.since) >= holdBack) {
			f.giveSteps()
			if err := f.finish(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// giveSteps moves the hosts whose turn is still to come to their next steps.
func (f *freeRun) giveSteps() {
	for i := f.turn + 1; i < len(f.left); i++ {
		h := f.left[(f.begin+i)%len(f.left)]
		if h.busy || h.next != nil || h.dropped {
			continue
		}
		if h.next = f.b.nextStep(h); h.next != nil {
			f.b.advanceTo(h, h.next)
		}
	}
}

// finish lets the results take effect, and then what they include: once for all hosts
// that include the same.
func (f *freeRun) finish(ctx context.Context) error {
	ended := f.ended
	f.ended, f.endedRoom = nil, 0
	if len(f.left) >= roundsFrom {
		sortByStepAndHost(ended)
	}
	var steps []*compile.Step
	done := map[*compile.Step][]finished{}
	for _, m := range ended {
		if err := f.b.apply(m.job, m.done); err != nil {
			return err
		}
		m.h.room.Release(m.room)
		if done[m.job.step] == nil {
			steps = append(steps, m.job.step)
		}
		done[m.job.step] = append(done[m.job.step], finishedWith(m.h, m.done))
	}
	f.b.runner.opt.Ledger.Flush()
	for _, s := range steps {
		if err := f.b.includes(ctx, s, done[s]); err != nil {
			return err
		}
	}
	return nil
}

// step runs a host's next step; started says that its driver works on it,
// throttled that as many hosts as may are at the step already.
func (f *freeRun) step(ctx context.Context, s *compile.Step, h *host) (started, throttled bool, err error) {
	b := f.b
	if b.hostsChanged {
		b.publishPlayHosts()
	}
	x := b.newExec(s, h, nil, func(events.Event) {})
	if x.Vars, err = b.vars.For(ctx, h.name, s.Task, nil); err != nil {
		return false, false, err
	}
	limit, err := b.limit(ctx, x, false)
	if err != nil {
		return false, false, err
	}
	if limit > 0 && s.Keywords.Setting(playbook.Throttle) != nil && f.throttled[s] >= limit {
		return false, true, nil
	}
	if h.next == nil {
		b.advanceTo(h, s)
	}
	h.next = nil
	ev, err := b.eventTask(ctx, x)
	if err != nil {
		return false, false, err
	}
	noteThrottle(ev, s, limit)
	if s.Task.Meta() != "" {
		_, flush, err := b.meta(ctx, s, h)
		if err == nil && flush {
			b.plan.Flush(s, []string{h.name})
		}
		return false, false, err
	}
	started, err = f.task(ctx, x, ev)
	return started, false, err
}

// task runs a host's next step that is no meta task.
func (f *freeRun) task(ctx context.Context, x *task.HostTask, ev *events.Task) (started bool, err error) {
	b := f.b
	s, h := x.Step, b.byName[x.Host]
	if b.bypassesHostLoop(s.Task.Resolved) {
		return false, usererr.New(usererr.Generic, s.Task.Pos, "The '%s' module bypasses the host loop, which is currently not supported in the free strategy "+
			"and would instead execute for every host in the inventory list.", s.Task.ActionName())
	}
	once, err := b.runOnce(ctx, x)
	if err != nil {
		return false, err
	}
	if once {
		x.Report().Note("Using run_once with the free strategy is not currently supported. This task will still be executed for every host in the inventory list.")
	}
	if value.Truth(s.Keywords.Value(playbook.AnyErrorsFatal)) {
		x.Report().Note("Using any_errors_fatal with the free strategy is not supported, as tasks are executed independently on each host")
	}
	if b.stepwise {
		yes := false
		if known, next := b.runner.resume.Knows(h.name, s); known {
			yes = next
		} else if yes, err = b.confirm(ctx, s, h.name); err != nil {
			return false, err
		}
		if !yes {
			return false, nil
		}
	}
	b.runner.resume.ShowFrom(h.name)
	b.runner.opt.Bus.Event(events.TaskStart{Task: ev})
	j := &running{h: h, step: s, task: ev}
	o, err := b.resumed(j)
	switch {
	case err != nil:
		return false, err
	case o != nil:
		if err := b.apply(j, o); err != nil {
			return false, err
		}
		return false, b.includes(ctx, s, []finished{finishedWith(h, o)})
	}
	h.busy = true
	if err := f.fork(ctx); err != nil {
		return false, err
	}
	f.working++
	f.throttled[s]++
	b.start(ctx, j, time.Now())
	return true, nil
}
