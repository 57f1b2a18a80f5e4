package store

import (
	"context"
	"maps"
	"slices"
	"time"

	"volant/controller/server/model"
)

// These queries serve decisions about a few hosts of a large fleet.

// ConvergencesOf returns the stored states of some hosts of a job.
func (r Reader) ConvergencesOf(ctx context.Context, project, job string, hosts []string) (all []model.Convergence, _ error) {
	for batch := range slices.Chunk(hosts, hostsPerStatement) {
		var f filter
		f.add("project = ? AND job = ?", project, job)
		addIn(&f, "host", batch)
		rows, err := selectAll(ctx, r, scanConvergence, selectConvergences+f.where(), f.args...)
		if err != nil {
			return nil, err
		}
		all = append(all, rows...)
	}
	return all, nil
}

// LastRequestsOf is LastRequests for some hosts.
func (r Reader) LastRequestsOf(ctx context.Context, job string, hosts []string) (map[string]int64, error) {
	all := make(map[string]int64, len(hosts))
	for batch := range slices.Chunk(hosts, hostsPerStatement) {
		f := filter{args: []any{job}}
		addIn(&f, "o.name", batch)
		found, err := selectMap[string, int64](ctx, r, lastRequests+" AND "+f.and(), f.args...)
		if err != nil {
			return nil, err
		}
		maps.Copy(all, found)
	}
	return all, nil
}

// EnrolledHostsNamed returns those of some hosts that are enrolled.
func (r Reader) EnrolledHostsNamed(ctx context.Context, names []string) (all []model.EnrolledHost, _ error) {
	for batch := range slices.Chunk(names, hostsPerStatement) {
		var f filter
		addIn(&f, "name", batch)
		hosts, err := selectAll(ctx, r, scanEnrolledHost, selectEnrolledHosts+f.where(), f.args...)
		if err != nil {
			return nil, err
		}
		all = append(all, hosts...)
	}
	return all, nil
}

// EnrolledHostsUnseenSince returns the sorted names of the enrolled hosts that were last seen
// before a time. It does not depend on the caller's permissions: show only names that the caller
// may view.
func (r Reader) EnrolledHostsUnseenSince(ctx context.Context, at time.Time) ([]string, error) {
	if at.IsZero() {
		return nil, nil
	}
	names, err := selectAll(model.Unrestricted(ctx), r, scanValue[string], "SELECT name FROM callers WHERE "+lastSeen+" < $1", at.UnixMilli())
	slices.Sort(names) // the database may have another collation
	return names, err
}

// LeftHostExpiry returns when LeftHosts forgets a host that has left at a time.
func LeftHostExpiry(left time.Time) time.Time { return left.Add(leftFor) }

// HostNamesOf returns the names of some hosts by their IDs. Unlike HostNamesAmong, it never reads
// the other hosts.
func (r Reader) HostNamesOf(ctx context.Context, ids []int64) (map[int64]string, error) {
	names := make(map[int64]string, len(ids))
	for batch := range slices.Chunk(ids, hostsPerStatement) {
		found, err := selectMap[int64, string](ctx, r, "SELECT id, name FROM hosts WHERE id IN "+idList(batch))
		if err != nil {
			return nil, err
		}
		maps.Copy(names, found)
	}
	return names, nil
}

// jobsIn returns the jobs that have rows in a table whose key starts with project and job, as
// PROJECT/JOB. It seeks each job in the key, because SELECT DISTINCT would visit every host.
func (r Reader) jobsIn(ctx context.Context, table string) (names []string, _ error) {
	for project := ""; ; {
		var err error
		project, err = selectValue[string](ctx, r, "SELECT project FROM "+table+" WHERE project > $1 ORDER BY project LIMIT 1", project)
		if project == "" {
			return names, err
		}
		for job := ""; ; {
			job, err = selectValue[string](ctx, r, "SELECT job FROM "+table+" WHERE project = $1 AND job > $2 ORDER BY job LIMIT 1", project, job)
			if err != nil {
				return nil, err
			}
			if job == "" {
				break
			}
			names = append(names, project+"/"+job)
		}
	}
}
