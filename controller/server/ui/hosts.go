package ui

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
	"volant/internal/py/value"
)

// hostsPage lists hosts.
type hostsPage struct {
	Hosts          []*runindex.HostLine
	All            int
	First, Last    int    // the numbers of the hosts on this page
	Previous, Next string // addresses of other pages; "" for none
	Groups         []string
	Group          string
	State          string
	Text           string
	Ask            bool // they can be asked
}

const hostsPerPage = 200

func (p *Pages) hosts(w http.ResponseWriter, r *http.Request) {
	v := r.URL.Query()
	page := &hostsPage{Group: v.Get("group"), State: v.Get("state"), Text: v.Get("text"), Ask: p.Executor != nil}
	version, _ := p.History.Changes.Value()
	number, err := strconv.Atoi(cmp.Or(v.Get("page"), "1"))
	if err != nil || number < 1 || number > math.MaxInt32/hostsPerPage {
		p.Error(w, r, http.StatusBadRequest, model.UserError("The page must be a number from 1."))
		return
	}
	offset := (number - 1) * hostsPerPage
	page.Hosts, page.All, err = p.History.Hosts(r.Context(), runindex.HostQuery{
		Group: page.Group, State: model.HostStatus(page.State), Text: page.Text, Offset: offset, Limit: hostsPerPage,
	})
	if err == nil {
		page.Groups, err = p.History.Index.GroupNames(r.Context())
	}
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	page.First, page.Last = offset+1, offset+len(page.Hosts)
	address := func(number int) string {
		v.Set("page", strconv.Itoa(number))
		return "/hosts?" + v.Encode()
	}
	if number > 1 && page.All > 0 {
		page.Previous = address(min(number-1, (page.All-1)/hostsPerPage+1))
	}
	if page.Last < page.All {
		page.Next = address(number + 1)
	}
	p.Render(w, r, http.StatusOK, "hosts", &Page{Title: "Hosts", Section: "hosts", Live: "/live", Version: version, Data: page})
}

// hostPage is what is known of a host.
type hostPage struct {
	*runindex.Host
	Runs      []*model.Run
	FactRows  []factRow
	FactCount int
	Timeline  *timeline
	Remediate map[string]string // addresses by job
}

type factRow struct{ Name, Value string }

const shownHostRuns = 30

func (p *Pages) host(w http.ResponseWriter, r *http.Request) {
	name := hostOf(r.PathValue("host"))
	version, _ := p.History.Changes.Value()
	h, err := p.History.Host(r.Context(), name)
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	if h == nil {
		p.Error(w, r, http.StatusNotFound, fmt.Errorf("No run has met a host %q.", name)) //nolint:staticcheck // shown as it is
		return
	}
	page := &hostPage{Host: h, Remediate: p.hostRemediations(r.Context(), h)}
	if page.Timeline, err = p.timelineOf(r, name); err != nil {
		p.requestError(w, r, err)
		return
	}
	if page.Runs, err = p.History.Index.Runs(r.Context(), model.RunQuery{Host: name, Limit: shownHostRuns}); err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	if h.Facts != nil {
		page.FactRows = factRows("", h.Facts, 0)
		slices.SortFunc(page.FactRows, func(a, b factRow) int { return strings.Compare(a.Name, b.Name) })
		page.FactCount, page.FactRows = len(page.FactRows), page.FactRows[:min(len(page.FactRows), maxFactRows)]
	}
	p.Render(w, r, http.StatusOK, "host", &Page{Title: name, Section: "hosts", Live: "/live", Version: version, Data: page})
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
		if len(text) > maxFact {
			text = strings.ToValidUTF8(text[:maxFact], "") + "..."
		}
		out = append(out, factRow{record.Cell(name), record.Cell(text)})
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

func (p *Pages) search(w http.ResponseWriter, r *http.Request) {
	text := strings.TrimSpace(r.URL.Query().Get("q"))
	if len(text) > maxFact {
		p.Error(w, r, http.StatusBadRequest, fmt.Errorf("A search takes at most %d characters.", maxFact)) //nolint:staticcheck // shown as it is
		return
	}
	found, err := p.History.Search(r.Context(), text)
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	p.Render(w, r, http.StatusOK, "search", &Page{Title: "Search", Query: text, Data: found})
}
