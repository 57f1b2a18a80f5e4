package ui

import (
	"cmp"
	"context"
	"errors"
	"html/template"
	"net/http"
	"slices"
	"strings"

	"volant/controller/server/model"
)

// countedRows is how many rows a page counts beyond its own. Counting all of them would make the
// page slower with each day of history.
const countedRows = 1000

// runsPage is the list of work.
type runsPage struct {
	List   *List
	Rows   []workRow
	Hidden hiddenChecks
	CSV    string
}

// hiddenChecks counts the checks of schedules and of watching that match but are not listed.
type hiddenChecks struct {
	Count, Failed int
	More          bool // only the latest were counted
	Watching      bool // watching has started checks
}

// MoreFilters reports whether one of the filters that are folded by default is set.
func (page *runsPage) MoreFilters() bool {
	folded := []string{"kind", "check", "project", "group", "who", "host", "commit", "since", "until"}
	return slices.ContainsFunc(folded, func(name string) bool { return page.List.Value(name) != "" })
}

type workRow struct {
	model.Work
	Bar        template.HTML // of a run
	MayApprove bool
}

func (p *runPages) runs(w http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	version, _ := p.History.Changes.Value()
	names, err := p.workNames(ctx)
	if err != nil {
		return err
	}
	l := newList(r, "", "Filter by title or reason")
	q := workQuery(l, names, readerZone(r))
	if err := listError(l); err != nil {
		return err
	}

	page := &runsPage{List: l, Hidden: hiddenChecks{Watching: slices.Contains(names.users, string(model.ByWatch))}}
	exported := []string{"kind", cmp.Or(l.Value("kind"), allKinds)}
	if l.Value("check") == "" && q.User != string(model.BySchedule) && q.User != string(model.ByWatch) {
		if err := p.countHidden(ctx, q, &page.Hidden); err != nil {
			return err
		}
		q.Drift, exported = "no", append(exported, "check", withoutDriftChecks)
	}
	page.CSV = "/runs.csv" + strings.TrimPrefix(l.With(exported...), "/runs")
	if page.Rows, err = p.workRows(ctx, l, q); err != nil {
		return err
	}

	live := "/live"
	if q.Before != "" || l.Offset() > 0 { // new runs would shift the rows
		live = ""
	}
	return p.show(w, r, http.StatusOK, "runs", &Page{Title: "Runs", Section: "runs", Live: live, Version: version, Data: page})
}

func (p *runPages) workNames(ctx context.Context) (names workNames, _ error) {
	var errs [3]error
	names.jobs, errs[0] = p.History.Index.JobNames(ctx)
	names.groups, errs[1] = p.History.Index.GroupNames(ctx)
	names.users, errs[2] = p.History.Index.RunUsers(ctx)
	for _, project := range p.Services.Projects.Visible(ctx) {
		names.projects = append(names.projects, project.Name)
		for _, job := range project.Jobs { // it may have requests, but no run
			names.jobs = append(names.jobs, project.Name+"/"+job.Name)
		}
	}
	slices.Sort(names.jobs)
	names.jobs = slices.Compact(names.jobs)
	return names, errors.Join(errs[:]...)
}

func (p *runPages) countHidden(ctx context.Context, q model.WorkQuery, hidden *hiddenChecks) error {
	q.Drift, q.Order, q.Ascending, q.Limit = "yes", "", false, countedRows+1
	keys, err := p.History.Index.WorkKeys(ctx, q)
	hidden.Count, hidden.More = min(len(keys), countedRows), len(keys) > countedRows
	for _, key := range keys[:hidden.Count] {
		if key.Unsuccessful && q.State == "" {
			hidden.Failed++
		}
	}
	return err
}

// workRows returns the page of a list, and sets its total.
func (p *views) workRows(ctx context.Context, l *List, q model.WorkQuery) (rows []workRow, _ error) {
	counted := l.Offset() + countedRows
	q.Limit = counted + 1
	keys, err := p.History.Index.WorkKeys(ctx, q)
	if err != nil {
		return nil, err
	}
	l.setTotal(min(len(keys), counted))
	l.More = len(keys) > counted
	list, err := p.History.Index.Work(ctx, keys[l.Offset():min(l.Offset()+l.Size, len(keys))], q.Host)
	if err != nil {
		return nil, err
	}

	var runs []*model.Run
	for _, work := range list {
		row := workRow{Work: work}
		if work.Run != nil {
			row.Bar, runs = listedRunBar(work.Run), append(runs, work.Run)
		} else {
			row.MayApprove = p.Services.Reviews.AwaitsUser(ctx, work.Request)
		}
		rows = append(rows, row)
	}
	p.Services.Projects.DescribeRuns(ctx, runs...)
	return rows, nil
}
