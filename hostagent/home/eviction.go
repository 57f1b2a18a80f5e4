package home

import (
	"slices"
	"time"
)

// The list of controllers is in the order of their first logins. Each CI job with a new state
// directory adds a key that is never used again, and such keys must not displace the others.
const (
	// maxControllers bounds the list.
	maxControllers = 256
	// recentControllers is how many of the newest keys stay, because their runs may be in progress.
	recentControllers = 64
	// lastingAfter is longer than most CI jobs, which may run several playbooks with one key.
	lastingAfter = time.Hour
)

func (c *Controller) firstLogin() time.Time {
	if c.Added.IsZero() {
		return c.Renewed
	}
	return c.Added
}

// stays reports whether c is exempt from eviction. A local controller could not log in again.
func (c *Controller) stays() bool { return c.Lasting || c.Local }

func withoutExpired(list []Controller, now time.Time) []Controller {
	return slices.DeleteFunc(list, func(c Controller) bool { return !now.Before(c.Expires) })
}

// makeRoom removes the expired keys and, if the list is still full, evicts one that is not
// lasting. It takes the newest after the recent ones, so that a key that is used once a week
// survives until its second use.
func makeRoom(list []Controller, now time.Time) []Controller {
	list = withoutExpired(list, now)
	if len(list) < maxControllers {
		return list
	}

	var candidates []int
	for i := range list {
		if !list[i].stays() {
			candidates = append(candidates, i)
		}
	}
	if len(candidates) == 0 {
		return list
	}
	evicted := candidates[max(0, len(candidates)-recentControllers)]
	return slices.Delete(list, evicted, evicted+1)
}

// hasRoomToLast reports whether one more lasting key leaves room for the recent ones.
func hasRoomToLast(list []Controller) bool {
	staying := 0
	for i := range list {
		if list[i].stays() {
			staying++
		}
	}
	return staying < maxControllers-recentControllers
}

// noteUse records that c, an entry of g.list, has become lasting. That writes the list once in
// the life of a key. The caller holds mu.
func (g *Gate) noteUse(c *Controller, now time.Time) {
	if c.stays() || now.Sub(c.firstLogin()) < lastingAfter || !hasRoomToLast(g.list) {
		return
	}

	c.Lasting = true // also if the disk is full, or every sub-task would try again
	err := g.home.changeControllers(func(list []Controller) []Controller {
		if i := indexOfKey(list, c.Key); i >= 0 {
			list[i].Lasting = true
		}
		return list
	})
	if err != nil && g.log != nil {
		g.log.Warn("Cannot record the use of a key", "controller", c.Name, "err", err)
	}
}
