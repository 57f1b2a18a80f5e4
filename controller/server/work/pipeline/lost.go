package pipeline

import (
	"slices"

	"volant/controller/server/model"
)

// AwaitedServer returns the ID of the server that has yet to confirm how a stage ended, or "". That
// concerns the stages that can still be repeated or undone.
func AwaitedServer(s model.Stage) string {
	isCanceledWave := s.Kind == model.StageWave && s.State == model.StageCanceled
	if (!failed(s) && !isCanceledWave) || len(s.Attempts) == 0 {
		return ""
	}
	return s.Attempts[len(s.Attempts)-1].AwaitsServer
}

// Confirmable reports whether a pipeline accepts Confirmed now. Steps and waves must have come to
// rest, or the next step would start beside on_failure, and the next wave beside an undo.
func Confirmable(p *model.Pipeline) bool {
	return p.Kind == model.PipelineSlices || !p.State.Open() || HaltedAtWave(p)
}

// HaltedAtWave reports whether a rollout has halted outside an undo.
func HaltedAtWave(p *model.Pipeline) bool { return p.State == model.PipelineHalted && p.Undo == nil }

// Confirmed replaces the outcome of a stage that has an AwaitedServer, once its run is known to be
// over, or that of a failed step whose own pipeline was corrected. It starts nothing in a pipeline
// that has failed or halted, except the on_failure of a rollout whose wave has failed.
type Confirmed struct{ Ended }

func (e Confirmed) apply(m *machine) bool {
	if e.Stage < 0 || e.Stage >= len(m.Stages) || !Confirmable(&m.Pipeline) {
		return false
	}
	s := &m.Stages[e.Stage]
	isFailedStep := s.Kind == model.StageStep && failed(*s) && len(s.Attempts) > 0
	if AwaitedServer(*s) == "" && !isFailedStep {
		return false
	}

	s.Attempts = slices.Clone(s.Attempts)
	last := &s.Attempts[len(s.Attempts)-1]
	if !Allows(&m.Pipeline, model.PipelineResume) && !m.State.Open() { // it was canceled or undone
		last.AwaitsServer = ""
		return true
	}

	*last = model.Attempt{Request: last.Request}
	s.State = model.StageRunning
	finishedAnyway := s.Name + " has finished although a server was lost. Resume continues"
	if HaltedAtWave(&m.Pipeline) { // a failure replaces this
		m.Message = finishedAnyway + " the rollout."
	}
	e.Ended.apply(m)
	if m.State != model.PipelineFailed {
		return true
	}

	next := slices.IndexFunc(m.Stages, func(s model.Stage) bool { return unfinished(s) && s.Kind != model.StageOnFailure })
	if m.Kind == model.PipelineSteps && next > e.Stage {
		m.Message = finishedAnyway + " with " + m.Stages[next].Name + "."
		return true
	}
	finished := m.Finished // a run of the job that has started since then is still the later one
	m.finish()
	m.Finished = finished
	return true
}

// Continuable reports whether Resume of the outer pipeline continues the pipeline of a step instead
// of requesting the step again, which would change the finished hosts twice.
func Continuable(p *model.Pipeline) bool {
	if p.Kind == model.PipelineRollout {
		return false
	}
	isLeft := func(s model.Stage) bool { return failed(s) || (unfinished(s) && s.Kind != model.StageOnFailure) }
	return p.State == model.PipelineSucceeded || (p.State == model.PipelineFailed && slices.ContainsFunc(p.Stages, isLeft))
}
