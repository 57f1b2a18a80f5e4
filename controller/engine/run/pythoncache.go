package run

import (
	"sync"

	"volant/controller/project/lang/vars"
	"volant/controller/project/plugins"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// pythonCache keeps facts with a cache plugin in Python. After its first fault nothing is kept, so
// that not every host waits for an unavailable server.
type pythonCache struct {
	p    *Project
	name string

	mu     sync.Mutex // guards what follows
	failed bool
}

var _ vars.Cache = (*pythonCache)(nil)

// use calls the plugin, and warns once if it fails.
func (c *pythonCache) use(do func(f *plugins.Facts) error) {
	c.mu.Lock()
	failed := c.failed
	c.mu.Unlock()
	if failed {
		return
	}
	err := error(&usererr.Error{Msg: "it requires ansible-core, which was not found"})
	if c.p.plugins != nil {
		err = do(c.p.plugins.Facts(c.name))
	}
	if err == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.failed {
		c.failed = true
		c.p.tell().Warning(&usererr.Error{Msg: "The cache plugin " + value.Repr(c.name) + " failed, so facts are not cached.", Cause: err})
	}
}

// Get implements vars.Cache.
func (c *pythonCache) Get(host string) (facts *value.Dict) {
	c.use(func(f *plugins.Facts) (err error) {
		facts, err = f.Get(host)
		return err
	})
	return facts
}

// Set implements vars.Cache.
func (c *pythonCache) Set(host string, facts *value.Dict) {
	c.use(func(f *plugins.Facts) error { return f.Set(host, facts) })
}

// Delete implements vars.Cache.
func (c *pythonCache) Delete(host string) {
	c.use(func(f *plugins.Facts) error { return f.Delete(host) })
}
