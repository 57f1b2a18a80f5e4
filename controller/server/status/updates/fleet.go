// Package updates derives from the answers of hosts which updates a fleet lacks, and requests a job
// for the hosts that need them.
//
// A run of a job with the key updates asks its hosts after its last task (package
// controller/engine/updatecheck), and runindex stores one row for each job and host. A [Fleet]
// combines the rows that a caller may view. A host is up to date only if a recent answer says so
// for all four questions.
package updates

import (
	"cmp"
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
)

// Job is what a Fleet needs to know about a job of the server.
type Job struct {
	Project, Name string
	Inventory     string // equal for jobs with the same inventories
	Limit         string
	MaxAge        time.Duration // of answers; 0 if the job does not collect any
	ChangesHosts  bool
}

// FullName returns PROJECT/JOB.
func (j *Job) FullName() string { return j.Project + "/" + j.Name }

// Fleet has the hosts of the jobs that collect updates.
type Fleet struct {
	Hosts []*Host // sorted by name
	// Jobs are the jobs that collect updates, as PROJECT/JOB. Idle are those of them without hosts.
	Jobs, Idle []string

	jobs []*Job // all that the caller may view
}

// combine builds a Fleet. It leaves out the rows of jobs that do not collect updates.
func combine(jobs []*Job, rows []store.HostUpdates, stored map[uint32]record.Update, now time.Time) *Fleet {
	f := &Fleet{jobs: jobs}
	collecting := map[[2]string]*Job{}
	for _, j := range jobs {
		if j.MaxAge > 0 {
			collecting[[2]string{j.Project, j.Name}] = j
		}
	}

	updates := newCatalog(stored)
	var all []*Host
	hasHosts := map[*Job]bool{}
	for i := range rows {
		if j := collecting[[2]string{rows[i].Project, rows[i].Job}]; j != nil {
			all, hasHosts[j] = append(all, hostOf(j, &rows[i], updates, now)), true
		}
	}
	for _, j := range jobs {
		if j.MaxAge == 0 {
			continue
		}
		f.Jobs = append(f.Jobs, j.FullName())
		if !hasHosts[j] {
			f.Idle = append(f.Idle, j.FullName())
		}
	}

	for _, same := range groupByMachine(all) {
		f.Hosts = append(f.Hosts, merge(same))
	}
	slices.SortFunc(f.Hosts, func(a, b *Host) int {
		if order := runindex.CompareNames(a.Name, b.Name); order != 0 {
			return order
		}
		return cmp.Compare(a.Job, b.Job)
	})
	return f
}

// identity is equal for the answers of one host.
type identity struct{ machine, hostname, inventory, name string }

// groupByMachine groups the answers of single jobs that are about the same host. Names do not
// prove that, since inventories reuse them. Clones can share a machine ID, so the hostname must be
// equal too, and two hosts of one job are always different.
func groupByMachine(all []*Host) map[identity][]*Host {
	type inJob struct {
		job *Job
		id  identity
	}
	machineOf := func(h *Host) identity { return identity{machine: h.machine, hostname: h.hostname} }
	seen, cloned := map[inJob]bool{}, map[identity]bool{}
	for _, h := range all {
		key := inJob{h.names[0].job, machineOf(h)}
		if seen[key] {
			cloned[key.id] = true
		}
		seen[key] = true
	}

	entryOf := func(h *Host) identity {
		job := h.names[0].job
		return identity{inventory: job.Project + "/" + job.Inventory, name: h.Name}
	}
	groups := map[identity][]*Host{}
	byEntry := map[identity]identity{}
	for _, h := range all {
		if h.machine == "" {
			continue
		}
		id := machineOf(h)
		if cloned[id] {
			id.name = h.Name
		}
		groups[id], byEntry[entryOf(h)] = append(groups[id], h), id
	}
	for _, h := range all {
		if h.machine == "" { // it has none, or has never answered this job
			id := cmp.Or(byEntry[entryOf(h)], entryOf(h))
			groups[id] = append(groups[id], h)
		}
	}
	return groups
}

// merge returns the latest of the answers about one host, with the ages that any job has seen.
func merge(same []*Host) *Host {
	if len(same) == 1 {
		return same[0]
	}
	slices.SortFunc(same, func(a, b *Host) int { return cmp.Or(b.Asked.Compare(a.Asked), cmp.Compare(a.Job, b.Job)) })

	h := *same[0]
	h.names, h.pending = nil, slices.Clone(h.pending)
	for _, other := range same {
		h.names = append(h.names, other.names...)
		h.continueAges(other.pending)
	}
	h.countSecurity()
	return &h
}

