package auth

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

const (
	// freshFor is how long a session or token is cached. Changes by this server apply at once; the limit is for
	// changes from the command line. With PostgreSQL, each request looks it up.
	freshFor   = 5 * time.Second
	maxCached  = 10_000 // including the unsaved sessions
	maxUnsaved = 1000   // sessions that are not stored yet
	// usedEvery is how often the last use of a session or token is stored.
	usedEvery = 10 * time.Minute
)

// login is a session or a token, with the user that it belongs to.
type login struct {
	model.Credential
	session string // its digest, "" for a token

	read    time.Time // when it was read from the database
	written time.Time // the last use that is stored
	unsaved bool      // it is not stored yet
}

// cache holds the recently used logins, by digest.
type cache struct {
	later *queue

	mu      sync.Mutex
	logins  *simplelru.LRU[string, *login] // those that can be read again
	unsaved *simplelru.LRU[string, *login] // sessions that are not stored yet; other logins never evict them
	changes int                            // counts calls of forget
}

func (c *cache) init(later *queue) {
	c.later = later
	c.logins, _ = simplelru.NewLRU(maxCached-maxUnsaved, c.note)     // the size is positive
	c.unsaved, _ = simplelru.NewLRU[string, *login](maxUnsaved, nil) // the size is positive
}

// find returns a login, or nil. The caller holds mu.
func (c *cache) find(digest string) *login {
	if l, ok := c.logins.Get(digest); ok {
		return l
	}
	l, _ := c.unsaved.Get(digest)
	return l
}

// get returns a login and whether it is still fresh. The caller passes change to put.
func (c *cache) get(digest string) (l *login, fresh bool, change int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if had := c.find(digest); had != nil {
		copied := *had
		l, fresh = &copied, had.unsaved || time.Since(had.read) < freshFor
	}
	return l, fresh, c.changes
}

// put caches a login from the database, unless something has changed since get.
func (c *cache) put(digest string, l *login, change int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.changes != change {
		return
	}
	if old := c.find(digest); old != nil && old.Used.After(l.Used) {
		l.Used, l.Address = old.Used, old.Address
	}
	copied := *l
	c.unsaved.Remove(digest)
	c.logins.Add(digest, &copied)
}

// begin adds a session that the database does not have yet.
func (c *cache) begin(digest string, l *login) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l.unsaved = true
	c.unsaved.Add(digest, l)
}

func (c *cache) isUnsaved(digest string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.unsaved.Contains(digest)
}

// saved notes that the database has a session.
func (c *cache) saved(digest string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l, ok := c.unsaved.Peek(digest); ok {
		l.unsaved = false
		c.unsaved.Remove(digest)
		c.logins.Add(digest, l)
	}
}

// touch records that a login was used.
func (c *cache) touch(digest, address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l := c.find(digest); l != nil {
		l.Used, l.Address = time.Now(), address
	}
}

// used stores the uses of logins that the database does not have yet.
func (c *cache) used() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, digest := range c.logins.Keys() {
		l, _ := c.logins.Peek(digest)
		c.note(digest, l)
	}
}

func (c *cache) note(digest string, l *login) {
	if l.Used.Sub(l.written) < usedEvery {
		return
	}
	l.written = l.Used
	touch, used, address := (*store.Tx).TouchSession, l.Used, l.Address
	if l.User.Token != "" {
		touch = (*store.Tx).TouchToken
	}
	c.later.add(write{do: func(ctx context.Context, tx *store.Tx) error { return touch(tx, ctx, digest, used, address) }})
}

// forget marks all logins as stale, and drops the revoked ones, which may exist only in the cache.
func (c *cache) forget(gone func(digest string, l *login) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changes++
	c.logins.Purge()
	for _, digest := range c.unsaved.Keys() {
		if l, _ := c.unsaved.Peek(digest); gone(digest, l) {
			c.unsaved.Remove(digest)
		}
	}
}
