package ui

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/requests"
	"volant/controller/server/runindex"
)

// againPage offers the hosts of a run for another one.
type againPage struct {
	ID, Title                string
	All, Failed, Unreachable int
	Hosts                    []markedHost // those that are not done first
}

type markedHost struct {
	*record.HostRecap
	Place int // among the hosts by name, see requests.Marked
}

// again shows which hosts a run can be repeated on.
func (p *Pages) again(w http.ResponseWriter, r *http.Request) {
	report, err := p.report(r.Context(), r.PathValue("run"))
	if err != nil {
		p.missing(w, r, err)
		return
	}
	page := &againPage{ID: report.ID, Title: runindex.Title(report.Summary)}
	places := map[string]int{}
	for i, h := range requests.Took(report) {
		places[h] = i
	}
	for _, h := range report.Recaps() {
		page.Hosts = append(page.Hosts, markedHost{h, places[h.Host]})
		page.All++
		if h.Failed > 0 {
			page.Failed++
		}
		if h.Unreachable > 0 {
			page.Unreachable++
		}
	}
	slices.SortStableFunc(page.Hosts, func(a, b markedHost) int { return worst(b.HostRecap) - worst(a.HostRecap) })
	p.Render(w, r, http.StatusOK, "again", &Page{Title: "Rerun " + page.Title, Section: "runs", Data: page})
}

// marked leads from marked hosts to the preview of a run on them, whose address names them.
func (p *Pages) marked(w http.ResponseWriter, r *http.Request) {
	report, err := p.report(r.Context(), r.PathValue("run"))
	if err != nil {
		p.missing(w, r, err)
		return
	}
	var places []int
	for _, text := range r.PostForm["on"] {
		i, err := strconv.Atoi(text)
		if err != nil {
			p.Error(w, r, http.StatusBadRequest, errors.New("The host selection is invalid. Reload the page and select the hosts again.")) //nolint:staticcheck // shown as it is
			return
		}
		places = append(places, i)
	}
	which := requests.Marked(places, len(requests.Took(report)))
	if which == "" {
		p.Error(w, r, http.StatusUnprocessableEntity, errors.New("Select at least one host.")) //nolint:staticcheck // shown as it is
		return
	}
	http.Redirect(w, r, againURL(report.Summary, which), http.StatusSeeOther)
}

// againOn leads to the preview of a run on the hosts of a kind.
func (p *Pages) againOn(w http.ResponseWriter, r *http.Request) {
	_, s, err := p.History.Summary(r.Context(), r.PathValue("run"))
	if err != nil {
		p.missing(w, r, err)
		return
	}
	http.Redirect(w, r, againURL(s, requests.Which(r.PathValue("which"))), http.StatusSeeOther)
}

// againURL is the address of the preview of a run on some hosts of another.
func againURL(s *record.Summary, which requests.Which) string {
	project, job, _ := strings.Cut(s.Job, "/")
	return "/jobs/" + url.PathEscape(project) + "/" + url.PathEscape(job) + "?" + url.Values{"again": {s.ID}, "on": {string(which)}}.Encode()
}

// expected is what a run would probably change, as its last check found.
type expected struct {
	Check    *model.Run
	Since    bool // something ran since, so that it may be different now
	Findings []*record.Finding
	More     int // that are not shown
	Clean    bool
}

// expect finds what the last check of a job found on some hosts; nil hosts are all. It is
// nil where there was no check, or the last one had other launch options.
func (p *Pages) expect(ctx context.Context, job string, hosts []string, variant record.Variant) (*expected, error) {
	checks, err := p.History.Index.Runs(ctx, model.RunQuery{Job: job, Check: "yes", NoUndo: true, Limit: 1})
	if err != nil || len(checks) == 0 || checks[0].Finished.IsZero() {
		return nil, err
	}
	out := &expected{Check: checks[0]}
	real, err := p.History.Index.Runs(ctx, model.RunQuery{Job: job, Check: "no", Limit: 1})
	if err != nil {
		return nil, err
	}
	out.Since = len(real) > 0 && real[0].ID > out.Check.ID
	report, err := p.report(ctx, out.Check.ID)
	if err != nil || report.Variant != variant { // an error: its record was too old
		return nil, nil //nolint:nilerr // nothing is known then
	}
	wanted := map[string]bool{}
	for _, h := range hosts {
		wanted[h] = true
	}
	looked := hosts == nil || slices.ContainsFunc(report.Recaps(), func(h *record.HostRecap) bool { return wanted[h.Host] })
	if !looked {
		return nil, nil
	}
	for _, f := range slices.Concat(report.Wrong, report.Changed) {
		some := *f
		if hosts != nil {
			some.Hosts = slices.DeleteFunc(slices.Clone(f.Hosts), func(h string) bool { return !wanted[h] })
		}
		if len(some.Hosts) > 0 {
			out.Findings = append(out.Findings, &some)
		}
	}
	out.Clean = len(out.Findings) == 0
	out.Findings, out.More = firstFindings(out.Findings)
	return out, nil
}
