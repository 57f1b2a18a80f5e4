package pipeline

import (
	"slices"
	"time"

	"volant/controller/server/model"
)

// Action is an action of a user, whose rights the caller has checked.
type Action struct {
	Action       model.PipelineAction
	User, Reason string
	Team         string            // that must approve an undo, or ""
	Choices      model.UndoChoices // of an undo
}

// Allows reports whether the state of a pipeline allows an action.
func Allows(p *model.Pipeline, action model.PipelineAction) bool {
	stopped := p.State == model.PipelinePaused || p.State == model.PipelineHalted
	switch action {
	case model.PipelinePause:
		return p.State == model.PipelineRunning && p.Canceling == ""
	case model.PipelineResume:
		return stopped && p.Canceling == "" || p.State == model.PipelineFailed && p.Kind != model.PipelineRollout
	case model.PipelineSkip:
		i := Current(p)
		return stopped && i >= 0 && (len(p.Stages[i].Gates) > 0 || awaitsHandlers(p, p.Stages[i]) || awaitsHealth(p.Stages[i]))
	case model.PipelineCancel:
		return p.State.Open() && p.Canceling == ""
	case model.PipelineUndo:
		return p.Undo == nil && !slices.ContainsFunc(p.Stages, HasRequest) && hasChangesToUndo(p)
	case model.PipelineApprove, model.PipelineReject:
		return p.State == model.PipelineAwaitingApproval
	}
	return false
}

// awaitsHandlers reports whether a wave has failed only because tolerated hosts have handlers due.
func awaitsHandlers(p *model.Pipeline, s model.Stage) bool {
	return failed(s) && len(s.Attempts) > 0 && len(s.Attempts[len(s.Attempts)-1].HandlersDue) > 0 && Failures(p) <= p.MaxFailures
}

func (e Action) apply(m *machine) bool {
	if !Allows(&m.Pipeline, e.Action) {
		return false
	}
	by := func(done string) string { return sentence(done + " by " + e.User + ". " + e.Reason) }
	m.LastAction = model.PipelineAct{Action: e.Action, User: e.User, Time: m.now}
	i := Current(&m.Pipeline)
	switch e.Action {
	case model.PipelinePause:
		m.State, m.Message = model.PipelinePaused, by("Paused")
	case model.PipelineResume:
		m.resume()
	case model.PipelineSkip:
		m.State, m.Message = model.PipelineRunning, ""
		s := &m.Stages[i]
		if awaitsHealth(*s) {
			m.skipHealth(i, e.User, by("Gates skipped"))
			break
		}
		if len(s.Gates) == 0 && len(Hosts(*s)) < len(s.Hosts) { // the gates still judge the other hosts
			s.State, s.BakeUntil, s.User, s.Message = model.StageBaking, m.now.Add(BakeOf(&m.Pipeline, *s)), e.User, s.Message+" "+by("Handlers skipped")
			break
		}
		m.Recheck = nil
		m.passWave(i)
		m.Stages[i].User, m.Stages[i].Message = e.User, by("Gates skipped")
	case model.PipelineCancel:
		m.Canceling = by("Canceled")
		m.Message = m.Canceling
	case model.PipelineUndo:
		message := by("Undo requested")
		if e.Choices.Exact {
			message = by("Undo without mixed hosts requested")
		}
		m.startUndo(model.PipelineUndoRequest{User: e.User, Reason: e.Reason, Message: message, UndoChoices: e.Choices}, e.Team)
	case model.PipelineApprove:
		m.Stages[i].State, m.Stages[i].User, m.Stages[i].Message, m.Stages[i].Finished = model.StageSucceeded, e.User, e.Reason, m.now
		m.State, m.Message = model.PipelineRunning, ""
		if m.Undo != nil {
			m.State, m.Message = model.PipelineUndoing, m.Undo.Message
		}
	case model.PipelineReject:
		m.Stages[i].User = e.User
		m.deny(model.CauseRejected, by("Rejected"))
	}
	return true
}

// resume repeats what failed. While steps are only paused, a failure still leads to their end.
func (m *machine) resume() {
	for i := range m.Stages {
		switch s := &m.Stages[i]; {
		case m.State == model.PipelinePaused && !awaitsHealth(*s):
		case failed(*s) && len(s.Gates) > 0:
			s.State = model.StageBaking
		case failed(*s), s.Kind == model.StageOnFailure:
			s.State, s.Message, s.Results, s.Finished = model.StageNotStarted, "", model.Results{}, time.Time{}
		}
	}
	m.State, m.Cause, m.Message, m.Finished = model.PipelineRunning, "", "", time.Time{}
}

// deny ends the approval that a pipeline awaits. After that of an undo, an ended rollout is as it
// was before, and an open one waits for a user.
func (m *machine) deny(cause model.Cause, message string) {
	s := &m.Stages[Current(&m.Pipeline)]
	s.State, s.Message, s.Finished = model.StageCanceled, message, m.now
	u := m.Undo
	if u == nil {
		m.end(model.PipelineCanceled, cause, message)
		return
	}
	m.closeUndo()
	if !u.Before.Open() {
		m.end(u.Before, u.BeforeCause, u.BeforeMessage)
	} else if u.Before == model.PipelineHalted {
		m.State, m.Message = u.Before, u.BeforeMessage
	} else {
		m.State, m.Message = model.PipelinePaused, "The undo did not start. "+message
	}
}
