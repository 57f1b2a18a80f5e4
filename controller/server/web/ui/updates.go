package ui

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"volant/controller/server/status/updates"
)

// updatesPage groups hosts by the updates that they lack.
type updatesPage struct {
	List    *List
	Fleet   *updates.Fleet
	Job     string
	Summary updates.Summary
	Updates []updates.Update
}

// Statuses returns the statuses of the tiles.
func (*updatesPage) Statuses() []updates.Status { return updates.Statuses }

// Unknown returns the number of hosts with unknown answers.
func (page *updatesPage) Unknown() int { return page.Summary.ByStatus[updates.Unknown] }

// StatusURL returns the address of the hosts with a status.
func (page *updatesPage) StatusURL(status updates.Status) string {
	return selectionURL("/updates/hosts", updates.Selection{Job: page.Job, Status: status})
}

// UpdateURL returns the address of the hosts that lack an update.
func (page *updatesPage) UpdateURL(u updates.Update) string {
	return selectionURL("/updates/hosts", updates.Selection{Job: page.Job, Package: u.Package, Version: u.Version})
}

// Spreadsheet returns the address of the list as CSV.
func (page *updatesPage) Spreadsheet() string { return spreadsheetURL(page.List) }

func spreadsheetURL(l *List) string {
	return strings.Replace(l.With(), l.path, l.path+".csv", 1)
}

func selectionURL(path string, s updates.Selection) string {
	query := url.Values{}
	for name, text := range map[string]string{"job": s.Job, "status": string(s.Status), "package": s.Package, "version": s.Version} {
		if text != "" {
			query.Set(name, text)
		}
	}
	return strings.TrimSuffix(path+"?"+query.Encode(), "?")
}

// readUpdates returns the page with the updates that match its filters, up to size of them.
func (p *updatePages) readUpdates(r *http.Request, size int) (*updatesPage, error) {
	l := newList(r, "", "Filter by package or version")
	onlySecurity := l.choose("type", "Type", "", "All updates", "security", "Security updates") != ""
	fleet, hosts, err := p.Services.Updates.Select(r.Context(), updates.Selection{Job: l.parameter("job")})
	if err != nil {
		return nil, err
	}

	page := &updatesPage{List: l, Fleet: fleet, Job: l.chooseName("job", "Job", "All jobs", fleet.Jobs), Summary: updates.Summarize(hosts)}
	for _, u := range updates.Group(hosts) {
		if u.Security || !onlySecurity {
			page.Updates = append(page.Updates, u)
		}
	}
	l.Size = size
	page.Updates = pageOf(l, page.Updates, func(u updates.Update) string { return u.Package + " " + u.Version },
		byNumber("-type", func(u updates.Update) int { return map[bool]int{true: 1}[u.Security] }),
		byText("package", func(u updates.Update) string { return u.Package }),
		byNumber("-hosts", func(u updates.Update) int { return u.Hosts }),
		byNumber("first_seen", func(u updates.Update) int64 { return u.Since.Unix() }))
	return page, listError(l)
}

func (p *updatePages) updates(w http.ResponseWriter, r *http.Request) error {
	page, err := p.readUpdates(r, listSize)
	if err != nil {
		return err
	}
	return p.show(w, r, http.StatusOK, "updates", &Page{Title: "Updates", Section: "updates", Data: page})
}

// allRows is the size of a list that has one page.
const allRows = 1 << 30

func (p *updatePages) updatesSpreadsheet(w http.ResponseWriter, r *http.Request) error {
	page, err := p.readUpdates(r, allRows)
	if err != nil {
		return err
	}
	header := []string{"package", "version", "security", "hosts", "first_seen"}
	return writeList(w, "updates.csv", header, page.Updates, func(u updates.Update) []string {
		security := strconv.FormatBool(u.Security)
		if u.SecurityUnknown {
			security = ""
		}
		return []string{u.Package, u.Version, security, strconv.Itoa(u.Hosts), csvTime(u.Since)}
	})
}

// writeList sends a file with a row for each item.
func writeList[T any](w http.ResponseWriter, name string, header []string, items []T, row func(T) []string) error {
	const batch = 1000
	return writeCSV(w, name, header, func() (rows [][]string, _ error) {
		for _, item := range items[:min(len(items), batch)] {
			rows = append(rows, row(item))
		}
		items = items[len(rows):]
		return rows, nil
	})
}

func csvTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}
