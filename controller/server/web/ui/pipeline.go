package ui

import (
	"cmp"
	"context"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/review"
	"volant/controller/server/work/rollouts"
	"volant/internal/plural"
)

// pipelinePage shows a rollout, steps or slices.
type pipelinePage struct {
	*model.Pipeline
	*rollouts.PipelineResults
	Request  *model.Request
	Plan     string // its summary, if that can be read
	Hosts    pipeline.HostProgress
	Bar      template.HTML
	Actions  workActions
	Buttons  []pipelineButton // the other actions
	Confirm  *pipelineButton  // the action that the reader has chosen, or nil
	List     *List
	Rows     []stageRow
	Selected *stageRow // its details are shown; nil for none
	Gates    []gateView

	NotUndoable *irreversibleView // while it awaits approval
	Expected    *review.Expected  // the same, for steps
	Unrunnable  string            // why it cannot be approved
	PlanNotice  string
	ReleaseNote string
	Drift       string // that it has yet to take back

	UndoWarnings []string          // while the reader confirms an undo
	UndoChoices  model.UndoChoices // the defaults of that form
	LeftAlone    *stoppedHosts     // see PipelineResults.Stops
}

// pipelineButton is an action. Without Effect, it is taken at once.
type pipelineButton struct {
	Action        model.PipelineAction
	Label, Effect string
	Class         string
}

var pipelineButtons = []pipelineButton{
	{model.PipelineApprove, "Approve", "", "main"},
	{model.PipelineReject, "Reject", "The stages that await this approval do not run. Changes that were made stay in place.", "danger"},
	{model.PipelinePause, "Pause", "", ""},
	{model.PipelineResume, "Resume", "The pipeline continues, and repeats what failed or was inconclusive.", ""},
	{model.PipelineSkip, "Skip", "The rollout continues although a gate has not passed, or a host has handlers due. A drained host stays drained.", ""},
	{model.PipelineCancel, "Cancel", "Running stages are interrupted, and no others start. Changes that were made stay in place.", "danger"},
	{model.PipelineUndo, "Undo", "The waves that have run are undone, the latest first, and the job is held on their hosts.", "danger"},
}

type stageRow struct {
	*model.Stage
	Number int
	Run    *model.Run // the latest; nil if there is none in the index
	RanOn  string     // the name of the server of the latest attempt of a slice, or ""
	URL    string     // selects the stage
}

// ShowsRunStatus is false for the undo of a repeated wave whose run has failed as expected: its
// hosts pass only after the undo of the earlier attempt.
func (s stageRow) ShowsRunStatus() bool {
	return s.Run != nil && (s.Kind != model.StageUndo || s.State != model.StageSucceeded || s.Run.Failed == 0)
}

type gateView struct {
	model.GateResult
	Drawing *gateChart
}

// Violates reports whether a value is outside the bounds of the gate.
func (g gateView) Violates(v float64) bool {
	return g.Min != nil && v < *g.Min || g.Max != nil && v > *g.Max
}

