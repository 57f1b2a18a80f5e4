package ui

import (
	"context"
	"html/template"
	"net/http"
	"net/url"
	"strings"
	"time"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
)

// fleetPage is the first page.
type fleetPage struct {
	*runindex.Fleet
	Group       string
	Groups      []string
	Bar         template.HTML
	Running     []*goingRun
	Changes     []model.Change
	MoreChanges int
	ForMe       []*model.Request // runs that wait for the reader's approval
	Grid        *grid
	Lines       []jobLine
	may         *model.Permissions
	Failures    []model.Failure
	// Remediate has the address of the job for each of Findings, "" where there is none.
	Remediate []string
}

// May reports whether the reader may acknowledge and silence a finding.
func (f *fleetPage) May(l *runindex.Finding) bool {
	return f.may.MayOn(model.RightRun, l.Owner)
}

const shownChanges = 20

type jobLine struct {
	*runindex.JobLine
	Cells template.HTML
}

// goingRun is a run that goes on, in one line.
type goingRun struct {
	ID, Title, Who string
	Begun          time.Time
	Task           string // that it is at
	Number, Of     int    // of tasks; Of is that of the last run, 0 if not known
	Done, Hosts    int    // hosts that are done with the task
	Counts         record.Counts
}

func (p *Pages) fleet(w http.ResponseWriter, r *http.Request) {
	ctx := r.Context()
	version, _ := p.History.Changes.Value()
	group := r.URL.Query().Get("group")
	f, err := p.History.Fleet(ctx, group)
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	page := &fleetPage{Fleet: f, Group: group, Grid: newGrid(f.Columns), Running: p.running(ctx)}
	page.Bar = bar(share{"ok", "as they should be", f.InSync}, share{"changed", "drifted", f.Drifted}, share{"failed", "failing", f.Failed},
		share{"lost", "silent", f.Unreachable}, share{"waits", "not rolled out", f.Pending + f.New}, share{"none", "unknown", f.Unknown})
	for _, l := range f.Findings {
		page.Remediate = append(page.Remediate, p.remediation(ctx, l))
	}
	for _, j := range f.Jobs {
		page.Lines = append(page.Lines, jobLine{j, page.Grid.line(j.States)})
	}
	if page.Groups, err = p.History.Index.GroupNames(ctx); err == nil {
		page.Changes, page.MoreChanges, err = p.History.Index.RecentChanges(ctx, time.Now().Add(-24*time.Hour), group, shownChanges)
		page.MoreChanges -= len(page.Changes)
	}
	if err == nil && p.Executor != nil {
		page.ForMe, err = p.Executor.AwaitingUser(ctx)
	}
	if err == nil && p.Executor != nil {
		page.Failures, err = p.Executor.Projects.Failures(ctx)
	}
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	page.may = model.PermissionsFrom(ctx)
	p.Render(w, r, http.StatusOK, "fleet", &Page{Title: "Fleet", Section: "fleet", Live: "/live", Version: version, Data: page})
}

// longestLimit is how long a list of hosts in an address may be: proxies cut longer ones.
const longestLimit = 4000

// remediation returns the address of a finding's job, limited to its hosts. It is "" if no job of
// this server can remediate it, or if the reader may not run that job.
func (p *Pages) remediation(ctx context.Context, l *runindex.Finding) string {
	if p.Executor == nil || !p.Executor.Remediates(l) {
		return ""
	}
	project, name, _ := strings.Cut(l.Job, "/")
	if !p.Executor.MayRun(ctx, project, name) {
		return ""
	}
	to := "/jobs/" + url.PathEscape(project) + "/" + url.PathEscape(name)
	if limit := strings.Join(l.Hosts, ","); len(limit) <= longestLimit {
		return to + "?limit=" + url.QueryEscape(limit)
	}
	return to + "?finding=" + l.ID()
}

// limitOf are the hosts that an address of a job asks for.
func (p *Pages) limitOf(r *http.Request) string {
	v := r.URL.Query()
	if name := v.Get("finding"); name != "" {
		if f, err := p.History.Finding(r.Context(), name); err == nil { // else all hosts would be meant
			return strings.Join(f.Hosts, ",")
		}
		return "!all" // nothing is like this any more
	}
	return v.Get("limit")
}

// running are the runs that go on.
func (p *Pages) running(ctx context.Context) []*goingRun {
	var out []*goingRun
	for _, run := range p.Live.Visible(ctx) {
		run.View(func(r *record.Report, _ uint64) { out = append(out, goingOf(r)) })
	}
	return out
}

// goingOf says where a run is.
func goingOf(r *record.Report) *goingRun {
	g := &goingRun{ID: r.ID, Title: runindex.Title(r.Summary), Who: r.User, Begun: r.Begun, Number: len(r.Tasks), Counts: record.Count(r.Recaps())}
	if g.Number > 0 {
		t := r.Tasks[g.Number-1]
		g.Task, g.Hosts = t.Name, len(t.Play.Hosts)
		for range t.ByHost {
			g.Done++
		}
	}
	return g
}
