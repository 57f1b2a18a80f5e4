package ui

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// searchPage has a page of each kind of match.
type searchPage struct {
	*runindex.Found
	Jobs []*listedJob
	// Requests have no run of their own, and the text in their reason.
	Requests []model.Work
	Form     *List
	Query    string
	Lists    map[string]*List // by the keys of Found.Truncated
	Limit    int
	Empty    bool
}

const (
	maxMatches     = 200 // of each kind
	matchesPerPage = 20
)

func (p *fleetPages) search(w http.ResponseWriter, r *http.Request) error {
	page := &searchPage{Form: newList(r, "", ""), Lists: map[string]*List{}, Limit: maxMatches}
	page.Query = strings.TrimSpace(page.Form.filter("q"))
	kinds := []string{"jobs", "Jobs", "hosts", "Hosts", "findings", "Results", "tasks", "Tasks", "runs", "Runs", "requests", "Requests", "packages", "Packages"}
	only := page.Form.choose("kind", "Kind", append([]string{"", "Everything"}, kinds...)...)
	if err := listError(page.Form); err != nil {
		return err
	}
	f, err := p.History.SearchUpTo(r.Context(), page.Query, maxMatches)
	if err != nil {
		return err
	}
	for kind := range slices.Chunk(kinds, 2) {
		l := newList(r, kind[0]+".", "")
		l.Size, l.Anchor, page.Lists[kind[0]] = matchesPerPage, kind[0], l
	}
	page.Found, page.Empty = f, true
	pageMatches(f, page.Lists)
	page.Jobs = pageOf(page.Lists["jobs"], p.matchingJobs(r.Context(), page.Query), nil, byText("name", func(j *listedJob) string { return j.FullName }))
	if err := p.addRequests(r.Context(), page); err != nil {
		return err
	}
	for kind, l := range page.Lists {
		if err := listError(l); err != nil {
			return err
		}
		if only != "" && only != kind {
			l.Total = 0 // the template omits it
		}
		page.Empty = page.Empty && l.Total == 0
	}
	p.Services.Projects.DescribeRuns(r.Context(), f.Runs...)
	return p.show(w, r, http.StatusOK, "search", &Page{Title: "Search", Query: page.Query, Data: page})
}

// addRequests adds the rollouts and the requests without a run that match by their reason.
func (p *fleetPages) addRequests(ctx context.Context, page *searchPage) error {
	if page.Query == "" {
		return nil
	}
	keys, err := p.History.Index.WorkKeys(ctx, model.WorkQuery{Kind: model.WorkRequests, RunQuery: model.RunQuery{Reason: page.Query, Limit: maxMatches + 1}})
	if err != nil {
		return err
	}
	page.Truncated["requests"] = len(keys) > maxMatches
	page.Requests, err = p.History.Index.Work(ctx, pageOf(page.Lists["requests"], keys[:min(len(keys), maxMatches)], nil), "")
	return err
}

// matchingJobs returns the visible jobs that have a text in their name, description or playbooks.
func (p *fleetPages) matchingJobs(ctx context.Context, text string) (matches []*listedJob) {
	if text == "" {
		return nil
	}
	text = strings.ToLower(text)
	for _, project := range p.Services.Projects.Visible(ctx) {
		for _, job := range project.Jobs {
			j := &listedJob{Job: job, Project: project.Name, FullName: project.Name + "/" + job.Name}
			if strings.Contains(strings.ToLower(j.searchText()), text) {
				matches = append(matches, j)
			}
		}
	}
	return matches
}

// pageMatches replaces each list of f with a page of it.
func pageMatches(f *runindex.Found, lists map[string]*List) {
	f.Hosts = pageOf(lists["hosts"], f.Hosts, nil, byNumber("relevance", func(string) int { return 0 }), byText("name", func(name string) string { return name }))
	f.Findings = pageOf(lists["findings"], f.Findings, nil,
		byNumber("-time", func(m model.FoundFinding) int64 { return m.At.UnixMilli() }),
		byText("task", func(m model.FoundFinding) string { return m.Task }),
		byText("result", func(m model.FoundFinding) string { return string(m.State) }),
		byNumber("-hosts", func(m model.FoundFinding) int { return m.Hosts }))
	f.Tasks = pageOf(lists["tasks"], f.Tasks, nil,
		byText("job", func(m model.FoundTask) string { return m.Job }),
		byText("task", func(m model.FoundTask) string { return m.Task }))
	f.Runs = pageOf(lists["runs"], f.Runs, nil,
		byNumber("-started", func(r *model.Run) string { return r.ID }),
		byText("title", func(r *model.Run) string { return r.Title }),
		byText("status", func(r *model.Run) string { return listedRunLabel(r).Word }))
	f.Packages = pageOf(lists["packages"], f.Packages, nil,
		byText("name", func(m model.FoundPackage) string { return m.Name }),
		byText("version", func(m model.FoundPackage) string { return m.Version }),
		byNumber("-hosts", func(m model.FoundPackage) int { return len(m.Hosts) }))
}
