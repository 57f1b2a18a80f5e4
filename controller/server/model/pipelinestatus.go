package model

import "slices"

// PipelineStates lists the states of a pipeline.
var PipelineStates = []PipelineState{
	PipelineRunning, PipelineAwaitingApproval, PipelinePaused, PipelineHalted, PipelineUndoing,
	PipelineSucceeded, PipelineFailed, PipelineCanceled, PipelineUndone, PipelinePartlyUndone, PipelineRolledBack,
}

// PipelineActions lists the actions.
var PipelineActions = []PipelineAction{PipelinePause, PipelineResume, PipelineSkip, PipelineCancel, PipelineUndo, PipelineApprove, PipelineReject}

// Noun is what users call a pipeline of this kind.
func (k PipelineKind) Noun() string {
	if k == PipelineRollout {
		return "rollout"
	}
	return "pipeline"
}

// RollingBack reports whether a failed rollout is applying the earlier release.
func (p *Pipeline) RollingBack() bool { return p.Undo != nil && p.Undo.Rollback }

// PipelineSubstatus is shown to users in place of a PipelineState that would mislead them.
type PipelineSubstatus string

// The substatuses of PipelineSucceeded, PipelineUndoing, PipelineUndone and PipelinePartlyUndone.
const (
	PipelineHostsLeftOut PipelineSubstatus = "hosts_left_out"
	PipelineRollingBack  PipelineSubstatus = "rolling_back"
	PipelineNotUndone    PipelineSubstatus = "not_undone"
	PipelineUndoReversed PipelineSubstatus = "undo_reversed"
)

// Substatus returns "" if the state describes the pipeline.
func (p *Pipeline) Substatus() PipelineSubstatus {
	switch {
	case p.State == PipelineSucceeded && len(p.Held) > 0:
		return PipelineHostsLeftOut
	case p.State == PipelineUndoing && p.RollingBack():
		return PipelineRollingBack
	case p.State == PipelineUndone && p.UndoReversed:
		return PipelineUndoReversed
	case p.State == PipelinePartlyUndone && p.NothingUndone:
		return PipelineNotUndone
	}
	return ""
}

// RolledBack reports whether a rollout has given hosts an earlier release, or tried to. No hold
// keeps its revision off those hosts. An undo counts only after its end, as it does for rejecting
// the revision.
func (p *Pipeline) RolledBack() bool {
	undoing := p.Undo != nil && !p.Undo.Rollback
	return !undoing && slices.ContainsFunc(p.Stages, func(s Stage) bool { return s.Kind == StageRollback })
}

// Number returns the position of the stage, starting at 1.
func (p Parent) Number() int { return p.Stage + 1 }

// LastRun returns the run of the stage's latest attempt that has one, or "".
func (s *Stage) LastRun() string {
	for _, a := range slices.Backward(s.Attempts) {
		if a.Run != "" {
			return a.Run
		}
	}
	return ""
}

// ShownState returns the state that users see. The rollout goes past a wave within max_failures,
// but one that has failed on all its hosts has not succeeded.
func (s *Stage) ShownState() StageState {
	if s.State != StageSucceeded || len(s.Attempts) == 0 {
		return s.State
	}
	failed := Without(s.Attempts[len(s.Attempts)-1].Failed, s.Departed)
	if len(failed) > 0 && len(failed) == len(Without(s.Hosts, s.Departed)) {
		return StageFailed
	}
	return s.State
}
