package ui

import (
	"encoding/csv"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/record"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
)

// runsPage lists runs.
type runsPage struct {
	List *List
	Runs []runLine
	// Hidden counts the checks of schedules and of watching that match but are not listed, and HiddenFailed those that did not succeed.
	Hidden, HiddenFailed int
	CSV                  string
	Watching             bool // watching has started checks
}

// MoreFilters reports whether one of the filters that are folded by default is set.
func (page *runsPage) MoreFilters() bool {
	folded := []string{"check", "group", "who", "host", "commit", "since", "until"}
	return slices.ContainsFunc(folded, func(name string) bool { return page.List.Value(name) != "" })
}

type runLine struct {
	*model.Run
	Bar template.HTML
}

// withoutDriftChecks is the default of the parameter check on the page. That of /runs.csv is all runs.
const withoutDriftChecks = "nodrift"

// runNames are the choices of the filters.
type runNames struct{ jobs, groups, users []string }

// runsQuery reads the filters and the order of a list of runs. modes are the first options of the parameter check.
func runsQuery(l *List, names runNames, modes ...string) model.RunQuery {
	q, err := queryOf(url.Values{"since": {l.filter("since")}, "until": {l.filter("until")}})
	if err != nil {
		l.fail("%s", err)
	}
	q.Search, q.Host, q.Commit, q.Before = l.Text, strings.TrimSpace(l.filter("host")), strings.ToLower(l.filter("commit")), l.filter("before")
	switch mode := l.choose("check", "Mode", append(modes, "all", "All runs", "no", "Real runs", "yes", "Check mode", "drift", "Drift checks")...); mode {
	case "yes", "no":
		q.Check = mode
	case "drift":
		q.Drift = "yes"
	case withoutDriftChecks:
		q.Drift = "no"
	}
	q.Job = l.chooseName("job", "Job or playbook", "All jobs", names.jobs)
	q.Adhoc = strings.HasSuffix(q.Job, "/"+jobs.AdhocName)
	q.State = l.choose("state", "Status", "", "All statuses", "bad", "Unsuccessful", "changed", "Changed or would change", "ok", "Succeeded", "running", "Running",
		"failed", "Failed", "some failed", "Failed on some hosts", "some unreachable", "Unreachable", "no hosts", "No hosts matched",
		"interrupted", "Interrupted", "cancelled", "Canceled")
	if q.State == string(record.StateFailed) {
		q.State, q.States = "", []record.State{record.StateFailed, record.StateSomeFailed}
	}
	q.Group = l.chooseName("group", "Group", "All groups", names.groups)
	q.User = l.chooseName("who", "Started by", "All users", names.users)
	l.sortBy("-started", "-duration", "title", "status", "user")
	q.Order, q.Ascending = l.Order, !l.Descending
	return q
}

// queryOf reads the parameters since and until. They are dates or times in the server's zone.
func queryOf(v url.Values) (q model.RunQuery, _ error) {
	for name, to := range map[string]*time.Time{"since": &q.Since, "until": &q.Until} {
		text := v.Get(name)
		if text == "" {
			continue
		}
		var err error
		for _, form := range []string{"2006-01-02", "2006-01-02T15:04", time.RFC3339} {
			if *to, err = time.ParseInLocation(form, text, time.Local); err == nil {
				break
			}
		}
		if err != nil {
			return q, fmt.Errorf("%q is not a date. Use the form 2026-01-31.", text) //nolint:staticcheck // shown as it is
		}
		if name == "until" && len(text) == len("2006-01-02") { // that day is part of it
			*to = to.AddDate(0, 0, 1)
		}
	}
	return q, nil
}

