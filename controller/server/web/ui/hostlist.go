package ui

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// hostsPage lists hosts.
type hostsPage struct {
	List  *List
	Hosts []*runindex.HostLine
	// Jobs are the first that the reader may run, as PROJECT/JOB. MoreJobs is set if there are others.
	Jobs     []string
	MoreJobs bool
	Filter   string // the query string of the filters
}

const hostsPerPage = 100

// departedFilter is the status that lists the hosts that have departed. All others leave them out.
const departedFilter = "departed"

// hostsQuery reads the filters and the order of a list of hosts.
func (p *views) hostsQuery(ctx context.Context, l *List, groups []string) (runindex.HostQuery, error) {
	statuses := []string{"", "All statuses"}
	for _, s := range model.HostStatuses {
		statuses = append(statuses, string(s), hostStatus(s).Word)
	}
	statuses = append(statuses, departedFilter, "Departed")
	state := l.choose("state", "Status", statuses...)
	q := runindex.HostQuery{Text: l.Text, State: model.HostStatus(state), WithoutDeparted: true}
	if state == departedFilter {
		q = runindex.HostQuery{Text: l.Text, OnlyDeparted: true}
	}
	q.Group = l.chooseName("group", "Group", "All groups", groups)
	l.sortBy("name", "-status", "-last_seen", "system", "kernel")
	q.Order, q.Descending = l.Order, l.Descending
	err := p.filterByRevision(ctx, l, &q)
	return q, err
}

func (p *fleetPages) hosts(w http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	version, _ := p.History.Changes.Value()
	groups, groupsErr := p.History.GroupNames(ctx, "")
	l := newList(r, "", "Filter by name")
	q, err := p.hostsQuery(ctx, l, groups)
	if err = cmp.Or(err, listError(l)); err != nil {
		return err
	}
	l.Size = hostsPerPage
	q.Offset, q.Limit = l.Offset(), l.Size
	hosts, total, err := p.History.Hosts(ctx, q)
	l.setTotal(total)
	if err == nil && l.Offset() != q.Offset { // the page was past the end
		q.Offset = l.Offset()
		hosts, _, err = p.History.Hosts(ctx, q)
	}
	if err = errors.Join(err, groupsErr); err != nil {
		return err
	}
	filter := url.Values{"text": {q.Text}, "state": {l.Value("state")}, "group": {q.Group}}
	if q.OnlyNamed {
		filter.Set("revision", l.Value("revision"))
	}
	page := &hostsPage{List: l, Hosts: hosts, Filter: filter.Encode()}
	page.Jobs, page.MoreJobs = p.runnableJobs(ctx)
	return p.show(w, r, http.StatusOK, "hosts", &Page{Title: "Hosts", Section: "hosts", Live: "/live", Version: version, Data: page})
}

// runnableJobs returns up to maxOptions jobs that the caller may run, and whether there are more.
func (p *fleetPages) runnableJobs(ctx context.Context) (names []string, more bool) {
	may := model.PermissionsFrom(ctx)
	for _, project := range p.Services.Projects.Visible(ctx) {
		for _, j := range project.Jobs {
			if j.Adhoc == nil && !may.May(model.RightRun, project.Name, j.Name) || !p.Services.Requests.MayRun(ctx, project.Name, j.Name) { // the first is cheaper
				continue
			}
			if len(names) == maxOptions {
				return names, true
			}
			names = append(names, project.Name+"/"+j.Name)
		}
	}
	return names, false
}
