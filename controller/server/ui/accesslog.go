package ui

import (
	"encoding/csv"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"volant/controller/server/model"
)

// logPage lists who did what.
type logPage struct {
	Entries  []model.AuditEntry
	Query    url.Values
	Actions  []string
	People   []model.Account
	Older    string // address of the next page, "" on the last one
	CSV      string
	Filtered bool
}

const entriesOnPage = 100

func logQuery(v url.Values) (model.AuditQuery, error) {
	q := model.AuditQuery{Who: v.Get("who"), Action: v.Get("action"), Text: v.Get("text")}
	q.Before, _ = strconv.ParseInt(v.Get("before"), 10, 64) // 0 for none
	days, err := queryOf(v)
	q.Since, q.Until = days.Since, days.Until
	return q, err
}

func (p *Pages) log(w http.ResponseWriter, r *http.Request) {
	ctx, values := r.Context(), r.URL.Query()
	q, err := logQuery(values)
	if err != nil {
		p.Error(w, r, http.StatusBadRequest, err)
		return
	}
	q.Most = entriesOnPage + 1
	page := &logPage{Query: values, CSV: "/access/log.csv?" + values.Encode()}
	if page.Entries, err = p.Access.Entries(ctx, q); err == nil {
		page.Actions, err = p.Access.DB.AuditActions(ctx)
	}
	if err == nil {
		page.People, err = p.Access.DB.Accounts(ctx)
	}
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	for name, v := range values {
		page.Filtered = page.Filtered || name != "before" && v[0] != ""
	}
	if len(page.Entries) > entriesOnPage {
		page.Entries = page.Entries[:entriesOnPage]
		older := r.URL.Query()
		older.Set("before", strconv.FormatInt(page.Entries[entriesOnPage-1].ID, 10))
		page.Older = "/access/log?" + older.Encode()
	}
	p.Render(w, r, http.StatusOK, "audit", adminPage("Audit log", page))
}

// logSpreadsheet gives the log as CSV.
func (p *Pages) logSpreadsheet(w http.ResponseWriter, r *http.Request) {
	q, err := logQuery(r.URL.Query())
	if err != nil {
		p.Error(w, r, http.StatusBadRequest, err)
		return
	}
	w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	w.Header().Set("Content-Disposition", `attachment; filename="access-log.csv"`)
	w.Header().Set("Cache-Control", "no-store")
	out := csv.NewWriter(w)
	_ = out.Write([]string{"time", "who", "token", "address", "action", "target", "detail"}) // told by Error below
	for more := true; more; {
		list, err := p.Access.Entries(r.Context(), q)
		if err != nil {
			p.Log.Warn("A log of access is not complete", "error", err)
			_ = out.Write([]string{"The rest cannot be read."})
			break
		}
		for _, e := range list {
			_ = out.Write(safeCells(e.At.Format(time.RFC3339), e.Who, e.Token, e.Address, e.Action, e.Target, e.Detail))
			q.Before = e.ID
		}
		out.Flush()
		more = len(list) > 0 && out.Error() == nil
	}
	out.Flush()
}
