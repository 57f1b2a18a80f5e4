package ui

import (
	"encoding/csv"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

// auditPage lists who did what.
type auditPage struct {
	Entries []model.AuditEntry
	List    *List
	CSV     string
}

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
	page := &auditPage{CSV: "/access/log.csv?" + values.Encode()}
	if page.List, err = p.auditList(r); err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	l := page.List
	q.Text = l.Text
	filter := store.AuditFilter{AuditQuery: q, NoScheduledChecks: l.Value("checks") == ""}
	if p.badList(w, r, l) {
		return
	}
	total, err := p.Access.DB.CountAuditEntries(ctx, filter)
	if err == nil {
		l.setTotal(total)
		page.Entries, err = p.Access.DB.AuditPage(ctx, filter, l.Order, l.Descending, l.Offset(), l.Size)
	}
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	p.Render(w, r, http.StatusOK, "audit", adminPage("Audit log", page))
}

// auditList returns the list of the audit log with its filters.
func (p *Pages) auditList(r *http.Request) (*List, error) {
	p.Access.FlushAudit(r.Context())
	actions, err := p.Access.DB.AuditActions(r.Context())
	if err != nil {
		return nil, err
	}
	accounts, err := p.Access.DB.Accounts(r.Context())
	if err != nil {
		return nil, err
	}
	var users []string
	for _, a := range accounts {
		users = append(users, a.Name)
	}
	slices.SortFunc(actions, func(a, b string) int { return strings.Compare(auditAction(a), auditAction(b)) })
	l := newList(r, "", "Target, detail or address")
	l.chooseName("who", "User", "All users", users)
	l.chooseName("action", "Action", "All actions", actions)
	for i, o := range l.Selects[1].Options {
		l.Selects[1].Options[i].Label = auditAction(o.Label)
	}
	l.choose("checks", "Scheduled checks", "", "Hide scheduled checks", "yes", "Show scheduled checks")
	for _, name := range []string{"since", "until", "before"} {
		l.filter(name)
	}
	l.sortBy("-time", "user", "action")
	return l, nil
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
			p.Log.Warn("The audit log export is incomplete", "error", err)
			_ = out.Write([]string{"The remaining entries could not be read. See the server log."})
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
