package ui

import (
	"context"
	"html/template"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/work/runspec"
)

// jobReleases says which revisions of a job its hosts run.
type jobReleases struct {
	Name, URL string
	Revisions excerpt[revisionView] // rejected ones first, then those with the most hosts
	Bar       template.HTML
}

const (
	shownRevisions      = 3 // of one job
	releaseHeadingLines = 2
)

func newJobReleases(project, job string, revisions []revisionView) jobReleases {
	revisions = slices.DeleteFunc(slices.Clone(revisions), func(v revisionView) bool { return len(v.Hosts) == 0 })
	slices.SortStableFunc(revisions, func(a, b revisionView) int {
		switch {
		case a.Rejected() == b.Rejected():
			return len(b.Hosts) - len(a.Hosts)
		case a.Rejected():
			return -1
		}
		return 1
	})
	var shares []share
	for _, v := range revisions {
		shares = append(shares, share{v.Label().Class, v.Label().Word, len(v.Hosts)})
	}
	return jobReleases{project + "/" + job, jobURL(project, job) + "#revisions", firstOf(revisions, shownRevisions), bar(shares...)}
}

// Releases returns the revisions that the hosts of the job run.
func (page *jobPage) Releases() jobReleases {
	return newJobReleases(page.Project, page.Job.Name, page.Revisions)
}

// fleetReleases returns the releases of as many jobs as fit into a number of lines. Jobs with an
// open pipeline come first, then those with the most hosts out of sync.
func (p *fleetPages) fleetReleases(ctx context.Context, page *fleetPage, lines int) (list []jobReleases, _ error) {
	var names []string
	for _, open := range firstOf(page.Pipelines, shownFleetJobs).Shown {
		names = append(names, open.Project+"/"+open.Job)
	}
	for _, line := range page.Lines {
		if line.Configured {
			names = append(names, line.Name)
		}
	}

	surelyFit := max(0, lines) / (releaseHeadingLines + shownRevisions)
	if err := p.History.LoadRevisions(ctx, page.Fleet, firstOf(names, surelyFit).Shown); err != nil {
		return nil, err
	}
	for i, name := range names {
		if lines <= releaseHeadingLines || slices.Contains(names[:i], name) {
			continue
		}
		project, job, _ := strings.Cut(name, "/")
		history, err := p.History.RevisionsIn(ctx, page.Fleet, project, job)
		if err != nil {
			return nil, err
		}
		var views []revisionView
		for _, r := range history.Revisions {
			views = append(views, revisionView{Revision: r, Project: project})
		}
		releases := newJobReleases(project, job, views)
		shown := releases.Revisions.Shown
		if len(shown) == 0 {
			continue
		}
		if lines -= releaseHeadingLines + len(shown); lines < 0 {
			break
		}
		for i, v := range shown {
			shown[i].Values = p.revisionValues(ctx, history, v.ID)
		}
		list = append(list, releases)
	}
	return list, nil
}

// revisionValues returns the prompt values of a revision, or "" if its request has expired.
func (p *views) revisionValues(ctx context.Context, history revision.History, id string) string {
	for _, event := range slices.Backward(history.Events) {
		if event.Revision != id || event.RolledBack { // the request of a rollback has other values
			continue
		}
		q, err := p.Services.Requests.Request(ctx, event.Request)
		if err != nil {
			return ""
		}
		if revision.ID(q.RunSpec) == id {
			return promptSummary(q.RunSpec)
		}
	}
	return ""
}

// promptSummary returns the prompt values of a spec in one line.
func promptSummary(spec model.RunSpec) string {
	var values []string
	for _, prompt := range runspec.PromptList(spec) {
		values = append(values, prompt[0]+" "+prompt[1])
	}
	return oneLine(strings.Join(values, ", "))
}
