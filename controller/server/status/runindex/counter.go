package runindex

import "sync"

// Counter counts changes, and lets others wait for the next one. The zero value is ready.
type Counter struct {
	mu   sync.Mutex
	n    uint64
	next chan struct{}
	// publish, where set, tells other servers of a change.
	publish func()
}

// Add counts a change.
func (c *Counter) Add() {
	c.count()
	if c.publish != nil {
		c.publish()
	}
}

func (c *Counter) count() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.n++
	if c.next != nil {
		close(c.next)
		c.next = nil
	}
}

// Value is the number of changes; next is closed when there is another one.
func (c *Counter) Value() (n uint64, next <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == nil {
		c.next = make(chan struct{})
	}
	return c.n, c.next
}
