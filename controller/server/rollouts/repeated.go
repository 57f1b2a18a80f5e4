package rollouts

import (
	"context"
	"fmt"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/pipeline"
)

// leaveToEarlierAttempt excuses the hosts that stay drained after the undo of a repeated wave. The
// first attempt has brought the bad release, so they cannot pass before its undo, which follows.
func (ro *Service) leaveToEarlierAttempt(ctx context.Context, ended *pipeline.Ended, r *record.Report, s model.Stage) error {
	if s.Kind != model.StageUndo || ended.Outcome != pipeline.HostsFailed {
		return nil
	}
	undone, err := ro.DB.Request(ctx, s.Undoes)
	if err != nil {
		return fmt.Errorf("reading the request that %s has undone: %w", s.Name, err)
	}
	if undone == nil || undone.Options.Parent == nil || !undone.Options.Parent.Repeat {
		return nil
	}

	waits := func(u *record.Undone) bool { return u.Drained && u.Unhealthy && !u.ChangesRemain }
	ended.TaskFailed = model.Without(ended.TaskFailed, undoHosts(r.Undone, waits))
	ended.UndoFailed = len(ended.TaskFailed) > 0
	ended.Failed = model.Without(ended.Failed, undoHosts(r.Undone, func(u *record.Undone) bool { return waits(u) && !u.UnknownEffects }))
	if len(ended.Failed) == 0 {
		ended.Outcome, ended.Message = pipeline.Succeeded, ""
	}
	return nil
}
