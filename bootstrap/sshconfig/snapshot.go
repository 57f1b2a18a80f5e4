package sshconfig

import "sync"

// fileSource provides the files for a reading.
type fileSource interface {
	load(path string, s seen) ([]statement, error)
	included(pattern string, s seen) []string
}

// Snapshot answers from files that it reads once, so that further questions cost no system
// call. Its zero value is ready; it is safe for concurrent use.
type Snapshot struct {
	mu    sync.Mutex // guards what follows
	seen  seen
	files map[string]snapshotFile
	globs map[string][]string
}

type snapshotFile struct {
	statements []statement
	err        error
}

// Read is Files.Read for the files as they were when they were first needed.
func (s *Snapshot) Read(q Question) (*Answer, error) { return readFrom(s, q) }

// Current reports whether all files and directories that were read are unchanged.
func (s *Snapshot) Current() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seen.unchanged()
}

// lock locks s and prepares its maps.
func (s *Snapshot) lock() {
	s.mu.Lock()
	if s.seen == nil {
		s.seen, s.files, s.globs = seen{}, map[string]snapshotFile{}, map[string][]string{}
	}
}

func (s *Snapshot) load(path string, _ seen) ([]statement, error) {
	s.lock()
	defer s.mu.Unlock()
	f, ok := s.files[path]
	if !ok {
		f.statements, f.err = new(Files).load(path, s.seen)
		s.files[path] = f
	}
	return f.statements, f.err
}

func (s *Snapshot) included(pattern string, _ seen) []string {
	s.lock()
	defer s.mu.Unlock()
	found, ok := s.globs[pattern]
	if !ok {
		now := seen{}
		found = new(Files).included(pattern, now)
		s.globs[pattern] = found
		for path, id := range now {
			if _, known := s.seen[path]; !known { // an earlier pattern depends on the earlier state
				s.seen[path] = id
			}
		}
	}
	return found
}

// RouteKnown reports whether the files alone decide the route, and whether traffic has to stay on
// it. Otherwise that depends on a command, the network, the name service or the defaults of a
// newer ssh, and only ssh can tell.
func (a *Answer) RouteKnown() bool { return !a.routeGuessed && !canonical(a) && a.unknown == nil }

// Unrouted reports whether nothing in the arguments or the files changes the route of any host.
func (a *Answer) Unrouted() bool {
	return a.RouteKnown() && !a.routeSet && !a.skipped["canonicalizehostname"] && a.Values["canonicalizehostname"] == nil &&
		!anyDecides(a.skipped)
}