func (p *jobPages) pipeline(w http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	version, _ := p.History.Changes.Value()
	q, err := p.Services.Requests.Request(ctx, requestID(r))
	if err == nil && q.Pipeline == "" { // it has yet to start
		return redirect(w, r, fmt.Sprintf("/requests/%d", q.ID))
	}
	page := &pipelinePage{Request: q, List: newList(r, "", "Filter by stage or host")}
	if err == nil {
		page.Pipeline, err = p.Services.Rollouts.Pipeline(ctx, q.ID)
	}
	if err == nil {
		page.PipelineResults, err = p.Services.Rollouts.PipelineResults(ctx, page.Pipeline)
	}
	if err != nil {
		return err
	}
	page.addStages(readerZone(r))
	lists := []*List{page.List}
	live := "/live"
	page.addActions(p.Services.Rollouts.Actions(ctx, page.Pipeline))
	page.Actions.Rerun = p.rerunURL(ctx, q)
	if err := p.addLeftAlone(ctx, page); err != nil {
		return err
	}
	if page.Confirm != nil {
		live = "" // the form is about the state that the reader sees
	}
	if page.Confirm != nil && page.Confirm.Action == model.PipelineUndo {
		if page.UndoWarnings, err = p.Services.Rollouts.UndoWarnings(ctx, page.Pipeline); err != nil {
			return err
		}
	}
	if report, err := p.Services.Requests.PlanOf(ctx, q); err == nil { // its own page shows an error
		page.Plan = report.Summary().String()
	}
	if page.State == model.PipelineAwaitingApproval {
		page.Unrunnable = p.Services.Rollouts.Unrunnable(ctx, q, page.Pipeline)
		page.NotUndoable = p.newIrreversibleView(r, q)
		lists = append(lists, page.NotUndoable.List)
		if page.Expected, err = p.Services.Reviews.Expected(ctx, q); err != nil {
			return err
		}
	}
	if page.Drift, err = p.Services.Requests.DriftWarning(ctx, q); err != nil {
		return err
	}
	page.PlanNotice = p.Services.Requests.PlanNotice(ctx, q)
	if strings.Contains(page.Message, page.PlanNotice) {
		page.PlanNotice = ""
	}
	page.ReleaseNote = p.noteOnRelease(ctx, q)
	page.Hosts = hostProgress(page.Pipeline)
	page.Bar = bar(progressShares(page.Kind, page.Hosts)...)
	if page.Kind == model.PipelineSlices && page.Counts.Hosts() >= page.Hosts.Total { // it is one run, and has all its results
		page.Bar = runBar(page.Counts, q.Options.Check)
	}
	return p.show(w, r, http.StatusOK, "pipeline", &Page{Title: fmt.Sprint(q.Job, " ", page.Kind.Noun(), " ", q.ID), Section: "runs", Live: live, Version: version, Data: page}, lists...)
}

// addLeftAlone adds the hosts that the undo has left alone, and the actions that deal with them.
func (p *jobPages) addLeftAlone(ctx context.Context, page *pipelinePage) (err error) {
	page.UndoChoices.Override = page.List.parameter("override") != ""
	if page.LeftAlone, err = p.stoppedByRollout(ctx, page.Stops); page.LeftAlone == nil {
		return err
	}

	page.LeftAlone.Overridden = page.Confirm != nil && page.UndoChoices.Override
	mayUndo := slices.ContainsFunc(page.Buttons, func(b pipelineButton) bool { return b.Action == model.PipelineUndo })
	if !mayUndo || page.Confirm != nil {
		return nil
	}
	page.LeftAlone.Override = fmt.Sprintf("/pipelines/%d?action=undo&override=yes", page.ID)
	if page.Previous != 0 {
		page.LeftAlone.RollBack = jobURL(page.Project, page.Job) + "/rollback"
	}
	return nil
}

// addStages adds a page of stages, and the details of the one that the address or the pipeline is at.
func (page *pipelinePage) addStages(zone *time.Location) {
	const shownStages = 25
	l, rows := page.List, make([]stageRow, len(page.Stages))
	for i := range page.Stages {
		rows[i] = stageRow{Stage: &page.Stages[i], Number: i + 1, Run: page.Runs[page.Stages[i].LastRun()]}
		if attempts := page.Stages[i].Attempts; len(attempts) > 0 {
			rows[i].RanOn = page.Servers[attempts[len(attempts)-1].Request].Name
		}
	}
	l.Size = shownStages
	page.Rows = pageOf(l, rows, func(s stageRow) string { return s.Name + " " + strings.Join(s.Hosts, " ") })
	for i, s := range page.Rows {
		page.Rows[i].URL = l.With("stage", strconv.Itoa(s.Number), "page", l.Value("page"), "action", "", "override", "") + "#stage"
	}
	number := page.StageNumber()
	for i, s := range page.Stages { // the last wave and its gates explain the state better than an undo or an approval
		if s.Kind == model.StageWave && len(s.Attempts) > 0 {
			number = i + 1
		}
	}
	if text := l.parameter("stage"); text != "" {
		if number, _ = strconv.Atoi(text); number < 1 || number > len(rows) {
			l.fail("The pipeline has no such stage.")
			return
		}
	}
	if number > 0 {
		page.Selected = &rows[number-1]
		for _, g := range page.Selected.Gates {
			page.Gates = append(page.Gates, gateView{g, newGateChart(g, page.Selected.Started, zone)})
		}
	}
}

