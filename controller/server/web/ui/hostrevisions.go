package ui

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"volant/controller/server/status/runindex"
)

// revisionJobs is how many jobs the filter by revision offers, because each needs its own queries.
// The revisions of other jobs are chosen with the links on their pages.
const revisionJobs = 20

// revisionKey is the value of the filter for a revision of PROJECT/JOB.
func revisionKey(job, id string) string { return job + "@" + id }

// HostsURL returns the address of the list of the hosts that run the revision of a job.
func (v revisionView) HostsURL(job string) string {
	return "/hosts?" + url.Values{"revision": {revisionKey(job, v.ID)}}.Encode()
}

// filterByRevision adds the filter by revision to a list of hosts, and applies it to their query.
func (p *views) filterByRevision(ctx context.Context, l *List, q *runindex.HostQuery) error {
	fleet, err := p.History.Fleet(ctx, "")
	if err != nil {
		return err
	}
	chosen := l.filter("revision")
	var jobs []string
	for _, line := range firstOf(fleet.Jobs, revisionJobs).Shown {
		jobs = append(jobs, line.Name)
	}
	if i := strings.LastIndex(chosen, "@"); i >= 0 && !slices.Contains(jobs, chosen[:i]) {
		jobs = append(jobs, chosen[:i])
	}
	jobs = slices.DeleteFunc(jobs, func(name string) bool { // only the server's jobs have revisions
		project, job, _ := strings.Cut(name, "/")
		_, err := p.Services.Projects.VisibleJob(ctx, project, job)
		return err != nil
	})
	if err := p.History.LoadRevisions(ctx, fleet, jobs); err != nil {
		return err
	}

	options := []selectOption{{Label: "All revisions"}}
	q.OnlyNamed = chosen != ""
	for _, name := range jobs {
		project, job, _ := strings.Cut(name, "/")
		history, err := p.History.RevisionsIn(ctx, fleet, project, job)
		if err != nil {
			return err
		}
		for _, r := range history.Revisions {
			v, key := revisionView{Revision: r}, revisionKey(name, r.ID)
			if key == chosen {
				q.Names = r.Hosts
			}
			if len(r.Hosts) > 0 {
				label := fmt.Sprintf("%s %s (%s)", name, v.Name(), strings.ToLower(v.Label().Word))
				options = append(options, selectOption{key, strings.TrimSpace(label + " " + p.revisionValues(ctx, history, r.ID)), key == chosen})
			}
		}
	}
	if chosen != "" && len(q.Names) == 0 { // the last host has left it since the page was opened
		options = append(options, selectOption{chosen, chosen, true})
	}
	if len(options) > 1 {
		l.Selects = append(l.Selects, listSelect{"revision", "Revision", options})
	}
	return nil
}
