package strategy

import (
	"context"
	"time"

	"volant/controller/engine/task"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/internal/stopwatch"
)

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
// for. It returns the present time if those are crowded, and otherwise the zero time.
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

// countCrowded adds a wait to crowdedFor. since is what favorTurn returned before the wait.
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
	hasTurn := !l.unordered && l.turn < len(l.all) && l.all[l.turn] == j
	if hasTurn || (l.unordered && !l.inRounds) {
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
