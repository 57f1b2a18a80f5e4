package rollouts

import (
	"context"
	"fmt"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
)

// leaveToEarlierAttempt excuses the hosts that do not pass after the undo of a repeated wave. The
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

	waits := func(u *record.Undone) bool {
		return u.State == record.HostUndoFailed && u.Unhealthy && !u.ChangesRemain
	}
	// With verify, the effects of commands do not count once the host passes after that undo.
	excused := undoHosts(r.Undone, func(u *record.Undone) bool { return waits(u) && (!u.UnknownEffects || r.Verify != "") })
	ended.TaskFailed = model.Without(ended.TaskFailed, undoHosts(r.Undone, waits))
	ended.UndoFailed = len(ended.TaskFailed) > 0
	ended.Failed = model.Without(ended.Failed, excused)
	if len(ended.Failed) > 0 {
		return nil
	}

	ended.Outcome = pipeline.Succeeded
	ended.Message = "The undo of the earlier attempt follows, and checks " + model.HostList(excused) + "."
	ended.Leftovers.CommandsStay = undoHosts(r.Undone, func(u *record.Undone) bool { return u.UnknownEffects })
	ended.Health.Health = slices.DeleteFunc(ended.Health.Health, func(step model.GateResult) bool { return step.Verdict != model.GatePassed })
	return nil
}
