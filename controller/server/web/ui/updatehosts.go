package ui

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/status/updates"
	"volant/controller/server/work/requests"
)

// updateHostsPage lists the hosts that lack an update, or that have a status.
type updateHostsPage struct {
	List      *List
	Selection updates.Selection
	Title     string
	Total     int // selected hosts, without the filter by name
	Hosts     []*updates.Host
	Runs      []updateRun
}

// updateRun is a job that the reader may run on the selected hosts. Only its preview counts
// them, because it takes a process to find those that the plays select.
type updateRun struct {
	Job, URL string
}

// maxUpdateRuns bounds the buttons of a page.
const maxUpdateRuns = 10

// Spreadsheet returns the address of the list as CSV.
func (page *updateHostsPage) Spreadsheet() string { return spreadsheetURL(page.List) }

// updateSelection reads the parameters that select hosts. They stay when a filter is cleared.
func updateSelection(l *List) updates.Selection {
	return updates.Selection{
		Job: l.parameter("job"), Status: updates.Status(l.parameter("status")), Package: l.parameter("package"), Version: l.parameter("version"),
	}
}

// readHosts returns the page with the hosts that match its filters, up to size of them.
func (p *updatePages) readHosts(r *http.Request, size int) (*updateHostsPage, error) {
	l := newList(r, "", "Filter by name")
	page := &updateHostsPage{List: l, Selection: updateSelection(l)}
	fleet, hosts, err := p.Services.Updates.Select(r.Context(), page.Selection)
	if err = cmp.Or(listError(l), err); err != nil {
		return nil, err
	}

	s := page.Selection
	page.Title, page.Total = cmp.Or(strings.TrimSpace(s.Package+" "+s.Version), updateLabels[s.Status].Word, "Updates by host"), len(hosts)
	if s.NamesNeed() && l.Text == "" { // a button would also run on the hosts that the filter hides
		for _, target := range fleet.Targets(hosts) {
			if len(page.Runs) < maxUpdateRuns && p.Services.Requests.MayRun(r.Context(), target.Project, target.Name) {
				address := selectionURL(jobURL(target.Project, target.Name)+"/updates", s)
				page.Runs = append(page.Runs, updateRun{target.FullName(), address})
			}
		}
	}

	name := func(h *updates.Host) string { return h.Name }
	l.Size = size
	page.Hosts = pageOf(l, hosts, name, byText("name", name),
		byNumber("-updates", func(h *updates.Host) int { return h.Count() }),
		byNumber("-security", func(h *updates.Host) int { return h.Security }),
		byNumber("asked", func(h *updates.Host) int64 { return h.Asked.Unix() }))
	return page, listError(l)
}

func (p *updatePages) hosts(w http.ResponseWriter, r *http.Request) error {
	page, err := p.readHosts(r, hostsPerPage)
	if err != nil {
		return err
	}
	return p.show(w, r, http.StatusOK, "updatehosts", &Page{Title: page.Title, Section: "updates", Data: page})
}

func (p *updatePages) hostsSpreadsheet(w http.ResponseWriter, r *http.Request) error {
	page, err := p.readHosts(r, allRows)
	if err != nil {
		return err
	}

	header := []string{"host", "jobs", "statuses", "updates", "security_updates", "oldest_security_update", "reboot_reasons", "outdated_services", "unknown_reasons", "asked"}
	if page.Selection.Package != "" {
		header = append(header, "installed", "version", "blocked")
	}
	count := func(n int, known bool) string {
		if !known {
			return ""
		}
		return strconv.Itoa(n)
	}
	return writeList(w, "update-hosts.csv", header, page.Hosts, func(h *updates.Host) []string {
		var statuses []string
		for _, status := range h.Statuses() {
			statuses = append(statuses, updateLabels[status].Word)
		}
		row := []string{
			h.Name, strings.Join(h.Jobs(), ", "), strings.Join(statuses, ", "),
			count(h.Count(), h.Answers.Updates.Known), count(h.Security, h.KnowsSecurity()), csvTime(h.OldestSecurity),
			strings.Join(h.Answers.Reboot.Details, "; "), strings.Join(h.Answers.Services.Details, ", "), strings.Join(h.Reasons(), "; "), csvTime(h.Asked),
		}
		if u := page.Selection.UpdateOf(h); u != nil {
			row = append(row, u.Installed, u.Version, u.Note)
		}
		return row
	})
}

// previewUpdate shows the page of a job for its hosts that need an update. It starts nothing.
func (p *jobPages) previewUpdate(w http.ResponseWriter, r *http.Request) error {
	ctx, project, job := r.Context(), r.PathValue("project"), r.PathValue("job")
	if _, err := p.Services.Projects.VisibleJob(ctx, project, job); err != nil {
		return err
	}
	if r.URL.RawQuery == "" {
		return redirect(w, r, "/updates")
	}

	l := newList(r, "", "")
	wanted := updateSelection(l)
	for name, values := range l.query { // a misspelled or empty parameter would select more hosts
		if known := name == "job" || name == "status" || name == "package" || name == "version"; !known || values[0] == "" {
			l.fail("The parameters must be job, status, package or version, and must not be empty.")
		}
	}
	if err := listError(l); err != nil {
		return err
	}

	hosts, err := p.Services.Updates.HostsInNeed(ctx, project, job, wanted)
	if err != nil {
		return err
	}
	hosts, err = requests.WithinPlays(ctx, p.Services.Requests, project, job, model.Options{Hosts: hosts}, "")
	if err != nil {
		return err
	}

	s := &selection{Hosts: hosts}
	if s.Outside, err = p.outsideJob(ctx, project, job, hosts); err != nil {
		return err
	}
	return p.showJob(w, r, http.StatusOK, &jobPage{Selection: s})
}
