package ui

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/work/requests"
)

// againPage offers the hosts of a run for another one.
type againPage struct {
	ID, Title                string
	All, Failed, Unreachable int
	Stopped, Unfinished      int          // the latter includes those that failed or were unreachable
	Hosts                    []markedHost // those that are not done first
}

type markedHost struct {
	*record.HostRecap
	Outcome record.State
	Place   int // among the hosts by name, see requests.Marked
}

// again shows which hosts a run can be repeated on.
func (p *runPages) again(w http.ResponseWriter, r *http.Request) error {
	report, err := p.History.SharedReport(r.Context(), r.PathValue("run"))
	if err != nil {
		return err
	}
	page := &againPage{ID: report.ID, Title: runindex.Title(report.Summary)}
	places := map[string]int{}
	for i, h := range requests.Participants(report) {
		places[h] = i
	}
	stopped := runindex.StoppedHostsOf(report)
	page.Stopped = stopped.Len()
	for _, h := range stopped.AddTo(report.Recaps()) {
		outcome := stopped.State(h)
		page.Hosts = append(page.Hosts, markedHost{h, outcome, places[h.Host]})
		page.All++
		if !outcome.Succeeded() {
			page.Unfinished++
		}
		if h.Failed > 0 {
			page.Failed++
		}
		if h.IsUnreachable() {
			page.Unreachable++
		}
	}
	slices.SortStableFunc(page.Hosts, func(a, b markedHost) int { return worst(b.HostRecap) - worst(a.HostRecap) })
	return p.show(w, r, http.StatusOK, "again", &Page{Title: "Rerun " + page.Title, Section: "runs", Data: page})
}

// marked redirects to the preview of a run on the marked hosts, which its URL encodes.
func (p *runPages) marked(w http.ResponseWriter, r *http.Request) error {
	report, err := p.History.SharedReport(r.Context(), r.PathValue("run"))
	if err != nil {
		return err
	}
	var places []int
	for _, text := range r.PostForm["on"] {
		i, err := strconv.Atoi(text)
		if err != nil {
			return &statusError{http.StatusBadRequest, model.UserError("The host selection is invalid. Reload the page and select the hosts again.")}
		}
		places = append(places, i)
	}
	which := requests.Marked(places, len(requests.Participants(report)))
	if which == "" {
		return model.AtField("on", model.UserError("Select at least one host."))
	}
	return redirect(w, r, againURL(report.Summary, which))
}

// againOn redirects to the preview of a run on the hosts of a kind.
func (p *runPages) againOn(w http.ResponseWriter, r *http.Request) error {
	_, s, err := p.History.Summary(r.Context(), r.PathValue("run"))
	if err != nil {
		return err
	}
	if q := p.requestOfRun(r, s.ID, s.Request); q != nil && q.RepairsForUser() && q.Options.Check { // a rerun has the present revision
		return redirect(w, r, remediateURL(q.Project, q.Job, q.Options.Hosts, url.Values{"run": {s.ID}}))
	}
	return redirect(w, r, againURL(s, requests.Which(r.PathValue("which"))))
}

// againURL is the address of the preview of a run on some hosts of another.
func againURL(s *record.Summary, which requests.Which) string {
	project, job, _ := strings.Cut(s.Job, "/")
	return jobURL(project, job) + "?" + url.Values{"again": {s.ID}, "on": {string(which)}}.Encode()
}
