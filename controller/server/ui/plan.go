package ui

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"volant/controller/change/plan"
	"volant/controller/record"
)

// planView is a page of a plan.
type planView struct {
	Error    string
	Summary  plan.Summary
	Failures []plan.Failure
	List     *List
	Entries  []planEntry
}

type planEntry struct {
	plan.Entry
	Status statusLabel
	Cut    bool // its diff or arguments
}

var planLabels = map[plan.Class]statusLabel{
	plan.ClassChange:      {"changed", "Would change"},
	plan.ClassUnevaluated: {"none", "Not evaluated"},
	plan.ClassAtApply:     {"waits", "Known only at apply"},
}

const (
	shownPlanFailures = 20
	shownPlanText     = 64 << 10 // bytes of a diff
)

// newPlanView pages a report, or shows the error of reading it.
func newPlanView(r *http.Request, report *plan.Report, err error) *planView {
	v := &planView{List: newList(r, "", "Filter by task or diff")}
	v.List.Anchor = "plan"
	class := v.List.choose("class", "Kind", "", "All entries", string(plan.ClassChange), "Changes",
		string(plan.ClassUnevaluated), "Not evaluated", string(plan.ClassAtApply), "Known only at apply")
	host := strings.TrimSpace(v.List.filter("host"))
	if err != nil {
		v.Error = err.Error()
		return v
	}
	v.Summary = report.Summary()
	for _, f := range report.Failures {
		if len(v.Failures) < shownPlanFailures && (host == "" || slices.Contains(f.Hosts, host)) {
			v.Failures = append(v.Failures, f)
		}
	}
	entries := slices.DeleteFunc(slices.Concat(report.Of(plan.ClassChange), report.Of(plan.ClassUnevaluated), report.Of(plan.ClassAtApply)), func(e plan.Entry) bool {
		return class != "" && string(e.Class) != class || host != "" && !slices.Contains(e.Hosts, host)
	})
	for _, e := range pageOf(v.List, entries, func(e plan.Entry) string {
		return strings.Join([]string{e.Task.Name, e.Task.Module, e.Task.Path, e.Item, e.Args, e.Diff}, " ")
	}) {
		cut := max(len(e.Diff), len(e.Args)) > shownPlanText
		e.Diff, e.Args = record.Printable(e.Diff[:min(len(e.Diff), shownPlanText)]), record.Printable(e.Args[:min(len(e.Args), shownPlanText)])
		v.Entries = append(v.Entries, planEntry{e, planLabels[e.Class], cut})
	}
	return v
}

// HasPlan reports whether the run has made a plan or was held to one.
func (h *runHead) HasPlan() bool {
	return h.Run.Command == "plan" || h.For != nil && h.For.Options.Planned()
}

type planTab struct {
	*runHead
	Plan *planView
}

func (p *Pages) runPlan(w http.ResponseWriter, r *http.Request) {
	var page *Page
	tab := &planTab{}
	if err := p.viewRun(r, "runplan", false, func(p *Page, head *runHead, _ *record.Report) { page, tab.runHead = p, head }); err != nil {
		p.missing(w, r, err)
		return
	}
	report, err := p.planOfRun(r.Context(), tab.runHead)
	if tab.Plan = newPlanView(r, report, err); err != nil && tab.Going != nil && tab.Check {
		tab.Plan.Error = "The plan is shown when the run has finished."
	}
	if page.Data = tab; !p.badList(w, r, tab.Plan.List) {
		p.Render(w, r, http.StatusOK, "runplan", page)
	}
}

func (p *Pages) planOfRun(ctx context.Context, head *runHead) (*plan.Report, error) {
	if head.For != nil && head.For.Options.Plan != nil {
		return p.Executor.PlanOf(ctx, head.For)
	}
	made, err := p.History.PlanOf(ctx, head.ID)
	if err != nil {
		return nil, err
	}
	return &made.Report, nil
}
