package relay

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/controller/server/storage/store"
)

// groupCache has the groups of enrolled hosts and links.
type groupCache struct {
	mu    sync.Mutex
	at    time.Time
	link  int64           // the newest enrollment link that names was read for
	names map[string]bool // in lowercase; it is replaced, never modified

	version store.EnrolledVersion
	ofHost  map[string][]string // by key
	members map[string]int      // how many hosts each group has
}

// get returns the names of the groups. It reads their changes at most once a second, unless link is
// newer than any so far: the groups of that link would be missing.
func (c *groupCache) get(ctx context.Context, db store.Reader, link int64) (map[string]bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.at) <= time.Second && link <= c.link {
		return c.names, nil
	}

	// The first call reads all hosts. If that outlasts one agent, the next one gets the result.
	ctx = context.WithoutCancel(ctx)
	lists, err := db.EnrollmentGroups(ctx) // first, because a link that is used up has become a host
	if err != nil {
		return nil, err
	}
	changes, err := db.EnrolledChanges(ctx, c.version)
	if err != nil {
		return nil, err
	}
	c.apply(changes)

	c.at, c.link, c.names = time.Now(), max(c.link, link), map[string]bool{}
	for _, group := range slices.Concat(lists...) {
		c.names[strings.ToLower(group)] = true
	}
	for group := range c.members {
		c.names[strings.ToLower(group)] = true
	}
	return c.names, nil
}

func (c *groupCache) apply(changes store.EnrolledChanges) {
	c.version = changes.Version
	if changes.Complete {
		c.ofHost, c.members = map[string][]string{}, map[string]int{}
	}
	for _, h := range slices.Concat(changes.Removed, changes.Hosts) { // removed hosts have no groups
		key := string(h.Agent)
		for _, group := range c.ofHost[key] {
			if c.members[group]--; c.members[group] == 0 {
				delete(c.members, group)
			}
		}
		delete(c.ofHost, key)
		if len(h.Groups) > 0 {
			c.ofHost[key] = h.Groups
		}
		for _, group := range h.Groups {
			c.members[group]++
		}
	}
}
