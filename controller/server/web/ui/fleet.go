package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// fleetPage is the home page.
type fleetPage struct {
	*runindex.Fleet
	Group       string
	Groups      []string
	Tiles       []tile
	Trend       *trendChart
	Shown       []fleetFinding // the first of Findings
	Overview    overview
	Changes     []model.Change
	MoreChanges int
	ForMe       []*model.Request  // runs that wait for the reader's approval
	Pipelines   []*model.Pipeline // that have not ended
	Grid        *grid
	Lines       []jobLine
	may         *model.Permissions
	Failures    []model.Failure
	Restore     restoreNotice
	Holds       []holdView
	Automatic   remediations
	Convergence convergence
}

// fleetDetails is the address of the tab that has the findings and their forms.
const fleetDetails = "/#tab-attention"

// tile counts the hosts that have a status.
type tile struct {
	Status           model.HostStatus
	Hosts, Yesterday int
}

type fleetFinding struct {
	*runindex.Finding
	ExactID    string // that of the stored finding, whose diff may be that of another host
	Remediate  string // see fleetPages.remediation
	RejectedBy int64  // see reconcile.Service.RejectedBy
	Notes      []remediationNote
	Anchor     string // identifies it across live updates, also if its diff changes
}

// May reports whether the reader may acknowledge and silence a finding.
func (f *fleetPage) May(l *runindex.Finding) bool {
	return f.may.MayOn(model.RightRun, l.Owner)
}

// The lengths of the lists on the page.
const (
	shownChanges       = 20
	shownFleetJobs     = 25
	shownFleetFindings = 100
	maxOpenPipelines   = 1000
)

type jobLine struct {
	*runindex.JobLine
	Cells      template.HTML
	Last       *model.Run      // nil if its runs were deleted
	Pipeline   *model.Pipeline // see model.LeadingPipeline
	Strip      *strip
	Configured bool // a project of the server defines it
}

// Mode qualifies the status if it is not that of an ordinary run. Otherwise it returns "".
func (j jobLine) Mode() string {
	showsRun := j.Pipeline == nil && j.Last != nil
	switch {
	case j.Pipeline != nil && j.Pipeline.Check, showsRun && j.Last.Check:
		return "check mode"
	case showsRun && j.Last.Undo:
		return "undo"
	}
	return ""
}

// URL returns the address of the job or, for a playbook that is no job, of its runs.
func (j jobLine) URL() string {
	if !j.Configured {
		return "/runs?job=" + url.QueryEscape(j.Name)
	}
	project, job, _ := strings.Cut(j.Name, "/")
	return jobURL(project, job)
}

func (p *fleetPages) fleet(w http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	version, _ := p.History.Changes.Value()
	query := r.URL.Query()
	group := query.Get("group")
	period, err := runindex.PeriodNamed(query.Get("period"))
	if err != nil {
		return &statusError{http.StatusBadRequest, err}
	}
	f, err := p.History.Fleet(ctx, group)
	if err != nil {
		return err
	}
	page := &fleetPage{Fleet: f, Group: group, Tiles: tiles(f), Grid: newGrid(f.Columns)}
	seen, rejectedBy := map[string]int{}, p.Services.Reconciler.Rejections(ctx)
	for i, finding := range p.withOwnDiffs(ctx, f.Findings) {
		if i < shownFleetFindings || query.Has("all") {
			task := (&runindex.Finding{State: finding.State, Job: finding.Job, Task: finding.Task}).ID()
			seen[task]++
			stored := f.Findings[i]
			page.Shown = append(page.Shown, fleetFinding{
				Finding: finding, ExactID: stored.ExactID(), Remediate: p.remediation(ctx, stored), RejectedBy: rejectedBy(finding.Job),
				Anchor: fmt.Sprint(task, "-", seen[task]),
			})
		}
	}
	if err = p.addHistory(ctx, page, period, readerZone(r)); err == nil {
		page.Groups, err = p.History.GroupNames(ctx, group)
	}
	if err == nil {
		page.Changes, page.MoreChanges, err = p.History.Index.RecentChanges(ctx, time.Now().Add(-24*time.Hour), group, shownChanges)
		page.MoreChanges -= len(page.Changes)
	}
	if err == nil {
		page.Holds, err = p.holds(ctx, "", "", "", fleetDetails)
	}
	if err == nil {
		page.Automatic, err = p.remediations(ctx, "", "", "", fleetDetails)
	}
	for i, f := range page.Shown {
		page.Shown[i].Notes = page.Automatic.Of(f.Finding)
	}
	if err == nil {
		page.ForMe, err = p.Services.Reviews.AwaitingUser(ctx)
	}
	if err == nil {
		page.Pipelines, err = p.Services.Rollouts.Pipelines(ctx, model.PipelineQuery{Open: true, Limit: maxOpenPipelines})
	}
	if err == nil {
		page.Failures, err = p.Services.Projects.Failures(ctx)
	}
	if err == nil {
		page.Restore, page.Failures, err = p.restoreNotice(ctx, page.Failures, fleetDetails)
	}
	if err != nil {
		return err
	}
	page.Convergence = p.convergence(ctx, f.Convergences(), fleetDetails)
	page.may = model.PermissionsFrom(ctx)
	if page.Overview, err = p.overview(ctx, page); err != nil {
		return err
	}
	return p.show(w, r, http.StatusOK, "fleet", &Page{Title: "Fleet", Section: "fleet", Live: "/live", Version: version, Data: page})
}

