package ui

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/internal/wait"
)

// selection is the hosts that a user selected for a run. In forms, names are URL-encoded, because
// pages replace some characters.
type selection struct {
	Hosts   []string // never empty
	Outside []string // those that are known not to be hosts of the job
}

// Field returns the value of the form field "selected".
func (s *selection) Field() string {
	names := make([]string, len(s.Hosts))
	for i, name := range s.Hosts {
		names[i] = url.QueryEscape(name)
	}
	return strings.Join(names, ",")
}

const errNoSelection = model.UserError("No hosts are selected. Select at least one host.")

// decodeSelection reads form fields, each with URL-encoded names between commas.
func decodeSelection(fields []string) (*selection, error) {
	s := &selection{}
	for _, text := range strings.FieldsFunc(strings.Join(fields, ","), func(c rune) bool { return c == ',' }) {
		name, err := url.QueryUnescape(text)
		if err != nil {
			return nil, model.UserError("The selection of hosts is malformed. Go back and select them again.")
		}
		s.Hosts = append(s.Hosts, name)
	}
	if len(s.Hosts) == 0 {
		return nil, errNoSelection
	}
	slices.SortFunc(s.Hosts, runindex.CompareNames)
	s.Hosts = slices.Compact(s.Hosts)
	return s, nil
}

// matchingHosts selects the hosts that match the query string of their list.
func (p *jobPages) matchingHosts(ctx context.Context, filter string) (*selection, error) {
	l := newList(&http.Request{URL: &url.URL{RawQuery: filter}}, "", "")
	q, err := p.hostsQuery(ctx, l, nil)
	if err != nil {
		return nil, err
	}
	complete := l.query.Has("text") && l.query.Has("state") && l.query.Has("group")
	if !complete || len(l.Kept()) > 0 || l.query.Has("page") { // a missing or misspelled filter would select more hosts
		l.fail("The filter of the hosts is incomplete. Reload the list.")
	}
	if l.err != nil {
		return nil, l.err
	}
	hosts, _, err := p.History.Hosts(ctx, q)
	s := &selection{}
	for _, h := range hosts {
		s.Hosts = append(s.Hosts, h.Name)
	}
	if err == nil && len(hosts) == 0 {
		err = model.UserError("No hosts match the filter. Change it.")
	}
	return s, err
}

// previewSelection shows the page of a job for hosts that were selected in their list. It starts nothing.
func (p *jobPages) previewSelection(w http.ResponseWriter, r *http.Request) error {
	ctx, form := r.Context(), r.PostForm
	s, err := decodeSelection(form["host"])
	if form.Has("matching") {
		s, err = p.matchingHosts(ctx, form.Get("matching"))
	}
	project, job, ok := strings.Cut(strings.TrimSpace(form.Get("job")), "/")
	if err == nil && !ok {
		err = model.AtField("job", model.UserError("No job is chosen. Choose one, such as infra/site."))
	}
	if err == nil {
		_, err = p.Services.Projects.VisibleJob(ctx, project, job)
		err = model.AtField("job", err)
	}
	if err == nil && !p.Services.Requests.MayRun(ctx, project, job) {
		err = model.ForbiddenError("You do not have permission to run this job.")
	}
	if err == nil {
		s.Outside, err = p.outsideJob(ctx, project, job, s.Hosts)
	}
	if err != nil {
		return err
	}
	r.SetPathValue("project", project)
	r.SetPathValue("job", job)
	return p.showJob(w, r, http.StatusOK, &jobPage{Selection: s})
}

// outsideJob returns the hosts that a job's inventory or limit excludes, or nil if that is not known soon.
func (p *jobPages) outsideJob(ctx context.Context, project, job string, hosts []string) ([]string, error) {
	const patience, interval = time.Second, 20 * time.Millisecond
	inventory, err := p.Services.Remote.VisibleInventory(ctx, project, job)
	for started := time.Now(); err == nil && inventory.Pending && time.Since(started) < patience; {
		if !wait.Sleep(ctx, interval) {
			return nil, ctx.Err()
		}
		inventory, err = p.Services.Remote.VisibleInventory(ctx, project, job)
	}
	if err != nil || inventory.Pending || inventory.Error != "" {
		return nil, err
	}
	has := map[string]bool{}
	for _, h := range inventory.Hosts {
		has[h.Name] = true
	}
	return slices.DeleteFunc(slices.Clone(hosts), func(name string) bool { return has[name] }), nil
}

// submitSelection requests a run on selected hosts. It has its own route so that a form without
// them cannot run on all hosts.
func (p *jobPages) submitSelection(w http.ResponseWriter, r *http.Request) error {
	s, err := decodeSelection(r.PostForm["selected"])
	if err != nil {
		return err
	}
	return p.submitOn(w, r, s)
}