// continueAges gives the host's updates the ages of those that they continue in an earlier answer.
func (h *Host) continueAges(earlier []store.PendingUpdate) {
	var changed []*store.PendingUpdate
	rest := earlier
	for i := range h.pending {
		p := &h.pending[i]
		for len(rest) > 0 && rest[0].ID < p.ID {
			rest = rest[1:]
		}
		if len(rest) > 0 && rest[0].ID == p.ID {
			p.Since = min(p.Since, rest[0].Since)
		} else {
			changed = append(changed, p)
		}
	}
	if len(changed) == 0 {
		return
	}

	all := h.catalog.updates
	byPackage := make(map[string]*store.PendingUpdate, len(changed))
	for _, p := range changed {
		byPackage[all[p.ID].Package] = p
	}
	for _, before := range earlier {
		p := byPackage[all[before.ID].Package]
		if p == nil {
			continue
		}
		if keepsAge, _ := runindex.UpdateSuccession(all[before.ID], all[p.ID]); keepsAge {
			p.Since = min(p.Since, before.Since)
		}
	}
}

// Update is a version of a package that some hosts lack.
type Update struct {
	Package, Version string
	Security         bool // on any of the hosts
	SecurityUnknown  bool // it is not, but none of them can tell
	Hosts            int
	// Since is when it was first seen on a host that still lacks it. For a security update, only
	// the hosts on which it is one count.
	Since time.Time
}

// Group returns the updates of some hosts of a Fleet: security updates first, then the oldest.
func Group(hosts []*Host) []Update {
	if len(hosts) == 0 {
		return nil
	}

	type group struct {
		Update
		since uint32
		last  *Host
	}
	var groups []*group
	byVersion := map[[2]string]*group{}
	byIndex := make([]*group, len(hosts[0].catalog.updates))
	for _, h := range hosts {
		for _, stored := range h.pending {
			p, g := h.resolve(stored), byIndex[stored.ID]
			if g == nil {
				key := [2]string{p.Package, p.Version}
				if g = byVersion[key]; g == nil {
					g = &group{Update: Update{Package: p.Package, Version: p.Version, Security: p.Security}, since: p.since}
					g.SecurityUnknown = true
					groups, byVersion[key] = append(groups, g), g
				}
				byIndex[stored.ID] = g
			}
			switch {
			case p.Security == g.Security:
				g.since = min(g.since, p.since)
			case p.Security:
				g.Security, g.since = true, p.since
			}
			g.SecurityUnknown = g.SecurityUnknown && p.SecurityUnknown
			if g.last != h {
				g.Hosts++
				g.last = h
			}
		}
	}

	list := make([]Update, len(groups))
	for i, g := range groups {
		list[i] = g.Update
		list[i].Since = time.Unix(int64(g.since), 0)
	}
	slices.SortFunc(list, func(a, b Update) int {
		switch {
		case a.Security && !b.Security:
			return -1
		case b.Security && !a.Security:
			return 1
		}
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Package, b.Package), cmp.Compare(a.Version, b.Version))
	})
	return list
}

// Summary counts hosts. A host may have several statuses.
type Summary struct {
	Hosts    int
	ByStatus map[Status]int
	// OldestSecurity is when the oldest pending security update was first seen, or zero.
	OldestSecurity time.Time
}

// Summarize counts some hosts.
func Summarize(hosts []*Host) Summary {
	s := Summary{Hosts: len(hosts), ByStatus: map[Status]int{}}
	for _, status := range Statuses {
		s.ByStatus[status] = 0
	}
	for _, h := range hosts {
		for _, status := range Statuses {
			if h.Is(status) {
				s.ByStatus[status]++
			}
		}
		if h.Security > 0 && (s.OldestSecurity.IsZero() || h.OldestSecurity.Before(s.OldestSecurity)) {
			s.OldestSecurity = h.OldestSecurity
		}
	}
	return s
}

// SummarizeJobs returns a Summary of the hosts of each PROJECT/JOB.
func (f *Fleet) SummarizeJobs() map[string]Summary {
	hostsOf := map[*Job][]*Host{}
	for _, h := range f.Hosts {
		for _, n := range h.names {
			hostsOf[n.job] = append(hostsOf[n.job], h)
		}
	}
	byJob := map[string]Summary{}
	for j, hosts := range hostsOf {
		byJob[j.FullName()] = Summarize(hosts)
	}
	return byJob
}
