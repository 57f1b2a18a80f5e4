package runindex

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"volant/controller/server/model"
	"volant/controller/server/storage/memo"
)

// fleetCache has the last results, since many users have the page open.
type fleetCache struct {
	mu          sync.Mutex
	version     uint64
	made, until time.Time
	reminder    time.Time // the last until for which a change was scheduled; see cachedFleet
	byGroup     *simplelru.LRU[fleetKey, *Fleet]

	// History.Changes also counts what does not affect a fleet, such as a queued request. So these
	// outlast byGroup, until the tables that they were read from change.
	loaded *simplelru.LRU[fleetKey, *memo.Value[*Fleet]]

	// These are brought up to date, and not read anew.
	rows      *simplelru.LRU[string, *hostRows] // by permissions
	revisions sync.Map                          // of *shownRevisions, by PROJECT/JOB

	slow slowFleets
}

type fleetKey struct{ permissions, group string }

const (
	// staleFactor times the time it took to compute is how long a result is used although the
	// index has changed. Thus a large fleet takes about a tenth of a CPU.
	staleFactor = 10
	// maxStale bounds that time, since a stalled disk or machine also makes a computation slow.
	maxStale = 5 * time.Second
	// minStaleHosts is the size below which a fleet is never stale. On a busy machine, a script
	// that asks for the findings of its check would otherwise sometimes get none.
	minStaleHosts = 1000
	// sharedFleetAge bounds the age of a result when another server's notification is lost.
	sharedFleetAge  = 30 * time.Second
	maxCachedGroups = 1000
	// maxViewers bounds the copies of all hosts. Users with the same rights share one.
	maxViewers = 16
)

// ExpireFleet makes the next results reflect every change of the index so far. Otherwise they may
// lag by seconds, which is not acceptable for deciding what a run applies.
func (h *History) ExpireFleet() {
	h.fleet.mu.Lock()
	defer h.fleet.mu.Unlock()
	if v, _ := h.Changes.Value(); v != h.fleet.version {
		h.fleet.byGroup = nil
	}
}

// cachedFleet is Fleet without marks.
func (h *History) cachedFleet(ctx context.Context, group string) (*Fleet, error) {
	c := &h.fleet
	c.mu.Lock()
	defer c.mu.Unlock()
	started := time.Now()
	expired := h.archive != nil && started.Sub(c.made) > sharedFleetAge
	v, _ := h.Changes.Value()
	isStale := v != c.version
	if c.byGroup == nil || expired || (isStale && started.After(c.until)) {
		c.version, c.made = v, started
		c.byGroup, _ = simplelru.NewLRU[fleetKey, *Fleet](maxCachedGroups, nil) // the size is positive
	} else if isStale && !c.reminder.Equal(c.until) {
		// A page that refreshes now gets the stale result, and would keep it until the next change.
		c.reminder = c.until
		time.AfterFunc(time.Until(c.until), h.Changes.count)
	}
	key := fleetKey{model.PermissionsFrom(ctx).Key(), group}
	if f, ok := c.byGroup.Get(key); ok {
		return f, nil
	}
	f, err := h.currentFleet(ctx, key)
	if err != nil {
		return nil, err
	}
	c.byGroup.Add(key, f)
	if len(f.hosts) >= minStaleHosts {
		c.until = time.Now().Add(staleFor(time.Since(started)))
	}
	return f, nil
}

// currentFleet returns a fleet that reflects every change so far. The caller holds h.fleet.mu.
func (h *History) currentFleet(ctx context.Context, key fleetKey) (*Fleet, error) {
	c := &h.fleet
	if c.loaded == nil {
		c.loaded, _ = simplelru.NewLRU[fleetKey, *memo.Value[*Fleet]](maxCachedGroups, nil) // the size is positive
		c.rows, _ = simplelru.NewLRU[string, *hostRows](maxViewers, nil)                    // the size is positive
	}
	value, known := c.loaded.Get(key)
	if !known {
		value = &memo.Value[*Fleet]{}
	}
	started := time.Now()
	loaded, err := value.Get(ctx, h.memoSource(), func(ctx context.Context) (*Fleet, error) {
		if known { // the others are likely to be outdated too, so free their memory
			c.loaded.Purge()
		}
		return h.loadFleet(ctx, key)
	})
	if err != nil {
		return nil, err
	}
	c.loaded.Add(key, value)
	if !loaded.Reused && time.Since(started) > slowLoad {
		c.slow.add(key, model.PermissionsFrom(ctx))
	}

	f := *loaded.Value // these parts depend on other tables, or on the time
	f.revisions = &fleetRevisions{}
	f.trends = &trendCache{byPeriod: map[trendKey]*Trend{}}
	if key.group == "" {
		f.Yesterday, err = h.db.HostCountsOn(ctx, time.Now().AddDate(0, 0, -1))
	}
	return &f, err
}

func (h *History) memoSource() memo.Source { return memo.Source{DB: h.db, Now: time.Now} }

// staleFor returns how long a result outlasts changes of the index.
func staleFor(computation time.Duration) time.Duration {
	return min(staleFactor*computation, maxStale)
}
