// Package undo saves the state that sub-tasks replace, and restores it. Each user has a Store, a private
// directory with one encrypted log for each run and host. A Recorder appends to the log before and after the
// changes of a sub-task, and Serve reads it. docs/develop/stored-formats.md describes the files.
package undo

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"sync"
	"time"

	"volant/hostagent/baseline"
	"volant/hostagent/baseline/sites"
	"volant/hostagent/undo/observe"
	"volant/hostagent/undo/space"
)

// Limits of a scope that has none.
const (
	defaultMaxAge   = 14 * 24 * time.Hour
	defaultMaxBytes = 256 << 20
)

// maxOpenLogs bounds the logs that stay open between sub-tasks.
const maxOpenLogs = 64

// Store is the undo store of this process's user. Several processes may use it at once.
type Store struct {
	path     string
	uid      int
	login    string // see SetLogin
	observer *observe.Observer
	space    space.Watcher
	settle   time.Duration  // see baseline.Settle
	searched map[string]int // see searchedDirs
	required pendingRequirements

	findSites func(services []string) []sites.Site

	mu       sync.Mutex // guards what follows, and runLog.users and runLog.session
	logs     map[string]*runLog
	lastTime int64
	expiry   *time.Timer
	expiryAt time.Time
	closed   bool
}

// Open returns the store in dir, which is created at the first change and verified at each use.
// Until Close, it removes runs as they expire.
// Changes in the other directories, which are the agent's own, are not observed. The first is observe.Options.Private.
func Open(dir string, own ...string) *Store {
	s := &Store{path: dir, uid: os.Geteuid(), settle: baseline.Settle, searched: searchedDirs, logs: map[string]*runLog{}}
	s.findSites = sites.Find
	s.required.runs = map[string]*requirements{}
	opt := observe.Options{Exclude: append([]string{dir}, own...)}
	if len(own) > 0 {
		opt.Private = own[0]
	}
	s.observer = observe.New(opt)
	s.expireIn(time.Minute)
	return s
}

// SetLogin names the UID of the agent that a worker saves data for, before the store's first use.
// See agenthome.LoginSuffix.
func (s *Store) SetLogin(uid string) { s.login = uid }

// logName is the file name of a run's log. Neither argument need be safe in a path.
func logName(run, host string) string {
	sum := sha256.Sum256([]byte(run + "\x00" + host))
	return hex.EncodeToString(sum[:16])
}

// acquire returns the log of a run, which stays open until session is released. The caller calls done.
func (s *Store) acquire(session, run, host string) *runLog {
	name := logName(run, host)
	s.mu.Lock()
	l := s.logs[name]
	if l == nil {
		l = &runLog{store: s, name: name}
		s.logs[name] = l
	}
	l.users++
	l.session = session
	crowded := len(s.logs) > maxOpenLogs
	s.mu.Unlock()
	if crowded {
		s.closeIdle(func(*runLog) bool { return true })
	}
	return l
}

func (s *Store) done(l *runLog) {
	s.mu.Lock()
	l.users--
	closed := s.closed
	s.mu.Unlock()
	if closed {
		s.closeIdle(func(*runLog) bool { return true })
	}
}

// now returns the time of a sub-task's first change. No two are equal.
func (s *Store) now() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastTime = max(time.Now().UnixNano(), s.lastTime+1)
	return s.lastTime
}

// Release syncs and closes the logs of a session, and forgets their keys. s may be nil.
func (s *Store) Release(session string) {
	if s != nil {
		s.storeRequirements(session)
		s.closeIdle(func(l *runLog) bool { return l.session == session })
	}
}

func (s *Store) closeIdle(match func(*runLog) bool) {
	var idle []*runLog
	s.mu.Lock()
	for name, l := range s.logs {
		if l.users == 0 && match(l) {
			idle = append(idle, l)
			delete(s.logs, name)
		}
	}
	s.mu.Unlock()
	for _, l := range idle {
		l.close()
	}
}

// Close releases all sessions. s may be nil.
func (s *Store) Close() {
	if s == nil {
		return
	}
	s.mu.Lock()
	s.closed = true
	if s.expiry != nil {
		s.expiry.Stop()
	}
	s.mu.Unlock()
	s.closeIdle(func(*runLog) bool { return true })
	s.storeRequirements("")
	s.observer.Close()
}
