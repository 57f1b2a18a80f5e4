package pipeline

import (
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/internal/plural"
)

// Prepared gives a new pipeline its stages, or says why it must not start.
type Prepared struct {
	Stages                 []model.Stage
	Unplanned, MaxFailures int
	Refusal                string
	Complete               bool
	Held, Pending          []string // sorted
}

func (e Prepared) apply(m *machine) bool {
	if !Preparing(&m.Pipeline) {
		return false
	}
	m.Stages, m.Unplanned, m.MaxFailures, m.Complete = slices.Clone(e.Stages), e.Unplanned, e.MaxFailures, e.Complete
	m.Held, m.Pending = e.Held, e.Pending
	for i := range m.Stages {
		m.Stages[i].State = model.StageNotStarted
	}
	if e.Refusal != "" {
		m.end(model.PipelineFailed, model.CauseNotAdmitted, e.Refusal)
	} else if len(m.Stages) == 0 {
		m.end(model.PipelineSucceeded, "", strings.TrimSpace("No host would change. "+m.exceptions()))
	}
	return true
}

// Started says that the request of the stage that is due has been added.
type Started struct {
	Stage   int
	Request int64
}

func (e Started) apply(m *machine) bool {
	if e.Stage < 0 || e.Stage != Due(&m.Pipeline) {
		return false
	}
	s := &m.Stages[e.Stage]
	s.State, s.Started, s.Attempts = model.StageRunning, m.now, append(slices.Clip(s.Attempts), model.Attempt{Request: e.Request})
	return true
}

// Outcome is how the request of a stage ended.
type Outcome int

// The outcomes.
const (
	Succeeded   Outcome = iota // or there was nothing to do
	HostsFailed                // the run completed on all other hosts
	Failed                     // the run did not complete, or may not have
	NotRun                     // it was refused or canceled before it could change a host
)

// Ended says that the request of a stage has ended, or that the stage that is due needs or gets none.
type Ended struct {
	Stage   int
	Outcome Outcome
	Run     string
	Failed  []string // with HostsFailed
	Due     []string // those of Failed that have handlers due
	Held    []string // hosts of the stage that its run has left out
	Pending []string // sorted; as in model.Pipeline
	Message string
	Results model.Results // of a step
	// UndoFailed says with HostsFailed that an undo failed on a host or did not reach it. Leftovers and conflicts do not count.
	UndoFailed bool
}

func (e Ended) apply(m *machine) bool {
	if e.Stage < 0 || e.Stage >= len(m.Stages) || !HasRequest(m.Stages[e.Stage]) && e.Stage != Due(&m.Pipeline) {
		return false
	}
	s := &m.Stages[e.Stage]
	if HasRequest(*s) {
		if e.Outcome == Failed {
			e.Failed = model.Without(Hosts(*s), e.Pending)
		}
		m.Held = slices.Concat(model.Without(m.Held, slices.Sorted(slices.Values(Hosts(*s)))), e.Held)
		slices.Sort(m.Held)
		m.Pending = slices.Concat(model.Without(m.Pending, slices.Sorted(slices.Values(Hosts(*s)))), e.Pending)
		slices.Sort(m.Pending)
		s.Attempts = slices.Clone(s.Attempts)
		last := &s.Attempts[len(s.Attempts)-1]
		last.Run, last.Failed, last.HandlersDue, last.NotRun = e.Run, e.Failed, e.Due, e.Outcome == NotRun
	}
	s.State, s.Message, s.Results, s.Finished = model.StageFailed, e.Message, e.Results, m.now
	switch wave := s.Kind == model.StageWave; {
	case e.Outcome == Succeeded && !wave:
		s.State = model.StageSucceeded
	case e.Outcome == Succeeded && m.Converges && len(Reached(&m.Pipeline, *s)) == 0:
		s.State, s.Message = model.StageSucceeded, "It reached no host, so no gate has judged it."
		m.replaceWave(e.Stage)
	case wave && len(e.Due) > 0 && m.Canceling == "" && Failures(&m.Pipeline) <= m.MaxFailures: // a gate would judge the old processes
		m.State, m.Message = model.PipelineHalted, s.Name+" is incomplete. "+e.Message+" Resume runs them, and Skip continues without these hosts."
	case wave && (e.Outcome == Succeeded || e.Outcome == HostsFailed && Failures(&m.Pipeline) <= m.MaxFailures):
		s.State, s.BakeUntil = model.StageBaking, m.now.Add(m.Bake)
	case m.Canceling != "":
		s.State = model.StageCanceled
	case s.Kind == model.StageUndo && (e.Outcome == Failed || e.UndoFailed):
		m.stopUndo(e.Stage)
	case wave && e.Outcome == NotRun: // nothing says that the change is at fault
		m.State, m.Message = model.PipelineHalted, s.Name+" did not start. "+e.Message
	case wave && e.Outcome == HostsFailed:
		m.fail(fmt.Sprintf("%s failed. %s The rollout has %s, and max_failures allows %d.", s.Name, e.Message, plural.Count(Failures(&m.Pipeline), "failed host"), m.MaxFailures))
	case wave:
		m.fail(s.Name + " failed. " + e.Message)
	}
	return true
}

// Evaluated has the result of each gate for the wave that GatesDue names.
type Evaluated struct {
	Results []model.GateResult
	Lost    []string // hosts that were lost during the bake time, within the budget of failures
}

func (e Evaluated) apply(m *machine) bool {
	i := GatesDue(&m.Pipeline, m.now)
	if i < 0 || len(e.Results) == 0 {
		return false
	}
	s := &m.Stages[i]
	if len(e.Lost) > 0 {
		s.Attempts = slices.Clone(s.Attempts)
		last := &s.Attempts[len(s.Attempts)-1]
		last.Failed = slices.Concat(last.Failed, e.Lost)
	}
	earlier := s.Gates
	s.Gates = e.Results
	isFailure := func(r model.GateResult) bool { return r.Verdict == model.GateFailed }
	describe := func(g int, verdict string) string {
		return strings.TrimSpace(fmt.Sprintf("The gate %q %s after %s. %s", s.Gates[g].Name, verdict, s.Name, s.Gates[g].Message))
	}
	if g := slices.IndexFunc(s.Gates, isFailure); g >= 0 {
		s.State = model.StageFailed
		m.fail(describe(g, "failed"))
	} else if g := slices.IndexFunc(s.Gates, func(r model.GateResult) bool { return r.Verdict != model.GatePassed }); g >= 0 {
		m.State, m.Message = model.PipelinePaused, describe(g, "is inconclusive")
		if slices.ContainsFunc(earlier, isFailure) { // the revision stays rejected until the gates pass
			s.Gates = earlier
		}
	} else {
		s.State = model.StageSucceeded
	}
	return true
}

// Tick says that the Deadline has passed. It does not apply to a wave that has gates.
type Tick struct{}

func (Tick) apply(m *machine) bool {
	at := Deadline(&m.Pipeline)
	if at.IsZero() || m.now.Before(at) || GatesDue(&m.Pipeline, m.now) >= 0 {
		return false
	}
	if m.State == model.PipelineAwaitingApproval {
		m.deny(model.CauseExpired, "The approval expired at "+at.UTC().Format("2006-01-02 15:04:05")+" UTC.")
	}
	return true
}
