package pipeline

import (
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/internal/plural"
)

// settle makes the transitions that need no further event.
func (m *machine) settle() {
	if m.Canceling != "" {
		if !slices.ContainsFunc(m.Stages, HasRequest) {
			m.cancel()
		}
		return
	}
	for m.State == model.PipelineRunning || m.State == model.PipelineUndoing {
		i := Current(&m.Pipeline)
		if i < 0 {
			if len(m.Stages) > 0 && !SurveyDue(&m.Pipeline) {
				m.finish()
			}
			return
		}
		switch s := &m.Stages[i]; {
		case s.Kind == model.StageApproval:
			if s.State == model.StageNotStarted { // a pause does not extend its timeout
				s.State, s.Started = model.StageRunning, m.now
			}
			m.State, m.Message = model.PipelineAwaitingApproval, "Approval is required from a member of the team "+s.Team+"."
			if m.Undo != nil { // the approver must see its options
				m.Message += " " + m.Undo.Message
			}
		case s.State == model.StageBaking && !isGated(&m.Pipeline, i) && (!m.now.Before(s.BakeUntil) || i == len(m.Stages)-1):
			s.State = model.StageSucceeded
		default:
			return
		}
	}
}

// cancel ends a pipeline whose requests have all ended.
func (m *machine) cancel() {
	message := m.Canceling
	m.Canceling = ""
	switch {
	case m.Undo != nil && m.State == model.PipelineAwaitingApproval:
		m.deny(model.CauseCanceled, message)
		if !m.State.Open() {
			return
		}
	case m.Undo != nil:
		m.Undo = new(*m.Undo)
		m.Undo.Message += " " + message
		m.finish()
		return
	}
	m.end(model.PipelineCanceled, model.CauseCanceled, message)
}

// finish ends a pipeline that has no stage left.
func (m *machine) finish() {
	if m.Undo != nil {
		m.finishUndo()
	} else if m.Kind == model.PipelineSlices && slices.ContainsFunc(m.Stages, unfinished) {
		m.end(model.PipelineFailed, model.CausePipelineFailed, m.slicesFailure())
	} else if i := slices.IndexFunc(m.Stages, failed); i >= 0 {
		m.end(model.PipelineFailed, model.CausePipelineFailed, strings.TrimSpace(m.Stages[i].Name+" failed. "+m.Stages[i].Message))
	} else if m.provedNothing() {
		hosts := "any host"
		if len(Departed(&m.Pipeline)) > 0 {
			hosts += " that stayed"
		}
		message := strings.TrimSpace("It has not succeeded on " + hosts + ", so nothing was released. " + m.exceptions())
		if len(m.Pending) > 0 {
			message += " Pending hosts were offline, or have changed since the plan. Run the job again."
		}
		m.end(model.PipelineFailed, model.CausePipelineFailed, message)
	} else if m.KeptUpgrades != "" {
		m.end(model.PipelineFailed, model.CauseUpgradesKept, strings.TrimSpace(m.KeptUpgrades+" "+m.exceptions()))
	} else {
		m.end(model.PipelineSucceeded, "", m.exceptions())
	}
}

// exceptions mentions the failures that were within the budget, and the held, pending, skipped and
// departed hosts.
func (m *machine) exceptions() (text string) {
	if n := Failures(&m.Pipeline); n > 0 {
		text = fmt.Sprintf("%s failed, and max_failures allows %d.", plural.Count(n, "host"), m.MaxFailures)
	}
	if hosts := missedHosts(&m.Pipeline); len(hosts) > 0 {
		text += " These hosts were not reached or could not be planned: " + model.HostList(hosts) + "."
	}
	if len(m.Held) > 0 {
		text += " Held hosts were left out: " + model.HostList(m.Held) + "."
	}
	if len(m.Pending) > 0 {
		text += " Pending hosts were not reached, and get a released revision when they return: " + model.HostList(m.Pending) + "."
	}
	return strings.TrimSpace(text + skippedSentence(&m.Pipeline) + departedSentence(Departed(&m.Pipeline)))
}

// missedHosts returns the sorted hosts that count as failed although no task has failed on them.
func missedHosts(p *model.Pipeline) []string {
	hosts := p.UnplannedHosts
	for _, s := range p.Stages {
		if s.Kind == model.StageWave && len(s.Attempts) > 0 {
			hosts = union(hosts, model.Without(s.Attempts[len(s.Attempts)-1].Lost, union(s.Departed, s.Skipped)))
		}
	}
	return hosts
}

// fail halts a rollout, undoes it or rolls it back.
func (m *machine) fail(message string) {
	m.State, m.Message = model.PipelineHalted, sentence(message)
	if m.UndoOnFailure {
		choices := model.UndoChoices{Override: m.OverrideOnFailure}
		m.startUndo(model.PipelineUndoRequest{UndoChoices: choices, Message: m.Message + " The undo started automatically."}, "")
	} else if m.RollbackOnFailure {
		m.startRollback()
	}
}

func (m *machine) end(state model.PipelineState, cause model.Cause, message string) {
	m.State, m.Cause, m.Message, m.Finished = state, cause, message, m.now
	for i := range m.Stages {
		if s := &m.Stages[i]; s.State == model.StageRunning || s.State == model.StageBaking {
			s.State = model.StageCanceled
		}
	}
}

// sentence ends a text of a user, a host or an error with a period, since another may follow it.
func sentence(text string) string {
	text = strings.TrimSpace(text)
	if text == "" || strings.ContainsAny(text[len(text)-1:], ".!?") {
		return text
	}
	return text + "."
}
