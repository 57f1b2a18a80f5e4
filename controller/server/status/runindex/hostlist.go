package runindex

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// HostQuery selects hosts. Zero fields do not filter.
type HostQuery struct {
	Group         string
	State         model.HostStatus
	Text          string // in the name
	After         string // hosts that sort after this name
	Offset, Limit int
	Order         string // "status", "last_seen", "system" or "kernel"; otherwise, and then, by name
	Descending    bool

	OnlyDeparted, WithoutDeparted bool

	OnlyNamed bool // only the hosts among Names
	Names     []string
}

// listedHost is a host that a list may have.
type listedHost struct {
	id       int64
	name     string
	status   model.HostStatus
	departed bool
	details  *store.Host // see addDetails
}

// ordersByDetails reports whether the order needs more than the name and the status of each host.
func (q HostQuery) ordersByDetails() bool {
	return q.Order == "last_seen" || q.Order == "system" || q.Order == "kernel"
}

// compare orders hosts by q.Order. It returns 0 if the names decide.
func (q HostQuery) compare(a, b *listedHost) (c int) {
	switch q.Order {
	case "status":
		c = a.status.Severity() - b.status.Severity()
	case "last_seen":
		c = a.details.LastSeen.Compare(b.details.LastSeen)
	case "system":
		c = CompareNames(a.details.System, b.details.System)
	case "kernel":
		c = CompareNames(a.details.Kernel, b.details.Kernel)
	default:
		c = CompareNames(a.name, b.name)
	}
	if q.Descending {
		return -c
	}
	return c
}

// Hosts returns a page of hosts, in the order of q, and the number of hosts on all pages.
func (h *History) Hosts(ctx context.Context, q HostQuery) (page []*HostLine, total int, err error) {
	hosts, err := h.hostsContaining(ctx, q.Group, q.Text)
	if err == nil && q.ordersByDetails() {
		err = h.addDetails(ctx, hosts)
	}
	if err != nil {
		return nil, 0, err
	}

	compare := func(a, b *listedHost) int {
		if c := q.compare(a, b); c != 0 {
			return c
		}
		return CompareNames(a.name, b.name)
	}
	after := &listedHost{name: q.After, status: model.HostNew, details: &store.Host{}}
	if i := slices.IndexFunc(hosts, func(host *listedHost) bool { return host.name == q.After }); i >= 0 {
		after = hosts[i]
	}
	named := setOf(q.Names)
	hosts = slices.DeleteFunc(hosts, func(host *listedHost) bool {
		if (q.OnlyDeparted && !host.departed) || (q.WithoutDeparted && host.departed) || (q.OnlyNamed && !named[host.name]) {
			return true
		}
		return (q.State != "" && host.status != q.State) || (q.After != "" && compare(host, after) <= 0)
	})
	slices.SortFunc(hosts, compare)
	total, hosts = len(hosts), hosts[min(q.Offset, len(hosts)):]
	if q.Limit > 0 {
		hosts = hosts[:min(q.Limit, len(hosts))]
	}

	if !q.ordersByDetails() {
		if err := h.addDetails(ctx, hosts); err != nil {
			return nil, 0, err
		}
	}
	rows := make([]store.Host, len(hosts))
	for i, host := range hosts {
		rows[i] = *host.details
		rows[i].ID, rows[i].Name = host.id, host.name
	}
	page, err = h.hostLines(ctx, rows)
	for i, line := range page {
		line.State, line.Departed = hosts[i].status, hosts[i].departed
	}
	return page, total, err
}

// hostsContaining returns the hosts of a group whose names contain a text, by name.
func (h *History) hostsContaining(ctx context.Context, group, text string) ([]*listedHost, error) {
	fleet, err := h.cachedFleet(ctx, group)
	if err != nil {
		return nil, err
	}
	expired, err := h.db.DepartedHosts(ctx, "")
	if err != nil {
		return nil, err
	}

	text = strings.ToLower(text)
	all, hosts := make([]listedHost, len(fleet.listed)), make([]*listedHost, 0, len(fleet.listed))
	for i := range fleet.listed {
		host := &fleet.listed[i]
		if text != "" && !strings.Contains(strings.ToLower(host.name), text) {
			continue
		}
		listed := &all[i]
		*listed = listedHost{id: host.id, name: host.name, status: fleet.statusOf(host)}
		if host.status == "" && (expired[host.id] || fleet.members.departedHosts[host.id]) {
			listed.status, listed.departed = model.HostUnknown, true
		}
		hosts = append(hosts, listed)
	}
	return hosts, nil
}

// addDetails sets the details of hosts. A fleet does not have them, because most lists need only
// those of one page, and they are costly for a caller who does not see everything.
func (h *History) addDetails(ctx context.Context, hosts []*listedHost) error {
	ids := make([]int64, len(hosts))
	for i, host := range hosts {
		ids[i] = host.id
	}
	rows, err := h.db.HostDetails(ctx, ids)
	byID := make(map[int64]*store.Host, len(rows))
	for i := range rows {
		byID[rows[i].ID] = &rows[i]
	}
	unindexed := &store.Host{}
	for _, host := range hosts {
		host.details = cmp.Or(byID[host.id], unindexed)
	}
	return err
}
