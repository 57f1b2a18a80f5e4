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
	Stages          []model.Stage
	MaxFailures     int
	Refusal         string
	Complete        bool
	Sequential      bool
	Unplanned       []string // sorted
	Held, Pending   []string // sorted
	ChangesPackages bool     // an implicit gate follows each wave
	// These are as in model.Pipeline.
	New               []string
	Previous          int64
	RollbackOnFailure bool
}

func (e Prepared) apply(m *machine) bool {
	if !Preparing(&m.Pipeline) {
		return false
	}
	m.Stages, m.Unplanned, m.MaxFailures, m.Complete = slices.Clone(e.Stages), len(e.Unplanned), e.MaxFailures, e.Complete
	m.UnplannedHosts = e.Unplanned
	m.Held, m.Pending = e.Held, e.Pending
	m.New = e.New
	m.Sequential = e.Sequential
	m.Gated = m.Gated || e.ChangesPackages
	m.Previous, m.RollbackOnFailure = e.Previous, e.RollbackOnFailure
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

// Started says that the request of the stage that is due has been added, or that the pipeline of
// its last attempt continues.
type Started struct {
	Stage    int
	Request  int64
	Departed Departures
}

func (e Started) apply(m *machine) bool {
	if e.Stage < 0 || e.Stage != Due(&m.Pipeline) {
		return false
	}
	m.noteDepartures(e.Departed)
	s := &m.Stages[e.Stage]
	if n := len(s.Attempts); s.Kind == model.StageStep && n > 0 && s.Attempts[n-1].Request == e.Request {
		s.Attempts = s.Attempts[:n-1]
	}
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
	// UndoFailed says with HostsFailed that an undo failed on a host. Hosts that are partly
	// undone, left alone or offline do not count, unless they stay drained.
	UndoFailed bool
	TaskFailed []string // sorted; those of Failed on which a task or the undo has failed
	Aborted    bool     // with Failed: the failed hosts have ended the play for the others
	Departed   Departures
	Skipped    []string // hosts that an undo has itself found to have departed

	PartlyUndone []string             // those of Failed with that result of an undo
	KeptUpgrades string               // as in model.Pipeline
	Leftovers    model.StageLeftovers // of an undo

	Health    model.StageHealth // of this run alone
	Completed []string          // with Failed: the sorted hosts that a repetition leaves out

	Interrupted  bool   // the run of a slice or its server has died; no user or limit has stopped it
	RecordEnded  bool   // the record has the end of the run
	AwaitsServer string // as in model.Attempt
}

func (e Ended) apply(m *machine) bool {
	if e.Stage < 0 || e.Stage >= len(m.Stages) || (!HasRequest(m.Stages[e.Stage]) && e.Stage != Due(&m.Pipeline)) {
		return false
	}
	s := &m.Stages[e.Stage]
	e.Message = sentence(e.Message)
	if s.Kind == model.StageUndo && e.Outcome != NotRun {
		e.keepLeftAlone(model.Within(s.Hosts, LeftAlone(&m.Pipeline)))
		s.StageLeftovers = e.Leftovers
	}
	hadRequest := HasRequest(*s)
	if hadRequest {
		e.keepFailures(failedTasks(s.Attempts[:len(s.Attempts)-1]))
		m.closeAttempt(e)
		m.KeptUpgrades = e.KeptUpgrades
	}
	m.noteDepartures(e.Departed)
	s.Departed = union(s.Departed, e.Skipped)
	s.State, s.Message, s.Results, s.Finished = model.StageFailed, e.Message, e.Results, m.now

	onlyDepartures := len(e.Failed) > 0 && len(model.Without(e.Failed, s.Departed)) == 0
	if onlyDepartures && e.Outcome == HostsFailed {
		e.Outcome = Succeeded
		s.Message = ""
	}

	switch {
	case s.Kind == model.StageWave:
		m.endWave(e, e.Aborted && onlyDepartures)
	case e.Outcome == Succeeded:
		s.State = model.StageSucceeded
	case m.Canceling != "":
		s.State = model.StageCanceled
	case s.Kind == model.StageSlice && hadRequest:
		m.failSlice(e)
	case s.Kind == model.StageUndo && (e.Outcome == Failed || e.UndoFailed):
		m.stopUndo(e.Stage)
	}
	return true
}

// keepFailures counts hosts on which a task failed in an earlier attempt as failed if this one did
// not have them.
func (e *Ended) keepFailures(earlier []string) {
	absent := model.Within(e.Pending, earlier)
	if len(absent) == 0 {
		return
	}
	e.Pending = model.Without(e.Pending, absent)
	e.Failed = union(e.Failed, absent)
	e.TaskFailed = union(e.TaskFailed, absent)
	e.Message = strings.TrimSpace(e.Message + " An earlier attempt failed on " + model.HostList(absent) + ", which this one did not reach.")
	if e.Outcome == Succeeded {
		e.Outcome = HostsFailed
	}
}

// closeAttempt stores the result of a stage's request.
func (m *machine) closeAttempt(e Ended) {
	s := &m.Stages[e.Stage]
	hosts := Hosts(*s)
	if e.Outcome == Failed {
		e.Failed = model.Without(hosts, union(e.Pending, e.Completed))
	}
	if e.Outcome != NotRun {
		noteHealth(s, e.Health, union(e.Failed, e.Pending, e.Held))
	}
	if !s.OfUndo {
		m.Held = union(model.Without(m.Held, union(hosts)), e.Held)
		m.Pending = union(model.Without(m.Pending, union(hosts)), e.Pending)
	}

	s.Attempts = slices.Clone(s.Attempts)
	n := len(s.Attempts) - 1
	last := &s.Attempts[n]
	last.Run, last.Failed, last.HandlersDue, last.NotRun = e.Run, e.Failed, e.Due, e.Outcome == NotRun
	last.PartlyUndone = e.PartlyUndone
	last.AwaitsServer = e.AwaitsServer
	last.Lost = union(model.Without(e.Failed, union(e.TaskFailed, e.Due, failedTasks(s.Attempts[:n]))))
}

// endWave decides what follows the run of a wave, whose stage is marked as failed so far.
func (m *machine) endWave(e Ended, abortedByDepartures bool) {
	s := &m.Stages[e.Stage]
	withinBudget := Failures(&m.Pipeline) <= m.MaxFailures
	switch {
	case e.AwaitsServer != "" && m.Canceling == "": // an undo could end before the run has changed its last host
		m.State, m.Message = model.PipelineHalted, s.Name+" has an unknown outcome. "+e.Message
	case m.stopForHealth(e):
	case e.Outcome == Succeeded && m.Converges && len(Reached(&m.Pipeline, *s)) == 0:
		s.State, s.Message = model.StageSucceeded, "It reached no host, so no gate has judged it."
		m.replaceWave(e.Stage)
	case len(e.Due) > 0 && m.Canceling == "" && withinBudget: // a gate would judge the old processes
		m.State, m.Message = model.PipelineHalted, s.Name+" is incomplete. "+e.Message+" Resume runs them, and Skip continues without these hosts."
	case e.Outcome == Succeeded || (e.Outcome == HostsFailed && withinBudget):
		m.startBaking(e.Stage)
	case m.Canceling != "":
		s.State = model.StageCanceled
	case e.Outcome == NotRun: // nothing says that the change is at fault
		m.State, m.Message = model.PipelineHalted, s.Name+" did not start. "+e.Message
	case abortedByDepartures:
		m.State = model.PipelineHalted
		m.Message = s.Name + " is incomplete, because a departure ended the play." + departedSentence(s.Departed) + " Resume repeats the wave on the other hosts."
	case e.Outcome == HostsFailed:
		m.fail(fmt.Sprintf("%s failed. %s The rollout has %s, and max_failures allows %d.", s.Name, e.Message, plural.Count(Failures(&m.Pipeline), "failed host"), m.MaxFailures))
	default:
		m.fail(s.Name + " failed. " + e.Message)
	}
}

// startBaking starts the bake time of a wave whose run is good enough to be judged.
func (m *machine) startBaking(i int) {
	s := &m.Stages[i]
	s.State, s.BakeUntil = model.StageBaking, m.now.Add(BakeOf(&m.Pipeline, *s))
	gated := isGated(&m.Pipeline, i)
	if len(Stayed(&m.Pipeline, *s)) == 0 {
		s.BakeUntil = m.now
		if !gated { // otherwise Evaluated does it
			m.passWave(i)
		}
	} else if !gated && m.onlyFailedUntil(i) {
		m.passWave(i)
	}
	if m.Canceling == "" {
		m.haltForDepartures()
	}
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
