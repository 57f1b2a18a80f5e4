package ui

import (
	"net/http"
	"slices"
	"strings"

	"volant/controller/change/plan"
	"volant/controller/report/record"
)

// planView is a page of the resources of a plan.
type planView struct {
	Error        string
	Summary      plan.Summary
	Hidden       string // why the content of private files is not shown, with code in backticks
	Pages        int
	Failures     []plan.Failure
	MoreFailures int
	Pending      []string
	Folded       int // the number of entries that only a filter shows
	List         *List
	Groups       [][]*plan.TaskResource // by hosts
}

var actionLabels = map[plan.Action]string{
	plan.ActionAdd: "Add", plan.ActionChange: "Change", plan.ActionRemove: "Remove", plan.ActionRun: "Run", plan.ActionRestart: "Restart",
	plan.ActionMaybe: "May change", plan.ActionRead: "Read",
}

const (
	shownPlanFailures = 20
	shownResources    = 100 // on a page
)

// newPlanView pages a report, or shows the error of reading it. hidden is as from Services.Reviews.ShownPlan.
func newPlanView(r *http.Request, report *plan.Report, hidden string, err error) *planView {
	v := &planView{List: newList(r, "", "Filter by resource, task or diff")}
	v.List.Anchor, v.List.Size = "plan", shownResources
	class := v.List.choose("class", "Kind", "", "All entries", string(plan.ClassChange), "Changes",
		string(plan.ClassUnevaluated), "Not evaluated", string(plan.ClassAtApply), "Known only at apply")
	host := strings.TrimSpace(v.List.filter("host"))
	if err != nil {
		v.Error = err.Error()
		return v
	}
	v.Summary, v.Pending = report.Summary(), report.Pending
	if slices.ContainsFunc(report.Entries, plan.Entry.HidesPrivate) {
		v.Hidden = "The content of some files is hidden, because they are not known to be readable by everyone. " + hidden
	}
	failures := slices.DeleteFunc(slices.Clone(report.Failures), func(f plan.Failure) bool { return host != "" && !slices.Contains(f.Hosts, host) })
	v.Failures, v.MoreFailures = failures[:min(len(failures), shownPlanFailures)], max(0, len(failures)-shownPlanFailures)
	if !v.List.Filtered() {
		var folded *plan.Report
		report, folded = report.Fold()
		v.Folded = len(folded.Entries)
	}
	selected := plan.Report{Entries: slices.DeleteFunc(slices.Clone(report.Entries), func(e plan.Entry) bool {
		return class != "" && string(e.Class) != class || host != "" && !slices.Contains(e.Hosts, host)
	})}
	var ordered []*plan.TaskResource
	resources := selected.Resources()
	for i := range resources {
		ordered = append(ordered, &resources[i])
	}
	ordered = slices.Concat(plan.Grouped(ordered)...)
	v.Groups = plan.Grouped(pageOf(v.List, ordered, func(r *plan.TaskResource) string {
		return strings.Join(slices.Concat([]string{r.Task.Name, r.Task.Module, r.Task.Path, r.Kind, r.Name, r.Attributes}, r.Notes, r.Details), " ")
	}))
	v.Pages = v.List.lastPage()
	return v
}

// detailClass returns the CSS class of a line of plan.Resource.Details.
func detailClass(line string) string {
	return map[string]string{"+": "add", "-": "del"}[line[:min(1, len(line))]]
}

// HasPlan reports whether the run has made a plan or was held to one.
func (h *runHead) HasPlan() bool {
	return h.Run.Command == "plan" || h.For != nil && h.For.Options.Planned()
}

type planTab struct {
	*runHead
	Plan  *planView
	Waves *wavesView
}

func (p *runPages) runPlan(w http.ResponseWriter, r *http.Request) error {
	var page *Page
	tab := &planTab{}
	if err := p.viewRun(r, "runplan", false, func(p *Page, head *runHead, _ *record.Report) { page, tab.runHead = p, head }); err != nil {
		return err
	}
	report, hidden, err := p.Services.Reviews.ShownPlan(r.Context(), tab.ID, tab.For, true)
	tab.Plan = newPlanView(r, report, hidden, err)
	if err != nil && tab.Going != nil && tab.Check {
		tab.Plan.Error = "The plan is shown when the run has finished."
	}
	stages, why := p.Services.Reviews.WavesOfPlan(r.Context(), tab.For)
	tab.Waves = wavesViewOf(r, stages, why)
	if err := listError(tab.Waves.List); err != nil {
		return err
	}
	page.Data = tab
	return p.show(w, r, http.StatusOK, "runplan", page, tab.Plan.List)
}
