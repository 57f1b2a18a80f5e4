package rollouts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
)

// Pipeline returns a pipeline that the caller may view, or a model.NotFoundError.
func (ro *Service) Pipeline(ctx context.Context, id int64) (*model.Pipeline, error) {
	p, err := ro.DB.Pipeline(ctx, id)
	if err == nil && p == nil {
		if q, _ := ro.Requests.Request(ctx, id); q != nil && q.State.Pending() && q.PipelineKind() != "" { // an error only loses the hint
			return nil, model.NotFoundError(fmt.Sprintf("Pipeline %d has not started. Approve or cancel its request, at /requests/%[1]d.", id))
		}
		return nil, model.NotFoundError(fmt.Sprintf("There is no pipeline %d.", id))
	}
	return p, err
}

// Pipelines lists the pipelines that the caller may view, without their stages, the newest first.
func (ro *Service) Pipelines(ctx context.Context, query model.PipelineQuery) ([]*model.Pipeline, error) {
	return ro.DB.Pipelines(ctx, query)
}

// auditActions has the entry of each action in the audit log.
var auditActions = map[model.PipelineAction]string{
	model.PipelinePause: "pipeline paused", model.PipelineResume: "pipeline resumed", model.PipelineSkip: "pipeline gates skipped",
	model.PipelineCancel: "pipeline canceled", model.PipelineUndo: "pipeline undo requested",
	model.PipelineApprove: "pipeline approved", model.PipelineReject: "pipeline rejected",
}

// Actions returns the actions that the user of ctx may take now.
func (ro *Service) Actions(ctx context.Context, p *model.Pipeline) []model.PipelineAction {
	q, err := ro.Requests.Request(ctx, p.ID)
	return slices.DeleteFunc([]model.PipelineAction{
		model.PipelineApprove, model.PipelineReject, model.PipelinePause, model.PipelineResume, model.PipelineSkip, model.PipelineUndo, model.PipelineCancel,
	}, func(a model.PipelineAction) bool { return err != nil || ro.mayAct(ctx, q, p, a) != nil })
}

// Act takes an action for the user of ctx. A double click counts once.
func (ro *Service) Act(ctx context.Context, id int64, action model.PipelineAction, reason string) error {
	return ro.ActAt(ctx, id, action, reason, 0)
}

// ActAt is Act for the stage that the user has seen, as pipeline.StageNumber counts it, or for any if that is 0.
func (ro *Service) ActAt(ctx context.Context, id int64, action model.PipelineAction, reason string, stage int) error {
	return ro.act(ctx, id, action, reason, stage, model.UndoChoices{})
}

// Undo is ActAt for an undo.
func (ro *Service) Undo(ctx context.Context, id int64, reason string, stage int, choices model.UndoChoices) (err error) {
	if choices.Keep, err = runspec.CleanKept(choices.Keep); err != nil {
		return err
	}
	return ro.act(ctx, id, model.PipelineUndo, reason, stage, choices)
}

func (ro *Service) act(ctx context.Context, id int64, action model.PipelineAction, reason string, stage int, choices model.UndoChoices) error {
	p, err := ro.Pipeline(ctx, id)
	if err != nil {
		return err
	}
	q, err := ro.Requests.Request(ctx, id)
	if err != nil {
		return err
	}
	// It is stored again, so it needs the results of the steps that the user may not view.
	if p, err = ro.Pipeline(model.Unrestricted(ctx), p.ID); err != nil {
		return err
	}

	user := auth.From(ctx)
	switch reason, err = runspec.CleanReason(reason); {
	case err != nil:
		return err
	case user == nil:
		return model.Errorf("This requires a user.")
	case auditActions[action] == "":
		return model.Errorf("Unknown action %.100q.", action)
	}

	isOtherUndo := action == model.PipelineUndo && p.Undo != nil && !p.Undo.Equal(choices)
	if !isOtherUndo && ro.isDoubleClick(p, action, user.Name, stage) {
		return nil
	}
	if err := ro.mayAct(ctx, q, p, action); err != nil {
		return err
	}
	if stage != 0 && stage != pipeline.StageNumber(p) {
		return model.Conflict(fmt.Sprintf("The pipeline is not at stage %d. Review it again.", stage))
	}
	if action == model.PipelineSkip && reason == "" {
		return model.AtField("reason", model.Errorf("Enter a reason for skipping the gates. It is recorded in the audit log."))
	}
	if action == model.PipelineUndo {
		if err := ro.refuseSplitSecret(ctx, q, p); err != nil {
			return err
		}
		if err := ro.refuseUnknownKept(ctx, p, choices.Keep); err != nil {
			return err
		}
	}

	event := pipeline.Action{Action: action, User: user.Name, Reason: reason, Choices: choices}
	if rules := ro.Requests.Conditions(q).Rules; rules != nil {
		event.Team = rules.Approve
	}
	_, err = ro.change(ctx, q, p, func(tx *store.Tx) (pipeline.Event, error) {
		return event, auth.Audit(ctx, tx, auditActions[action], q.FullName(), pipelineDetail(p, strings.TrimSpace(reason+choicesDetail(choices))))
	})
	if errors.Is(err, store.ErrRequestChanged) {
		if version, _ := ro.DB.PipelineVersion(ctx, id); version != p.Version {
			return ro.act(ctx, id, action, reason, stage, choices)
		}
	}
	return err
}

