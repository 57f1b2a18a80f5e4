package reconcile

import (
	"maps"
	"slices"
	"time"

	"volant/controller/server/status/converge"
)

// reconnectWithin is how long agents take to find a server that has started.
const reconnectWithin = time.Minute

// absentSince takes the sorted hosts that were not seen since a restore. It returns those that are
// enrolled in a job, and those of them that are not connected, which may have left after the
// backup.
func absentSince(unseen []string, f converge.Facts) (enrolled, absent []string) {
	for _, host := range unseen {
		if _, inJob := f.Enrolled[host]; !inJob {
			continue
		}
		enrolled = append(enrolled, host)
		if f.Connected[host].IsZero() {
			absent = append(absent, host)
		}
	}
	return enrolled, absent
}

// missingAndSettled returns those fields of converge.Visibility. A host that is not ephemeral, such
// as a database, must stay in its groups until a user removes it.
func missingAndSettled(absent []string, f converge.Facts) (missing map[string]bool, settled []string) {
	missing = map[string]bool{}
	for _, host := range absent {
		if f.Enrolled[host].Ephemeral > 0 {
			missing[host] = true
		}
	}
	if len(missing) == 0 {
		return nil, nil
	}

	for host, since := range f.Connected {
		if f.Now.Sub(since) >= reconnectWithin {
			settled = append(settled, host)
		}
	}
	return missing, settled
}

// usesEnrolled reports whether the runs of a host have the inventory volant.enrolled.
func (e *evidence) usesEnrolled(host string) bool {
	return e.rows[host].Enrolled || listsEnrolled(e.job)
}

// lostGroups returns model.VisibleHosts.Lost. The hosts of such a group may all have been replaced
// since the backup, so a load balancer would drop those that serve.
func (e *evidence) lostGroups(f converge.Facts, inventory converge.Inventory, ready []string) []string {
	missing, _ := missingAndSettled(e.absent, f)
	lost := map[string]bool{}
	for host, applied := range e.history.Hosts {
		snapshot := e.snapshotOf(applied.Run)
		readBeforeRestore := snapshot != nil && applied.Started.Before(e.restore.At)
		isPresent := inventory.Has(host) && !missing[host]
		if !readBeforeRestore || !isPresent || !e.usesEnrolled(host) {
			continue
		}
		for _, group := range snapshot.GroupsOf(host) {
			lost[group] = true
		}
	}
	if len(lost) == 0 {
		return nil
	}

	for _, host := range ready {
		if missing[host] {
			continue
		}
		delete(lost, "all")
		for _, group := range inventory.Groups(host) {
			delete(lost, group)
		}
	}
	for _, group := range e.job.Converge.AllowEmpty {
		delete(lost, group)
	}
	return slices.Sorted(maps.Keys(lost))
}