func (page *pipelinePage) addActions(allowed []model.PipelineAction) {
	for _, b := range pipelineButtons {
		if !slices.Contains(allowed, b.Action) {
			continue
		}
		if b.Action == model.PipelineUndo && pipeline.HasReleased(page.Pipeline) { // its hosts are found when it starts
			b.Effect += " Hosts that got the release by convergence are undone first. Those that were new get the earlier release instead, if it can be reproduced."
		} else if b.Action == model.PipelineUndo {
			b.Label += " " + formatCount(pipeline.HostsToUndo(page.Pipeline), "host")
		}
		if !page.Actions.add(page, b.Action) {
			page.Buttons = append(page.Buttons, b)
		}
		if b.Effect != "" && string(b.Action) == page.List.Value("action") {
			page.Confirm = &b
		}
	}
}

// ShowsCounts reports whether the page has the results of slices. They divide the hosts that have
// not succeeded into failed, unreachable and incomplete ones, so no other line calls those failed.
func (page *pipelinePage) ShowsCounts() bool {
	return page.Kind == model.PipelineSlices && page.Counts.Hosts() > 0
}

// StageNumber returns the stage that the pipeline is at.
func (page *pipelinePage) StageNumber() int { return pipeline.StageNumber(page.Pipeline) }

// StepResults returns what the steps have passed on so far, as name and value.
func (page *pipelinePage) StepResults() [][2]string {
	var all model.Results
	if in := page.Request.Options.Step.Shown(); in != nil && page.Kind == model.PipelineSteps {
		all.Add(in.Results)
	}
	all.Add(page.ResultsBefore(len(page.Stages)))
	list := all.List()
	for i, result := range list {
		if !model.Legible(result[1]) {
			list[i][1] = model.Quote(result[1])
		}
	}
	return list
}

// Progress says how many stages have succeeded. It is "" once they are being reversed.
func (page *pipelinePage) Progress() string {
	if page.Hosts.Undone+page.Hosts.LeftAlone+page.Hosts.RolledBack > 0 {
		return ""
	}
	done, all := 0, 0
	for _, s := range page.Stages {
		if !s.OfUndo && s.Kind != model.StageOnFailure {
			all++
			if s.State == model.StageSucceeded {
				done++
			}
		}
	}
	return fmt.Sprintf("%d of %s succeeded", done, plural.Count(all, "stage"))
}

func (p *jobPages) actOnPipeline(w http.ResponseWriter, r *http.Request) error {
	id, action := requestID(r), model.PipelineAction(r.PathValue("action"))
	mixed := r.PostForm.Get("mixed")
	if action == "confirm-undo" { // the form that asks about mixed hosts
		if mixed != "yes" && mixed != withoutMixed {
			return errNoChoice
		}
		action = model.PipelineUndo
	}
	stage, err := strconv.Atoi(cmp.Or(r.PostForm.Get("stage"), "0"))
	switch {
	case !slices.Contains(model.PipelineActions, action):
		err = errNoPage
	case err != nil:
		err = model.UserError("The stage is not a number.")
	case action == model.PipelineUndo:
		form := r.PostForm
		choices := model.UndoChoices{Exact: mixed != "yes", Override: form.Get("override") != "", Credentials: form.Get("credentials") != "", Keep: keptItems(form.Get("keep"))}
		err = p.Services.Rollouts.Undo(r.Context(), id, form.Get("reason"), stage, choices)
	default:
		err = p.Services.Rollouts.ActAt(r.Context(), id, action, r.PostForm.Get("reason"), stage)
	}
	if err != nil {
		return err
	}
	return redirect(w, r, fmt.Sprintf("/pipelines/%d", id))
}