// tiles returns the four main statuses, and the others if some host has them.
func tiles(f *runindex.Fleet) (out []tile) {
	yesterday := cmp.Or(f.Yesterday, &model.States{})
	for i, status := range []model.HostStatus{
		model.HostInSync, model.HostDrifted, model.HostFailed, model.HostUnreachable, model.HostPending, model.HostNew, model.HostUnknown,
	} {
		if n := *f.Of(status); n > 0 || i < 4 {
			out = append(out, tile{status, n, *yesterday.Of(status)})
		}
	}
	return out
}

// addHistory adds the chart and the jobs with their recent runs.
func (p *fleetPages) addHistory(ctx context.Context, page *fleetPage, period runindex.Period, zone *time.Location) error {
	trend, err := p.History.Trend(ctx, page.Group, period, time.Now().In(zone))
	if err != nil {
		return err
	}
	page.Trend = newTrendChart(trend, page.Group, zone)
	jobs := page.JobsWithStates(shownFleetJobs)
	var names []string
	for _, j := range jobs {
		names = append(names, j.Name)
	}
	pipelines, err := p.Services.DB.LatestPipelines(ctx)
	if err != nil {
		return err
	}
	runs, err := p.History.Index.RecentRuns(ctx, names, stripRuns)
	for _, j := range jobs {
		project, job, _ := strings.Cut(j.Name, "/")
		_, missing := p.Services.Projects.VisibleJob(ctx, project, job)
		last := cmp.Or(runs[j.Name]...)
		page.Lines = append(page.Lines, jobLine{
			JobLine: j, Cells: page.Grid.line(j.States), Last: last, Pipeline: model.LeadingPipeline(pipelines[j.Name], last),
			Strip: newStrip(runs[j.Name], zone), Configured: missing == nil,
		})
	}
	return err
}

// mark acknowledges or silences a finding on the hosts that the page has shown with it.
func (p *fleetPages) mark(w http.ResponseWriter, r *http.Request) error {
	f, err := p.History.FindingToActOn(r.Context(), r.PostForm.Get("finding"), nil)
	if gone, ok := errors.AsType[model.NotFoundError](err); ok { // the page exists
		return model.Conflict(string(gone))
	}
	if err != nil {
		return err
	}

	m := &model.Mark{Reason: strings.TrimSpace(r.PostForm.Get("reason")), Key: f.Key()}
	if r.PostForm.Get("what") == "silence" {
		day, err := time.ParseInLocation(time.DateOnly, r.PostForm.Get("until"), readerZone(r))
		if err != nil {
			return model.AtField("until", model.UserError("Choose the last day of the silence."))
		}
		m.Until = day.AddDate(0, 0, 1) // the day counts
	}
	if err := p.History.Mark(r.Context(), m); err != nil {
		return err
	}
	if f.Group != "" {
		return redirect(w, r, "/?group="+url.QueryEscape(f.Group)+"#tab-attention")
	}
	return redirect(w, r, fleetDetails)
}

// unmark removes a mark.
func (p *fleetPages) unmark(w http.ResponseWriter, r *http.Request) error {
	if err := p.History.Unmark(r.Context(), pathID(r, "mark")); err != nil {
		return err
	}
	return redirect(w, r, fleetDetails)
}
