package reconcile

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/converge"
	"volant/controller/server/storage/memo"
)

// A restored server does not know the hosts that enrolled after the backup, although a load
// balancer may list them. Its next run would drop them, unless they have enrolled and converged
// again.

// unverifiedGroups returns the sorted groups that hosts read before a restore, if no check has
// shown since that those hosts have the members that the server knows.
func (e *evidence) unverifiedGroups() []string {
	if e.restore.At.IsZero() {
		return nil
	}

	groups := map[string]bool{}
	for host, r := range e.results {
		applied := e.history.Hosts[host]
		snapshot := e.snapshotOf(applied.Run)
		if snapshot == nil || !e.usesEnrolled(host) {
			continue
		}
		read := snapshot.GroupsOf(host)
		hasLaterRelease := e.restore.At.Before(applied.Started) && e.restore.At.Before(e.history.ReleasedAt)
		if len(read) > 0 && hasLaterRelease { // a balancer that stays offline must not block the job
			return nil
		}

		differs := e.rows[host].Cause == model.ReasonRestored && r.Found() != model.HostInSync
		if differs || r.Started.Before(e.restore.At) {
			for _, group := range read {
				groups[group] = true
			}
		}
	}
	for _, group := range e.job.Converge.AllowEmpty {
		delete(groups, group)
	}
	return slices.Sorted(maps.Keys(groups))
}

// reopeningLinks returns the restored enrollment links whose hosts could not enroll again yet.
func (e *evidence) reopeningLinks(ctx context.Context, manager *projects.Manager, now time.Time) (links []model.Enrollment, _ error) {
	if len(e.unverifiedGroups()) == 0 {
		return nil, nil
	}
	memo.Repeat(ctx) // links expire, and reopen after a time
	valid, linksErr := manager.DB.Enrollments(ctx, now)
	unconfirmed, err := manager.Unconfirmed(ctx)
	if err := errors.Join(linksErr, err); err != nil {
		return nil, err
	}

	reopened := map[int64]time.Time{}
	for _, link := range valid {
		ofOtherProject := link.Project != "" && link.Project != e.project
		if ofOtherProject || link.Created.After(e.restore.At) {
			continue
		}
		since := now
		if !slices.ContainsFunc(unconfirmed, link.WaitsFor) {
			if earlier, known := e.memory.reopened[link.ID]; known {
				since = earlier
			}
			reopened[link.ID] = since
		}
		if now.Sub(since) < reconnectWithin {
			links = append(links, link)
		}
	}
	e.memory.reopened = reopened
	return links, nil
}

// incompleteGroup returns model.VisibleHosts.Incomplete. links are those of reopeningLinks.
func (e *evidence) incompleteGroup(f converge.Facts, inventory converge.Inventory, waiting []string, links []model.Enrollment) string {
	for _, group := range e.unverifiedGroups() {
		members := func(hosts []string) []string {
			return slices.DeleteFunc(slices.Clone(hosts), func(host string) bool {
				if _, left := f.Left[host]; left || !inventory.Has(host) {
					return true
				}
				return group != "all" && !slices.Contains(inventory.Groups(host), group)
			})
		}

		if absent := members(e.absent); len(absent) > 0 {
			return fmt.Sprintf("These hosts of the group %s have not connected since the restore: %s. "+
				"Remove those that have left, and let their replacements enroll again.", group, model.HostList(absent))
		}
		for _, link := range links {
			usedLink := func(host string) bool { return f.Enrolled[host].Link == link.ID } // the group may be a parent
			if slices.Contains(link.Groups, group) || slices.ContainsFunc(members(inventory.Hosts()), usedLink) {
				return fmt.Sprintf("Hosts of the group %s enroll again within a minute after the jobs of their link are confirmed.", group)
			}
		}
		isRestored := func(host string) bool { return f.Enrolled[host].Enrolled.Before(e.restore.At) }
		if returned := slices.DeleteFunc(members(waiting), isRestored); len(returned) > 0 {
			return fmt.Sprintf("These hosts of the group %s have yet to converge: %s.", group, model.HostList(returned))
		}
	}
	return ""
}
