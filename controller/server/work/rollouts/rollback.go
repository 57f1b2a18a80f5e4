package rollouts

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/requests"
)

// latestRelease returns the latest release before a request whose revision is not rejected, or nil.
func latestRelease(history revision.History, before int64) *revision.Release {
	for _, r := range history.Releases {
		if r.Request < before && r.Revision.Status != revision.Rejected {
			return &r
		}
	}
	return nil
}

// prepareRollback notes the release that the hosts have before a rollout. With on_failure:
// rollback, it fails if that cannot be applied again.
func (ro *Service) prepareRollback(ctx context.Context, q *model.Request, prepared *pipeline.Prepared) error {
	history, err := ro.History.Revisions(model.Unrestricted(ctx), q.Project, q.Job)
	release := latestRelease(history, math.MaxInt64) // a request that waited may start after a later one
	if err != nil || release == nil {
		return err
	}
	prepared.Previous = release.Request

	// A failure rejects the rollout's own revision, and a rollback must not return to what it
	// replaces.
	hasTarget := release.Revision.ID != revision.ID(q.RunSpec) && q.Options.Rollback == nil
	if !q.Definition.Rollout.Rollback || !hasTarget {
		return nil
	}
	// After a restore, the hosts may have a later release than the one that the server would apply.
	if restore, err := ro.DB.RestoreOf(ctx, q.Project, q.Job); restore.AwaitsConfirmation() || err != nil {
		return err
	}

	_, err = ro.Requests.RollbackRelease(ctx, q.Project, q.Job, release.Request)
	prepared.RollbackOnFailure = err == nil
	return cannotReturn(release.Request, err)
}

// RefuseRollback returns the error with which the rollout of a rollback would end before its first
// wave. The start of a rollback rejects revisions and ends holds, so such a one must not start.
func (ro *Service) RefuseRollback(ctx context.Context, q *model.Request) error {
	if !q.Options.RollsBack() || q.PipelineKind() != model.PipelineRollout {
		return nil
	}
	_, err := ro.prepareRollout(ctx, q)
	return err
}

// cannotReturn makes the refusal of a rollback to a release the refusal of a rollout.
func cannotReturn(release int64, err error) error {
	if why := model.Refusal(err); why != "" {
		return model.Errorf("The rollout has on_failure: rollback, but could not return to the release of request %d. %s Nothing was changed. "+
			"Release one revision with on_failure: halt or undo.", release, why)
	}
	return err
}

// rollbackRequest returns the request that applies an earlier release to the hosts of a stage.
func (ro *Service) rollbackRequest(ctx context.Context, q *model.Request, p *model.Pipeline, i int) (*model.Request, error) {
	release, err := ro.Requests.RollbackRelease(ctx, q.Project, q.Job, p.Stages[i].Release)
	if err != nil {
		return nil, err
	}

	s := requests.ConvergenceSpec(release)
	s.Reason = fmt.Sprintf("Rollout %d returns its hosts to the release of request %d.", q.ID, release.ID)
	s.Options.Hosts = pipeline.Hosts(p.Stages[i])
	s.Options.Converge.Serial = true // its plays were not examined
	s.Options.Parent = &model.Parent{}
	draft, err := ro.Requests.NewRequest(s, nil)
	if err != nil {
		return nil, err
	}
	child := ro.childOf(q, p, i, draft.RunSpec)
	approveAs(child, "") // the approval of the release covers it
	return child, nil
}

// addUnreached counts the hosts that the run of a rollback did not have as failed: they were
// offline, held or in none of its plays, and still have the revision.
func addUnreached(ended *pipeline.Ended, r *record.Report, s model.Stage) {
	reached := slices.Clone(ended.Failed)
	for _, h := range r.Recaps() {
		if !h.Offline {
			reached = append(reached, h.Host)
		}
	}
	slices.Sort(reached)
	unreached := model.Without(pipeline.Hosts(s), reached)
	if len(unreached) == 0 {
		return
	}

	ended.Failed = append(ended.Failed, unreached...)
	ended.Message = strings.TrimSpace(ended.Message + " The run did not reach " + model.HostList(unreached) + ".")
	if ended.Outcome == pipeline.Succeeded {
		ended.Outcome = pipeline.HostsFailed
	}
}
