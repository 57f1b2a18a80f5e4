package auth

import (
	"context"
	"sync"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

const (
	// freshFor is how long a session or token is cached. Changes by this server apply at once; the limit is for
	// changes from the command line. With PostgreSQL, each request looks it up.
	freshFor   = 5 * time.Second
	maxCached  = 10_000
	maxUnsaved = 1000 // sessions that are not stored yet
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
	logins  map[string]*login
	changes int // counts calls of forget
}

// get returns a login and whether it is still fresh. The caller passes change to put.
func (c *cache) get(digest string) (l *login, fresh bool, change int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if had := c.logins[digest]; had != nil {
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
	if c.logins == nil {
		c.logins = map[string]*login{}
	}
	if old := c.logins[digest]; old != nil && old.Used.After(l.Used) {
		l.Used, l.Address = old.Used, old.Address
	}
	c.room()
	copied := *l
	c.logins[digest] = &copied
}

// room makes room for one more entry. Any entry may be evicted, since it can be read again.
func (c *cache) room() {
	if len(c.logins) < maxUnsaved {
		return
	}
	unsaved := 0
	for _, l := range c.logins {
		if l.unsaved {
			unsaved++
		}
	}
	for digest, l := range c.logins {
		if len(c.logins) < maxCached && unsaved < maxUnsaved {
			return
		}
		if l.unsaved && unsaved < maxUnsaved {
			continue
		}
		if l.unsaved {
			unsaved--
		}
		c.drop(digest, l)
	}
}

func (c *cache) drop(digest string, l *login) {
	c.note(digest, l)
	delete(c.logins, digest)
}

// begin adds a session that the database does not have yet.
func (c *cache) begin(digest string, l *login) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.logins == nil {
		c.logins = map[string]*login{}
	}
	c.room()
	l.unsaved = true
	c.logins[digest] = l
}

func (c *cache) isUnsaved(digest string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.logins[digest]
	return l != nil && l.unsaved
}

// saved notes that the database has a session.
func (c *cache) saved(digest string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l := c.logins[digest]; l != nil {
		l.unsaved = false
	}
}

// touch records that a login was used.
func (c *cache) touch(digest, address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l := c.logins[digest]; l != nil {
		l.Used, l.Address = time.Now(), address
	}
}

// used stores the uses of logins that the database does not have yet.
func (c *cache) used() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for digest, l := range c.logins {
		c.note(digest, l)
	}
}

func (c *cache) note(digest string, l *login) {
	if l.unsaved || l.Used.Sub(l.written) < usedEvery {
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
	for digest, l := range c.logins {
		if !l.unsaved || gone(digest, l) {
			c.drop(digest, l)
		}
	}
}
