package ui

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// auditPage lists who did what.
type auditPage struct {
	Entries []model.AuditEntry
	List    *List
	CSV     string
}

func logQuery(v url.Values, zone *time.Location) (model.AuditQuery, error) {
	q := model.AuditQuery{Who: v.Get("who"), Action: v.Get("action"), Text: v.Get("text")}
	q.Before, _ = strconv.ParseInt(v.Get("before"), 10, 64) // 0 for none
	days, err := queryOf(v, zone)
	q.Since, q.Until = days.Since, days.Until
	return q, err
}

func (p *adminPages) log(w http.ResponseWriter, r *http.Request) error {
	ctx, values := r.Context(), r.URL.Query()
	q, err := logQuery(values, readerZone(r))
	if err != nil {
		return &statusError{http.StatusBadRequest, err}
	}
	page := &auditPage{CSV: "/access/log.csv?" + values.Encode()}
	if page.List, err = p.auditList(r); err != nil {
		return err
	}
	l := page.List
	q.Text = l.Text
	filter := store.AuditFilter{AuditQuery: q, NoScheduledChecks: l.Value("checks") == ""}
	if err := listError(l); err != nil {
		return err
	}
	total, err := p.Access.DB.CountAuditEntries(ctx, filter)
	if err == nil {
		l.setTotal(total)
		page.Entries, err = p.Access.DB.AuditPage(ctx, filter, l.Order, l.Descending, l.Offset(), l.Size)
	}
	if err != nil {
		return err
	}
	return p.show(w, r, http.StatusOK, "audit", adminPage("Audit log", page))
}

// auditList returns the list of the audit log with its filters.
func (p *adminPages) auditList(r *http.Request) (*List, error) {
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

// logSpreadsheet writes the audit log as CSV.
func (p *adminPages) logSpreadsheet(w http.ResponseWriter, r *http.Request) error {
	q, err := logQuery(r.URL.Query(), readerZone(r))
	if err != nil {
		return &statusError{http.StatusBadRequest, err}
	}
	w.Header().Set("Cache-Control", "no-store")
	err = writeCSV(w, "access-log.csv", []string{"time", "who", "token", "address", "action", "target", "detail"}, func() (rows [][]string, _ error) {
		list, err := p.Access.Entries(r.Context(), q)
		for _, e := range list {
			rows = append(rows, []string{e.At.Format(time.RFC3339), e.Who, e.Token, e.Address, e.Action, e.Target, e.Detail})
			q.Before = e.ID
		}
		return rows, err
	})
	if err != nil {
		p.Log.Warn("The audit log export is incomplete", "error", err)
		_, _ = fmt.Fprintln(w, "The remaining entries could not be read. See the server log.") // the client may have disconnected
	}
	return nil
}

// auditWords has the display text of stored actions whose names need more than a capital letter.
var auditWords = map[string]string{
	model.ActionEnroll:             "Enrollment link created",
	model.ActionRequest:            "Run requested",
	"account connected":            "Account linked",
	"account made":                 "User created",
	"finding open again":           "Finding reopened",
	"finding taken":                "Finding acknowledged",
	"hosts asked":                  "Hosts queried",
	"invitation made":              "Invitation created",
	"invitation withdrawn":         "Invitation revoked",
	"key to revoke":                "Key needs revoking",
	"link for a new password made": "Password reset link created",
	"notice tested":                "Test notification sent",
	"person let in again":          "User restored",
	"person removed":               "User removed",
	"record removed":               "Run record deleted",
	"run cancelled":                "Run canceled",
	"runs go on":                   "Runs resumed",
	"server shut out":              "Server evicted",
	"token made":                   "Token created",
	"token removed":                "Token revoked",
}

// auditAction returns the display text of a stored action.
func auditAction(stored string) string {
	return cmp.Or(auditWords[stored], capitalized(stored))
}

func capitalized(s string) string {
	first, size := utf8.DecodeRuneInString(s)
	if size == 0 {
		return ""
	}
	return string(unicode.ToUpper(first)) + s[size:]
}
