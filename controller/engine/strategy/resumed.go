package strategy

import (
	"volant/controller/engine/task"
	"volant/controller/project/lang/compile"
	"volant/controller/report/events"
)

// resumed returns the journaled outcome of the task of j, or nil if there is none.
func (b *batch) resumed(j *running) (*task.Outcome, error) {
	inBatch := func(host string) bool { return b.byName[host] != nil }
	for {
		done, err := b.runner.resume.DoneBefore(j.h.name, j.step, j.task, inBatch)
		if done == nil || err != nil {
			return nil, err
		}
		j.seq = done.Seq
		if j.step.Splice != nil && j.step.Splice.Flush {
			delete(b.notified[j.step.Task], j.h.name)
		}
		if !done.Again {
			return done.Outcome, nil
		}
		if done.Outcome.Status == events.OK { // as the debugger did
			counts := b.runner.stats.Host(j.h.name)
			before := *counts
			if err := b.apply(j, done.Outcome); err != nil {
				return nil, err
			}
			*counts = before
		}
	}
}

// itemEvents returns the events for the items of a loop whose outcome comes from the journal. It returns nil
// during the silent replay.
func (b *batch) itemEvents(j *running, o *task.Outcome) []events.Event {
	if b.runner.resume.Muted || !o.Loop {
		return nil
	}
	var out []events.Event
	for _, io := range o.Items {
		out = append(out, task.ItemEvents(j.h.name, io)...)
	}
	return out
}

// metaKept reports whether a meta task's decision is journaled: if it has one, or if it applies to all
// hosts, whose order then matters.
func metaKept(s *compile.Step) bool {
	return !metaActions[s.Task.Meta()].perHost || len(s.Keywords.Conditions()) > 0
}
