package ui

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/reconcile"
	"volant/controller/server/status/runindex"
	"volant/controller/server/status/updates"
	"volant/internal/py/value"
	"volant/internal/shorten"
)

// hostPage shows a host.
type hostPage struct {
	*runindex.Host
	Runs       []*model.Run
	FactRows   []factRow
	FactCount  int
	Timeline   *timeline
	Holds      []holdView
	Revisions  []revisionView
	Watching   hostWatching
	Updates    []*updates.Host
	Automatic  remediations
	Outlooks   map[string]reconcile.Outlook // by job
	Remediate  map[string]string            // addresses by job
	RejectedBy func(job string) int64

	Convergence  convergence
	Configurable bool // the reader may set its groups and variables
}

type factRow struct{ Name, Value string }

// hostRuns returns a host's last runs, the latest first. Frequent checks do not displace the others.
func (p *fleetPages) hostRuns(ctx context.Context, host string) ([]*model.Run, error) {
	const shown = 15
	last, err := p.History.Index.Runs(ctx, model.RunQuery{Host: host, Limit: shown})
	if err != nil || len(last) < shown {
		return last, err
	}
	earlier, err := p.History.Index.Runs(ctx, model.RunQuery{Host: host, Check: "no", Before: last[shown-1].ID, Limit: shown})
	return append(last, earlier...), err
}

func (p *fleetPages) host(w http.ResponseWriter, r *http.Request) error {
	name := hostOf(r.PathValue("host"))
	version, _ := p.History.Changes.Value()
	h, err := p.History.Host(r.Context(), name)
	if err != nil {
		return err
	}
	if h == nil {
		return model.NotFoundError(fmt.Sprintf("No run or inventory includes a host named %q.", name))
	}
	for _, j := range h.Jobs {
		j.Findings = p.withOwnDiffs(r.Context(), j.Findings)
	}
	page := &hostPage{Host: h, Remediate: p.hostRemediations(r.Context(), h), RejectedBy: p.Services.Reconciler.Rejections(r.Context())}
	if page.Timeline, err = p.timelineOf(r, name); err != nil {
		return err
	}
	if page.Runs, err = p.hostRuns(r.Context(), name); err == nil {
		page.Holds, err = p.holds(r.Context(), "", "", name, hostURL(name))
	}
	if err == nil {
		page.Revisions, err = p.hostRevisions(r.Context(), h)
	}
	if err == nil {
		page.Automatic, err = p.remediations(r.Context(), "", "", name, hostURL(name))
	}
	if err == nil {
		page.Outlooks, err = p.Services.Reconciler.Outlooks(r.Context(), h)
	}
	if err == nil {
		page.Watching, err = p.hostWatching(r.Context(), h)
	}
	if err == nil {
		page.Updates, err = p.Services.Updates.Hosts(r.Context(), h.Name)
	}
	if err != nil {
		return err
	}
	if p.o.Relay != nil && isAdmin(r.Context()) {
		enrolled, err := p.o.Relay.Hosts.DB.EnrolledHostNamed(r.Context(), h.Name)
		if err != nil {
			return err
		}
		page.Configurable = enrolled != nil && !enrolled.ByRun
	}
	page.Convergence = p.convergence(r.Context(), h.Convergences, hostURL(name))
	if h.Facts != nil {
		page.FactRows = factRows("", h.Facts, 0)
		slices.SortFunc(page.FactRows, func(a, b factRow) int { return strings.Compare(a.Name, b.Name) })
		page.FactCount, page.FactRows = len(page.FactRows), page.FactRows[:min(len(page.FactRows), maxFactRows)]
	}
	return p.show(w, r, http.StatusOK, "host", &Page{Title: name, Section: "hosts", Live: "/live", Version: version, Data: page})
}

const (
	maxFactRows = 3000
	maxFact     = 500
	maxDepth    = 6
)

// factRows writes facts as one name a line, such as default_ipv4.address.
func factRows(prefix string, d *value.Dict, depth int) []factRow {
	var out []factRow
	for k, v := range d.All() {
		name := prefix + value.Str(k)
		if inner, ok := v.(*value.Dict); ok && depth < maxDepth {
			out = append(out, factRows(name+".", inner, depth+1)...)
			continue
		}
		text := value.Str(v)
		if list, ok := v.(*value.List); ok && plain(list) {
			words := make([]string, len(list.Items))
			for i, it := range list.Items {
				words[i] = value.Str(it)
			}
			text = strings.Join(words, ", ")
		}
		out = append(out, factRow{record.Cell(name), record.Cell(shorten.Text(text, maxFact, "..."))})
	}
	return out
}

func plain(l *value.List) bool {
	return !slices.ContainsFunc(l.Items, func(v any) bool {
		switch v.(type) {
		case *value.Dict, *value.List:
			return true
		}
		return false
	})
}
