package ui

import (
	"encoding/csv"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"strings"
	"time"

	"volant/controller/server/model"
)

// runsPage lists runs.
type runsPage struct {
	Runs                 []runLine
	Query                url.Values // as it was asked for
	Jobs, People, Groups []string
	Older                string // address of the next page, "" on the last one
	CSV                  string
	Filtered             bool
}

type runLine struct {
	*model.Run
	Sentence string
	Bar      template.HTML
}

const runsOnPage = 50

// queryOf reads what a list of runs was asked for. Times are dates or times in the
// server's zone.
func queryOf(v url.Values) (model.RunQuery, error) {
	q := model.RunQuery{
		Job: v.Get("job"), Host: v.Get("host"), Group: v.Get("group"), User: v.Get("who"), State: v.Get("state"), Commit: strings.ToLower(v.Get("commit")),
		Text: v.Get("text"), Check: v.Get("check"), Before: v.Get("before"),
	}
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
			return q, fmt.Errorf("%q is not a day, such as 2026-01-31.", text) //nolint:staticcheck // shown as it is
		}
		if name == "until" && len(text) == len("2006-01-02") { // that day is part of it
			*to = to.AddDate(0, 0, 1)
		}
	}
	return q, nil
}

func (p *Pages) runs(w http.ResponseWriter, r *http.Request) {
	ctx := r.Context()
	version, _ := p.History.Changes.Value()
	values := r.URL.Query()
	q, err := queryOf(values)
	if err != nil {
		p.Error(w, r, http.StatusBadRequest, err)
		return
	}
	q.Limit = runsOnPage + 1
	list, err := p.History.Index.Runs(ctx, q)
	page := &runsPage{Query: values}
	if err == nil {
		page.Jobs, err = p.History.Index.JobNames(ctx)
	}
	if err == nil {
		page.People, err = p.History.Index.RunUsers(ctx)
	}
	if err == nil {
		page.Groups, err = p.History.Index.GroupNames(ctx)
	}
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	for name, v := range values {
		page.Filtered = page.Filtered || name != "before" && v[0] != ""
	}
	page.CSV = "/runs.csv?" + values.Encode()
	if len(list) > runsOnPage {
		list = list[:runsOnPage]
		older := r.URL.Query()
		older.Set("before", list[runsOnPage-1].ID)
		page.Older = "/runs?" + older.Encode()
	}
	for _, run := range list {
		page.Runs = append(page.Runs, runLine{run, sentence(run.State, run.Counts), runBar(run.Counts)})
	}
	live := "/live"
	if q.Before != "" { // older ones do not change
		live = ""
	}
	p.Render(w, r, http.StatusOK, "runs", &Page{Title: "Runs", Section: "runs", Live: live, Version: version, Data: page})
}

// spreadsheet gives the list as CSV.
func (p *Pages) spreadsheet(w http.ResponseWriter, r *http.Request) {
	q, err := queryOf(r.URL.Query())
	if err != nil {
		p.Error(w, r, http.StatusBadRequest, err)
		return
	}
	w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	w.Header().Set("Content-Disposition", `attachment; filename="runs.csv"`)
	out := csv.NewWriter(w)
	_ = out.Write([]string{"run", "begun", "seconds", "state", "title", "who", "machine", "commit", "check", "ok", "changed", "failed", "unreachable", "error"}) // told by Error below
	for more := true; more; {
		list, err := p.History.Index.Runs(r.Context(), q)
		if err != nil {
			p.Log.Warn("A list of runs is not complete", "error", err)
			_ = out.Write([]string{"The rest cannot be read."})
			break
		}
		for _, run := range list {
			seconds := ""
			if t := run.Duration(); t > 0 {
				seconds = fmt.Sprintf("%.3f", t.Seconds())
			}
			n := func(n int) string { return fmt.Sprint(n) }
			_ = out.Write(safeCells(run.ID, run.Started.Format(time.RFC3339), seconds, string(run.State), run.Title, run.User, run.Machine, run.Commit,
				fmt.Sprint(run.Check), n(run.OK), n(run.Changed), n(run.Failed), n(run.Unreachable), run.Error))
			q.Before = run.ID
		}
		out.Flush()
		more = len(list) > 0 && out.Error() == nil
	}
	out.Flush()
}

// safeCells marks texts that a spreadsheet would take for formulas.
func safeCells(cells ...string) []string {
	for i, c := range cells {
		if c != "" && strings.ContainsRune("=+-@\t\r", rune(c[0])) {
			cells[i] = "'" + c
		}
	}
	return cells
}
