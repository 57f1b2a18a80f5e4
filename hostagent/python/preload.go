package python

import (
	_ "embed"
	"os"
	"strings"
	"sync"
	"time"

	"volant/hostagent/hostenv"
)

//go:embed preload.py
var preloadSource string

const (
	maxPreloaded  = 6   // servers of single modules, for each general server
	maxCandidates = 512 // modules whose runs are counted
	// clockTick is how far the times of files may lag behind the clock.
	clockTick = 10 * time.Millisecond
)

// preloads are the servers of single modules. A general server forks one for a module that
// runs repeatedly and has imports of its own; see preload.py.
type preloads struct {
	mu      sync.Mutex // guards what follows, and the candidates
	modules map[preloadKey]*candidate
	closed  bool
}

// preloadKey is what the first statements of a module may depend on, besides files.
type preloadKey struct{ path, environ, hostname string }

// candidate is a module that may get a server.
type candidate struct {
	imports int     // Python modules that a run imports
	skip    int     // runs until the next attempt
	backoff int     // grows with each attempt, so that failing ones cost little
	server  *server // nil: none
	ready   bool
}

func preloadKeyOf(r *Request) preloadKey {
	name, _ := os.Hostname()
	return preloadKey{r.ExtraDir + "/" + r.File, strings.Join(r.Environ, "\x00"), name}
}

// find returns the module's own server, or nil if it has none that is up to date.
func (p *preloads) find(k preloadKey) *server {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.modules[k]
	if c == nil || !c.ready {
		return nil
	}
	if _, _, gone := c.server.busy(); gone || !c.server.current() {
		c.drop()
		return nil
	}
	c.backoff = max(0, c.backoff-1)
	return c.server
}

func (c *candidate) drop() {
	if c.server != nil {
		c.server.retire()
	}
	c.server, c.ready = nil, false
}

// consider counts a run in the general server, and starts a server for the module when it is
// due. Nothing waits for that.
func (p *preloads) consider(general *server, k preloadKey, r *Request, imports int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.modules[k]
	if p.closed || imports == 0 || c == nil && len(p.modules) >= maxCandidates {
		return
	}
	if c == nil {
		c = &candidate{imports: imports, skip: 1}
		p.modules[k] = c
	}
	if c.skip--; c.skip >= 0 || c.server != nil || !p.makeRoom(imports) {
		return
	}
	c.backoff = 4*c.backoff + 4
	c.skip = c.backoff
	begin := time.Now().Add(-clockTick)
	s, err := general.fork(r)
	if err != nil {
		return
	}
	c.server = s
	go func() { // ends when the server is ready, has ended or is retired
		e, ok := <-s.ready
		ok = ok && s.watch(e.Read, begin)
		p.mu.Lock()
		defer p.mu.Unlock()
		if c.server != s {
			return
		}
		c.ready = ok
		if !ok {
			c.drop()
		}
	}()
}

// makeRoom reports whether there may be another server. At the limit it retires the one that
// saves the fewest imports, if the new one saves more.
func (p *preloads) makeRoom(imports int) bool {
	var least *candidate
	n := 0
	for _, c := range p.modules {
		if c.server == nil {
			continue
		}
		if _, _, gone := c.server.busy(); gone {
			c.drop()
			continue
		}
		n++
		if least == nil || c.imports < least.imports {
			least = c
		}
	}
	if n >= maxPreloaded && least.imports < imports {
		least.drop()
		n--
	}
	return n < maxPreloaded
}

// close retires all servers.
func (p *preloads) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for _, c := range p.modules {
		c.drop()
	}
}

// fork asks a general server for a server of the request's module.
func (s *server) fork(r *Request) (*server, error) {
	forked, theirs, err := newServer()
	if err != nil {
		return nil, err
	}
	defer theirs.Close() //nolint:errcheck // the server has its own copy
	req := newSpawnRequest(r)
	req.Preload = preloadSource
	if err := s.send(req, theirs); err != nil {
		_ = forked.control.Close()
		return nil, err
	}
	go forked.read() // ends when the process ends or the server is retired
	return forked, nil
}

// watch begins to watch the files that a server read, each with whether it existed. It
// reports whether they are still as they were at begin.
func (s *server) watch(read map[string]bool, begin time.Time) bool {
	if len(read) == 0 {
		return true
	}
	paths := make([]string, 0, len(read))
	for path := range read {
		paths = append(paths, path)
	}
	s.files = hostenv.NewFiles(paths...)
	s.made = s.files.Stamp()
	for path, existed := range read {
		if _, err := os.Stat(path); existed != (err == nil) {
			return false
		}
	}
	return !s.files.ChangedSince(begin)
}