// choicesDetail describes the options of an undo for the audit log, with a space before them.
func choicesDetail(c model.UndoChoices) string {
	if text := c.Sentences(); text != "" {
		return " (" + strings.TrimSpace(text) + ")"
	}
	return ""
}

// isDoubleClick reports whether an action only repeats the one that the same user has just taken.
func (ro *Service) isDoubleClick(p *model.Pipeline, action model.PipelineAction, user string, stage int) bool {
	last := p.LastAction
	if last.Action != action || last.User != user {
		return false
	}
	if ro.Now().Sub(last.Time).Abs() >= core.DoubleClickWithin {
		return false
	}

	// The second click must not approve the next stage, which the user has not seen.
	approvesUnseenStage := action == model.PipelineApprove && stage != pipeline.StageNumber(p)
	return approvesUnseenStage || !pipeline.Allows(p, action)
}

// pipelineDetail describes a pipeline and its stage for the audit log.
func pipelineDetail(p *model.Pipeline, text string) string {
	detail := fmt.Sprintf("pipeline %d", p.ID)
	if i := pipeline.Current(p); i >= 0 && p.State.Open() {
		detail += ", " + p.Stages[i].Name
	}
	if text != "" {
		detail += ": " + text
	}
	return detail
}

// mayAct fails unless the user of ctx may take an action now.
func (ro *Service) mayAct(ctx context.Context, q *model.Request, p *model.Pipeline, action model.PipelineAction) error {
	right := model.RightRun
	c := ro.Requests.Conditions(q)
	decides := action == model.PipelineApprove || action == model.PipelineReject
	if decides {
		right = model.RightApprove
	}
	if err := ro.Requests.Require(ctx, right, q.Project, q.Job); err != nil {
		return err
	}

	reopens := action == model.PipelineResume && !p.State.Open()
	stageInProgress := p.State.Open() && slices.ContainsFunc(p.Stages, pipeline.HasRequest)

	switch {
	case q.Unsupported:
		return model.Conflict("This pipeline was created by a newer release of Volant. Install that release to continue it.")
	case action == model.PipelineUndo && stageInProgress:
		return model.Conflict("A stage is in progress. Pause the pipeline and wait for the stage, or cancel it first.")
	case !pipeline.Allows(p, action):
		return model.Conflict(fmt.Sprintf("The action %s is not available in the pipeline's state (%s).", action, p.State))
	case decides && !c.Now.Before(pipeline.Deadline(p)):
		return model.Conflict("The approval has expired.")
	case decides:
		if text := ro.refuseStageApprover(q, p, auth.From(ctx)); text != "" {
			return model.ForbiddenError(text)
		}
		if text := ro.Unrunnable(ctx, q, p); text != "" && action == model.PipelineApprove {
			return model.Conflict(text)
		}
	case action == model.PipelineSkip && len(queue.ApproverGroups(q, c)) > 0:
		if text := queue.RefuseApprover(q, auth.From(ctx), c); text != "" {
			return model.ForbiddenError("The gates are part of the approved request, so skipping them is an approval. " + text)
		}
	case action == model.PipelineUndo && c.Rules == nil:
		return model.Conflict("An undo follows the rules of its job, and there is no job " + q.FullName() + ".")
	case reopens && q.Options.Parent != nil:
		return requests.ErrStage(q)
	case reopens:
		return ro.refuseResume(ctx, p)
	case action == model.PipelineUndo, action == model.PipelineResume && pipeline.HaltedAtWave(p):
		return ro.refuseUnconfirmed(ctx, p)
	}
	return nil
}

// Unrunnable says why the stages that await an approval would be refused, or "". An undo has a
// requester of its own, and the steps have the rules of their own jobs.
func (ro *Service) Unrunnable(ctx context.Context, q *model.Request, p *model.Pipeline) string {
	if p.Undo != nil || !slices.ContainsFunc(p.Stages, func(s model.Stage) bool { return s.State == model.StageNotStarted }) {
		return ""
	}
	return ro.Requests.Refusal(ctx, q)
}

// refuseStageApprover says why a user may not decide the approval that a pipeline awaits.
func (ro *Service) refuseStageApprover(q *model.Request, p *model.Pipeline, u *model.User) string {
	stage := &model.Request{RunSpec: model.RunSpec{Project: q.Project, Job: q.Job, Requester: q.Requester}}
	if p.Undo != nil {
		stage.Requester = model.Requester{Kind: model.ByUser, Name: p.Undo.User}
	}
	return queue.RefuseApprover(stage, u, queue.Conditions{Policy: ro.Policy(), Rules: &model.Rules{Approve: p.Stages[pipeline.Current(p)].Team}})
}
