// Package pipeline defines the lifecycle of rollouts, steps and slices as pure functions.
//
// [Next] is the state machine. It returns the pipeline that follows an [Event], does not modify its
// argument, and refuses an event that cannot happen in the current state. It does not check the
// rights of the user who takes an [Action].
//
// Package rollouts is the service beside these rules. It starts the stages that [Due] names,
// evaluates the gates that [GatesDue] names, and reports the results as events.
// [DivideIntoSlices] makes the stages of a sliced job. Package waves makes those of a rollout, and
// promgate evaluates its gates.
package pipeline

import (
	"slices"
	"time"

	"volant/controller/server/model"
)

// Event is something that happens to a pipeline: Prepared, Started, Ended, Confirmed, Evaluated,
// Surveyed, Tick or Action.
type Event interface {
	// apply changes m, and reports whether the event can happen.
	apply(m *machine) bool
}

// machine is a pipeline during a transition. Its stages are a copy, but their slices are not.
type machine struct {
	model.Pipeline
	now time.Time
}

// Next returns the pipeline that follows an event. ok is false if the event cannot happen. p is not modified.
func Next(p *model.Pipeline, e Event, now time.Time) (next *model.Pipeline, ok bool) {
	m := &machine{*p, now}
	m.Stages = slices.Clone(p.Stages)
	if !e.apply(m) {
		return p, false
	}
	m.settle()
	return &m.Pipeline, true
}

// Preparing reports whether a pipeline waits for its stages.
func Preparing(p *model.Pipeline) bool { return p.State == model.PipelineRunning && len(p.Stages) == 0 }

// Current returns the position of the stage that a pipeline is at, or -1 if it has none left.
func Current(p *model.Pipeline) int {
	find := func(f func(model.Stage) bool) int { return slices.IndexFunc(p.Stages, f) }
	open := func(s model.Stage) bool { return s.State == model.StageNotStarted || s.State == model.StageRunning }
	if p.Undo != nil {
		if i := slices.IndexFunc(p.Stages[p.Undo.First:], open); i >= 0 {
			return p.Undo.First + i
		}
		return -1
	}
	switch {
	case p.Sequential && find(failed) >= 0: // the failure of its last batch would have ended the play
		return -1
	case p.Kind == model.PipelineSlices:
		return find(open)
	case p.Kind == model.PipelineSteps && find(failed) >= 0:
		return find(func(s model.Stage) bool { return s.Kind == model.StageOnFailure && open(s) })
	}
	return find(func(s model.Stage) bool {
		return s.State != model.StageSucceeded && s.Kind != model.StageOnFailure && !s.OfUndo
	})
}

func failed(s model.Stage) bool { return s.State == model.StageFailed && !s.OfUndo }

// ran reports whether a request of a stage may have changed hosts.
func ran(s model.Stage) bool {
	return slices.ContainsFunc(s.Attempts, func(a model.Attempt) bool { return !a.NotRun })
}

// HasRequest reports whether a stage waits for the request of its last attempt.
func HasRequest(s model.Stage) bool {
	return s.State == model.StageRunning && s.Kind != model.StageApproval
}

// Due returns the position of a stage whose request must be added now, or -1.
func Due(p *model.Pipeline) int {
	if p.State != model.PipelineRunning && p.State != model.PipelineUndoing || p.Canceling != "" {
		return -1
	}
	if SurveyDue(p) {
		return -1
	}
	if p.Kind == model.PipelineSlices && !p.Sequential {
		return slices.IndexFunc(p.Stages, func(s model.Stage) bool { return s.State == model.StageNotStarted })
	}
	if i := Current(p); i >= 0 && p.Stages[i].State == model.StageNotStarted {
		return i
	}
	return -1
}

// GatesDue returns the position of the wave whose gates must be evaluated now, or -1.
func GatesDue(p *model.Pipeline, now time.Time) int {
	if i := Current(p); p.State == model.PipelineRunning && i >= 0 && p.Stages[i].State == model.StageBaking && isGated(p, i) && !now.Before(p.Stages[i].BakeUntil) {
		return i
	}
	return -1
}

// Deadline returns the time at which the bake time ends or the approval expires, or the zero time.
func Deadline(p *model.Pipeline) time.Time {
	switch i := Current(p); {
	case i >= 0 && p.State == model.PipelineAwaitingApproval:
		return p.Stages[i].Started.Add(p.ApprovalTimeout)
	case i >= 0 && p.State == model.PipelineRunning && p.Stages[i].State == model.StageBaking:
		return p.Stages[i].BakeUntil
	}
	return time.Time{}
}

// Hosts returns the hosts of the next or running attempt of a stage: those that failed last, or all.
// It leaves out departed and skipped hosts.
func Hosts(s model.Stage) []string {
	for _, a := range slices.Backward(s.Attempts) {
		if len(a.Failed) > 0 {
			return model.Without(a.Failed, union(s.Departed, s.Skipped))
		}
	}
	return model.Without(s.Hosts, s.Departed)
}

// Failures counts the hosts of a rollout that could not be planned, or failed in the last attempt of their wave.
// Departed and skipped hosts do not count.
func Failures(p *model.Pipeline) int {
	n := p.Unplanned
	for _, s := range p.Stages {
		if s.Kind == model.StageWave && len(s.Attempts) > 0 {
			n += len(model.Without(s.Attempts[len(s.Attempts)-1].Failed, union(s.Departed, s.Skipped)))
		}
	}
	return n
}