func (p *runPages) runs(w http.ResponseWriter, r *http.Request) error {
	ctx, index := r.Context(), p.History.Index
	version, _ := p.History.Changes.Value()
	var names runNames
	var errs [5]error
	names.jobs, errs[0] = index.JobNames(ctx)
	names.groups, errs[1] = index.GroupNames(ctx)
	names.users, errs[2] = index.RunUsers(ctx)
	l := newList(r, "", "Filter by title or reason")
	q := runsQuery(l, names, "", "Without drift checks")
	if err := listError(l); err != nil {
		return err
	}
	page := &runsPage{List: l, CSV: l.With(), Watching: slices.Contains(names.users, string(model.ByWatch))}
	if l.Value("check") == "" && q.User != string(model.BySchedule) && q.User != string(model.ByWatch) {
		hidden := q
		hidden.Drift, q.Drift, page.CSV = "yes", "no", l.With("check", withoutDriftChecks)
		if page.Hidden, errs[3] = index.CountRuns(ctx, hidden); page.Hidden > 0 && q.State == "" && q.States == nil {
			hidden.State = "bad"
			page.HiddenFailed, errs[4] = index.CountRuns(ctx, hidden)
		}
	}
	page.CSV = "/runs.csv" + strings.TrimPrefix(page.CSV, "/runs")
	total, countErr := index.CountRuns(ctx, q)
	l.setTotal(total)
	q.Offset, q.Limit = l.Offset(), l.Size
	list, err := index.Runs(ctx, q)
	if err = errors.Join(err, countErr, index.SetParents(ctx, list), errors.Join(errs[:]...)); err != nil {
		return err
	}
	p.Services.Projects.DescribeRuns(ctx, list...)
	for _, run := range list {
		page.Runs = append(page.Runs, runLine{run, listedRunBar(run)})
	}
	live := "/live"
	if q.Before != "" || q.Offset > 0 { // new runs would shift the rows
		live = ""
	}
	return p.show(w, r, http.StatusOK, "runs", &Page{Title: "Runs", Section: "runs", Live: live, Version: version, Data: page})
}

// spreadsheet writes all runs that match as CSV.
func (p *runPages) spreadsheet(w http.ResponseWriter, r *http.Request) error {
	l := newList(r, "", "")
	q := runsQuery(l, runNames{}, "", "", withoutDriftChecks, "")
	if err := listError(l); err != nil {
		return err
	}
	header := []string{"run", "begun", "seconds", "state", "title", "who", "machine", "commit", "check", "ok", "changed", "failed", "unreachable", "error", "incomplete", "not_run"}
	err := writeCSV(w, "runs.csv", header, func() (rows [][]string, _ error) {
		list, err := p.History.Index.Runs(r.Context(), q)
		for _, run := range list {
			seconds, n := "", strconv.Itoa
			if t := run.Duration(); t > 0 {
				seconds = fmt.Sprintf("%.3f", t.Seconds())
			}
			c := run.ExportedCounts()
			rows = append(rows, []string{
				run.ID, run.Started.Format(time.RFC3339), seconds, string(run.State), run.Title, run.User, run.Machine, run.Commit,
				fmt.Sprint(run.Check), n(c.OK), n(c.Changed), n(c.Failed), n(c.Unreachable), run.Error, n(c.Incomplete), n(c.NotRun),
			})
			q.After = run.ID
		}
		return rows, err
	})
	if err != nil {
		p.Log.Warn("Exporting runs failed", "error", err)
		_, _ = fmt.Fprintln(w, "The rest cannot be read.") // the client may have disconnected
	}
	return nil
}

// writeCSV sends a file with the rows that next returns, until it returns none or an error.
func writeCSV(w http.ResponseWriter, name string, header []string, next func() ([][]string, error)) (err error) {
	w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	w.Header().Set("Content-Disposition", `attachment; filename="`+name+`"`)
	out := csv.NewWriter(w)
	for rows := [][]string{header}; len(rows) > 0 && err == nil; rows, err = next() {
		for i, row := range rows {
			rows[i] = record.SpreadsheetCells(row...)
		}
		if out.WriteAll(rows) != nil { // the client disconnected
			break
		}
	}
	return err
}
