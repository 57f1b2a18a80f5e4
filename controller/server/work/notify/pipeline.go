package notify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline"
)

// pipelineEvents has the title of each state that is notified, and the values of the key on that
// select it besides settings.OnPipeline.
var pipelineEvents = map[model.PipelineState]struct {
	title string
	on    []string
}{
	model.PipelineAwaitingApproval: {"is awaiting approval", []string{settings.OnApproval}},
	model.PipelinePaused:           {"is paused", []string{"interrupted", "unknown"}},
	model.PipelineHalted:           {"has halted", []string{"failed"}},
	model.PipelineUndoing:          {"is being undone", []string{settings.OnUndo, "failed"}},
	model.PipelineSucceeded:        {"succeeded", []string{"ok", "changed"}},
	model.PipelineFailed:           {"failed", []string{"failed"}},
	model.PipelineCanceled:         {"was canceled", []string{"interrupted"}},
	model.PipelineUndone:           {"was undone", []string{settings.OnUndo}},
	model.PipelinePartlyUndone:     {"was partly undone", []string{settings.OnUndo, "failed"}},
	model.PipelineRolledBack:       {"was rolled back", []string{settings.OnUndo, "failed"}},
}

// PipelineChanged stores the notifications about a pipeline's new state, in the transaction that
// changes it. In check mode there are none: its steps, or its slices together, are reported like other check runs.
func (n *Notifier) PipelineChanged(ctx context.Context, tx *store.Tx, before, p *model.Pipeline) error {
	event, ok := pipelineEvents[p.State]
	if !ok || before != nil && before.Undo != nil && before.Undo.Before == p.State && p.Undo == nil { // its undo was not approved
		return nil
	}
	q, err := tx.Request(ctx, p.ID)
	if q == nil || q.Options.Check {
		return err
	}
	outer, err := n.parentTargets(ctx, tx.Reader, q)
	if err != nil {
		return err
	}
	if p.State == model.PipelineSucceeded && len(p.Held) > 0 {
		event.title = "has left out held hosts"
	}
	if p.RollingBack() {
		event.title = "is being rolled back"
	}
	if p.Substatus() == model.PipelineNotUndone {
		event.title = "was not undone"
	}
	drained, err := tx.DrainedHosts(ctx, p.Project, p.Job)
	if err != nil {
		return err
	}
	out := n.describePipeline(q, p, event.title)
	out.addLine("Still drained: ", some(pipeline.StillDrained(p, drained)))
	for _, command := range pipeline.NextCommands(p, pipeline.Stops(p)) {
		out.addLine("", command)
	}
	for target, to := range n.targets(q.Project, q.Job) {
		if p.State == model.PipelineSucceeded && slices.Contains(outer, target) {
			continue
		}
		repeated, err := trackPipeline(ctx, tx, q, p, target)
		if err == nil && !repeated && (to.Wants(settings.OnPipeline) || to.Wants(event.on...)) {
			err = n.add(ctx, tx, target, out)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// trackPipeline records the outcome of a job for a target. It reports whether a schedule has only
// repeated the last one, which is not notified for any job. A rollout that had waves is never a repeat.
func trackPipeline(ctx context.Context, tx *store.Tx, q *model.Request, p *model.Pipeline, target string) (repeated bool, err error) {
	o := store.RequestResult{Request: q}
	outcome := map[model.PipelineState]string{
		model.PipelineSucceeded: "ok", model.PipelineFailed: "failed", model.PipelineHalted: "failed", model.PipelineUndoing: "failed",
	}[p.State]
	if outcome == "" || !reportable(o) {
		return false, nil
	}
	last, err := tx.NotifiedOutcome(ctx, subjectOf(o), false, target)
	if err != nil {
		return false, err
	}
	routine := q.Requester.Kind == model.BySchedule && !p.State.Open() && (p.Kind != model.PipelineRollout || len(p.Stages) == 0)
	return routine && cmp.Or(last, "ok") == outcome, tx.SetNotified(ctx, store.Notified{Subject: subjectOf(o), Target: target, Outcome: outcome})
}

func (n *Notifier) describePipeline(q *model.Request, p *model.Pipeline, title string) *Notification {
	out := &Notification{
		Title: fmt.Sprintf("%s: %s %d %s", q.FullName(), p.Kind.Noun(), p.ID, title), URL: fmt.Sprintf("%s/pipelines/%d", n.Address, p.ID),
		Project: q.Project, Job: q.FullName(), Outcome: string(p.State), Pipeline: p.Kind, Who: q.Requester.Name, Ended: p.Finished,
		Request: q.ID, Reason: line(q.Reason), Commit: q.Content.Commit, Approver: q.Approver,
	}
	text, _, _ := strings.Cut(strings.TrimSpace(p.Message), "\n")
	out.Text = record.Cell(fmt.Sprintf("%.1500s", text)) // line would cut off a task's error, or what an undo has left
	if number := pipeline.StageNumber(p); number > 0 && p.State != model.PipelineSucceeded {
		s := &p.Stages[number-1]
		out.addLine("Stage: ", s.Name)
		out.addLine("Hosts: ", some(s.Hosts))
		out.addLine("Health: ", verdicts(s.Health))
		out.addLine("Gates: ", verdicts(s.Gates))
		out.Run = s.LastRun()
		out.setHosts(s.Hosts)
		if n := len(s.Attempts); n > 0 {
			out.addLine("Failed or unreachable: ", some(s.Attempts[n-1].Failed))
		}
	}
	out.addLine("Requested by: ", q.Requester.Name)
	out.addLine("Reason: ", q.Reason)
	return out
}

// verdicts lists results without their messages.
func verdicts(results []model.GateResult) string {
	var parts []string
	for _, r := range results {
		parts = append(parts, r.Name+" "+string(r.Verdict))
	}
	return strings.Join(parts, ", ")
}

// parentTargets returns the targets that learn the result of a stage from its pipeline.
func (n *Notifier) parentTargets(ctx context.Context, db store.Reader, q *model.Request) ([]string, error) {
	if q.Options.Parent == nil || q.Options.Check {
		return nil, nil
	}
	parent, err := db.Request(ctx, q.Options.Parent.Pipeline)
	if parent == nil {
		return nil, err
	}
	return n.Wants(parent.Project, parent.Job), nil
}
