package runindex

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/py/value"
)

// HostLine is a host as lists show it.
type HostLine struct {
	Name   string
	State  model.HostStatus
	Seen   time.Time
	System string
	Kernel string
	Groups []string
	// Departed is set if the host has left all its jobs. Its state is unknown, and Fleet does not
	// count it.
	Departed bool
}

// Host is all that is known about a host.
type Host struct {
	HostLine
	FirstSeen time.Time
	Jobs      []*HostJob
	Facts     *value.Dict
	Packages  []model.Package

	Convergences []model.Convergence
}

// HostJob is the last result of a job on a host.
type HostJob struct {
	Job      string
	State    model.HostStatus
	Reasons  []model.Reason // as in status.Result
	Since    time.Time
	At       time.Time
	Missed   time.Time // as from store.HostResult.Missed
	Run      string
	Removed  bool // the job no longer includes the host
	Findings []*Finding
	Omitted  []Omitted

	JobRemoved bool // its project no longer has the job; Removed is set too
}

// severity orders the results of a host. Those of removed jobs come last.
func (j *HostJob) severity() int {
	if j.JobRemoved {
		return -1
	}
	return j.State.Severity()
}

// Host returns a host, or nil if no run and no converging job has had it.
func (h *History) Host(ctx context.Context, name string) (*Host, error) {
	row, convergences, err := h.findHost(ctx, name)
	if row == nil {
		return nil, err
	}
	lines, err := h.hostLines(ctx, []store.Host{*row})
	if err != nil {
		return nil, err
	}
	s, err := h.snapshot(ctx, store.HostJobQuery{Host: row.ID})
	if err != nil {
		return nil, err
	}
	host := &Host{HostLine: *lines[0], FirstSeen: row.FirstSeen, Convergences: convergences}
	for _, r := range s.results {
		j := &HostJob{Job: s.jobs[r.Job].Name, State: r.Status, Reasons: r.Reasons, Since: r.Since, At: r.Started, Missed: r.Missed(), Run: r.Run, Removed: r.Removed}
		if h.projects.isRemoved(s.jobs[r.Job]) {
			j.Removed, j.JobRemoved = true, true
		}
		j.Findings, j.Omitted = collect([]store.HostJob{r}, s.findings, map[int64]string{row.ID: name}, s.jobs, scope{drifted: maxJobFindings, other: maxJobFindings})
		host.Jobs = append(host.Jobs, j)
	}
	status, departed := host.addMembership()
	for _, j := range host.Jobs {
		if !j.Removed {
			status = worse(status, j.State)
		}
	}
	expired, err := h.db.DepartedHosts(ctx, name)
	if err != nil {
		return nil, err
	}
	departed = departed || expired[row.ID]
	if status == "" && departed {
		status = model.HostUnknown
		host.Departed = true
	}
	host.State = cmp.Or(status, statusWithoutResults(row.LastSeen))
	slices.SortFunc(host.Jobs, func(a, b *HostJob) int { return cmp.Or(b.severity()-a.severity(), b.At.Compare(a.At)) })
	if len(host.Jobs) == 0 && !departed {
		if withoutJobs, err := h.db.HostsWithoutJobs(ctx, []int64{row.ID}); err != nil {
			return nil, err
		} else if slices.Contains(withoutJobs, row.ID) {
			host.State = worse(status, model.HostNew)
		}
	}
	host.Facts, _ = h.readFacts(ctx, row.Facts) // damaged facts count as missing
	if packages, _ := h.readFacts(ctx, row.Packages); packages != nil {
		host.Packages = packagesOf(packages)
	}
	return host, nil
}

// hostLines adds their groups to hosts.
func (h *History) hostLines(ctx context.Context, hosts []store.Host) ([]*HostLine, error) {
	lines, byID := []*HostLine{}, make(map[int64]*HostLine, len(hosts))
	for _, host := range hosts {
		byID[host.ID] = &HostLine{Name: host.Name, State: model.HostInSync, Seen: host.LastSeen, System: host.System, Kernel: host.Kernel, Groups: []string{}}
		lines = append(lines, byID[host.ID])
	}
	groups, err := h.db.GroupMembers(ctx, slices.Collect(maps.Keys(byID)))
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		for _, host := range groups[group] {
			if line := byID[host]; line != nil {
				line.Groups = append(line.Groups, group)
			}
		}
	}
	return lines, err
}
