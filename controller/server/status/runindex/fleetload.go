package runindex

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/storage/memo"
	"volant/controller/server/storage/store"
)

// fleetRows are the rows of one fleet.
type fleetRows struct {
	snapshot
	inSync      map[int64][]int64
	hosts       map[int64]string
	byName      []namedHost // those of hosts that the index has
	withoutJobs []int64
	groups      map[string][]int64 // also of other hosts

	ofRemovedJobs []int64 // hosts
}

// read takes the hosts of a group, and adds what explains their results.
func (r *fleetRows) read(ctx context.Context, db store.Reader, all *hostRows, group string) (err error) {
	r.results, r.jobs, r.inSync = all.results, all.jobs, maps.Clone(all.inSync)
	r.byName, r.groups = all.hostsOf(group), all.groups
	r.hosts = make(map[int64]string, len(r.byName))
	for _, host := range r.byName {
		r.hosts[host.id] = host.name
	}

	if r.findings, err = db.FindingsBehind(ctx, r.results); err != nil {
		return err
	}
	r.withoutJobs, err = db.HostsWithoutJobs(ctx, r.hostsWithoutResults())
	return err
}

// hostsWithoutResults returns the hosts that have no stored status.
func (r *fleetRows) hostsWithoutResults() (hosts []int64) {
	positions, hasResult := positionsOf(r.byName), make([]bool, len(r.byName))
	for c := range r.cells {
		if i, has := positions.of(c.host); has {
			hasResult[i] = true
		}
	}
	for i, host := range r.byName {
		if !hasResult[i] {
			hosts = append(hosts, host.id)
		}
	}
	return hosts
}

// loadFleet must declare to package memo whatever it reads from outside the database.
func (h *History) loadFleet(ctx context.Context, key fleetKey) (*Fleet, error) {
	all, known := h.fleet.rows.Get(key.permissions)
	if !known {
		all = &hostRows{}
	}
	var rows fleetRows
	err := h.db.View(ctx, func(db store.Reader) (err error) {
		if all, err = all.next(ctx, db); err != nil {
			return err
		}
		return rows.read(ctx, db, all, key.group)
	})
	if err != nil {
		return nil, err
	}
	h.fleet.rows.Add(key.permissions, all)

	jobs := rows.jobs
	removed := h.projects.removedJobs(jobs)
	memo.Check(ctx, func(context.Context) bool { return maps.Equal(removed, h.projects.removedJobs(jobs)) })
	if err := rows.dropJobs(ctx, h.db.Reader, removed); err != nil {
		return nil, err
	}
	convergences, err := h.Convergences(ctx, "", "", "")
	if err != nil {
		return nil, err
	}
	f := summarize(&rows, newMembership(convergences, &rows, key.group == ""))
	f.groupNames = slices.Sorted(maps.Keys(rows.groups))
	if err := f.setLastSeen(ctx, h.db.Reader); err != nil {
		return nil, err
	}
	for _, finding := range f.Findings {
		finding.Group, finding.content = key.group, finding.contentID()
	}
	return f, nil
}

// cell is the status of a job on a host.
type cell struct {
	job, host int64
	status    model.HostStatus
}

// cells gives the stored statuses, also those of hosts outside the fleet's group.
func (r *fleetRows) cells(yield func(cell) bool) {
	for job, ids := range r.inSync {
		for _, host := range ids {
			if !yield(cell{job, host, model.HostInSync}) {
				return
			}
		}
	}
	for i := range r.results {
		if result := &r.results[i]; !yield(cell{result.Job, result.Host, result.Status}) {
			return
		}
	}
}

// packedCell has a host's position in Fleet.listed above the letter of its status, which is the
// lowest byte.
type packedCell int64

// summarize aggregates the results on some hosts.
func summarize(rows *fleetRows, m membership) *Fleet {
	s := rows.snapshot
	f := &Fleet{hosts: rows.hosts, listed: make([]fleetHost, 0, len(rows.hosts)), outOfSync: s, members: m}
	f.Findings, f.Omitted = collect(s.results, s.findings, rows.hosts, s.jobs, fleetScope)
	byName := mergeHosts(rows.byName, slices.SortedFunc(slices.Values(m.unindexed), compareHosts))
	for _, host := range byName {
		f.listed = append(f.listed, fleetHost{id: host.id, name: host.name})
	}
	positions := positionsOf(byName)

	setDefault := func(hosts []int64, status model.HostStatus) {
		for _, host := range hosts {
			if i, has := positions.of(host); has && !m.departedHosts[host] {
				f.listed[i].status = cmp.Or(f.listed[i].status, status)
			}
		}
	}
	setDefault(rows.withoutJobs, model.HostNew)
	f.addCells(rows, positions)
	setDefault(rows.ofRemovedJobs, model.HostUnknown)

	f.addColumns(rows.groups)
	return f
}

// addCells gives each host the worst of its statuses. It adds a line for each job, those with the
// most hosts out of sync first.
func (f *Fleet) addCells(rows *fleetRows, positions positions) {
	type jobCells struct {
		counts model.States
		cells  []packedCell
	}
	byJob := map[int64]*jobCells{}
	add := func(c cell) bool {
		i, has := positions.of(c.host)
		if !has {
			return true
		}
		f.listed[i].status = worse(f.listed[i].status, c.status)
		j := byJob[c.job]
		if j == nil {
			j = &jobCells{}
			byJob[c.job] = j
		}
		j.cells = append(j.cells, packedCell(i)<<8|packedCell(letters[c.status]))
		j.counts.Hosts++
		*j.counts.Of(c.status)++
		return true
	}
	slices.Values(f.members.awaited)(add)
	rows.cells(add)

	f.Jobs, f.cells = []*JobLine{}, map[string][]packedCell{}
	for id, j := range byJob {
		job := rows.jobs[id]
		if job.ID == 0 { // it has no runs, or was added between two queries
			continue
		}
		f.Jobs, f.cells[job.Name] = append(f.Jobs, &JobLine{Name: job.Name, Run: job.Run, At: job.Started, Counts: j.counts}), j.cells
		if job.Started.After(f.Checked) {
			f.Checked = job.Started
		}
	}
	slices.SortFunc(f.Jobs, func(a, b *JobLine) int {
		return cmp.Or((b.Counts.Hosts-b.Counts.InSync)-(a.Counts.Hosts-a.Counts.InSync), strings.Compare(a.Name, b.Name))
	})
}

// addColumns counts and arranges the hosts that have a status.
func (f *Fleet) addColumns(groups map[string][]int64) {
	names, counted := make([]string, 0, len(f.listed)), make([]namedHost, 0, len(f.listed))
	for _, host := range f.listed {
		if host.status != "" {
			names, counted = append(names, host.name), append(counted, namedHost{host.id, host.name})
			f.Hosts++
			*f.Of(host.status)++
		}
	}

	var places []int
	f.Columns, places = arrange(names, membersAmong(groups, positionsOf(counted).of))
	for i := range f.listed {
		if host := &f.listed[i]; host.status != "" {
			host.place, places = places[0], places[1:]
		}
	}
}

// setLastSeen completes the hosts without a status.
func (f *Fleet) setLastSeen(ctx context.Context, db store.Reader) error {
	byID := map[int64]*fleetHost{}
	for i := range f.listed {
		if host := &f.listed[i]; host.status == "" {
			byID[host.id] = host
		}
	}
	details, err := db.HostDetails(ctx, slices.Collect(maps.Keys(byID)))
	for _, d := range details {
		if host := byID[d.ID]; host != nil {
			host.lastSeen = d.LastSeen
		}
	}
	return err
}
