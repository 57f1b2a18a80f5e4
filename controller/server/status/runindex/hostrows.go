package runindex

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"volant/controller/server/storage/store"
)

// hostRows is a copy of what a viewer may see of all hosts in the index. It is never modified, so
// the next copy shares its parts. The zero value has no hosts.
type hostRows struct {
	version store.HostsVersion
	// For a viewer with limited rights, these two also decide which rows of a host are visible.
	jobs        map[int64]store.IndexedJob
	inventories []string

	hosts   []namedHost        // by name
	groups  map[string][]int64 // hosts
	inSync  map[int64][]int64  // hosts, by job
	results []store.HostJob    // those that are not in sync
}

type namedHost struct {
	id   int64
	name string
}

func compareHosts(a, b namedHost) int { return CompareNames(a.name, b.name) }

// next returns the present rows, and reads only the hosts that have changed since r. All queries of
// db must see the same state. A host could otherwise be missing from both results and inSync.
func (r *hostRows) next(ctx context.Context, db store.Reader) (*hostRows, error) {
	version, changed, versionErr := db.HostsChangedSince(ctx, r.version)
	jobs, jobsErr := db.IndexedJobs(ctx, 0)
	inventories, err := db.VisibleInventories(ctx)
	if err := cmp.Or(versionErr, jobsErr, err); err != nil {
		return nil, err
	}
	sameJobs := maps.EqualFunc(jobs, r.jobs, func(_, _ store.IndexedJob) bool { return true }) // only the IDs count
	if !sameJobs || !slices.Equal(inventories, r.inventories) {
		changed = nil
	}

	next := *r
	if changed == nil || len(changed) > 0 {
		if next, err = readHostRows(ctx, db, changed); err != nil {
			return nil, err
		}
	}
	if len(changed) > 0 {
		next.addUnchanged(r, changed)
	}
	next.version, next.jobs, next.inventories = version, jobs, inventories
	return &next, nil
}

func readHostRows(ctx context.Context, db store.Reader, among store.Among) (r hostRows, err error) {
	if r.results, err = db.HostJobs(ctx, store.HostJobQuery{OutOfSync: true, Among: among}); err != nil {
		return r, err
	}
	if r.inSync, err = db.HostsInSync(ctx, among); err != nil {
		return r, err
	}
	var names map[int64]string
	names, r.groups, err = db.HostsWithGroups(ctx, among)
	r.hosts = make([]namedHost, 0, len(names))
	for id, name := range names {
		r.hosts = append(r.hosts, namedHost{id, name})
	}
	slices.SortFunc(r.hosts, compareHosts)
	return r, err
}

// addUnchanged completes the rows of some changed hosts with the earlier rows of the others.
func (r *hostRows) addUnchanged(earlier *hostRows, changed []int64) {
	isChanged := setOf(changed)
	others := slices.DeleteFunc(slices.Clone(earlier.hosts), func(h namedHost) bool { return isChanged[h.id] })
	r.hosts = mergeHosts(others, r.hosts)
	addOtherMembers(r.groups, earlier.groups, isChanged)
	addOtherMembers(r.inSync, earlier.inSync, isChanged)
	r.results = slices.Grow(r.results, len(earlier.results))
	for i := range earlier.results {
		if !isChanged[earlier.results[i].Host] {
			r.results = append(r.results, earlier.results[i])
		}
	}
}

func addOtherMembers[K comparable](to, from map[K][]int64, except map[int64]bool) {
	for key, hosts := range from {
		others := slices.DeleteFunc(slices.Clone(hosts), func(host int64) bool { return except[host] })
		if len(others) > 0 {
			to[key] = append(others, to[key]...)
		}
	}
}

// mergeHosts returns the hosts of two sorted lists by name.
func mergeHosts(a, b []namedHost) []namedHost {
	all := make([]namedHost, 0, len(a)+len(b))
	for _, host := range b {
		i, _ := slices.BinarySearchFunc(a, host, compareHosts)
		all, a = append(append(all, a[:i]...), host), a[i:]
	}
	return append(all, a...)
}

// hostsOf returns the hosts of a group by name, or all if it is "". They must not be modified.
func (r *hostRows) hostsOf(group string) []namedHost {
	if group == "" {
		return r.hosts
	}
	isMember := setOf(r.groups[group])
	return slices.DeleteFunc(slices.Clone(r.hosts), func(h namedHost) bool { return !isMember[h.id] })
}
