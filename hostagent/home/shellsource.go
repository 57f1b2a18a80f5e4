package home

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"volant/hostagent/hostenv"
)

// Shell keeps a recorded login up to date with the startup files of the login shell, which
// sshd runs for each task of ansible-core. They are arbitrary code, so unless they are known to
// do nothing, they run again after anything that may have changed their effect.
type Shell struct {
	recorded func() Login

	mu      sync.Mutex // guards what follows
	startup *Startup   // of the login that the rest belongs to
	current Login
	files   *hostenv.Files // the usual startup files
	stamp   uint64
	inert   bool
	session string // for which the files last ran
	changes uint64 // the count of changes then
}

// NewShell returns a Shell on top of the recorded login.
func NewShell(recorded func() Login) *Shell { return &Shell{recorded: recorded} }

// Login returns the login as of the last Refresh.
func (s *Shell) Login() Login {
	l := s.recorded()
	s.mu.Lock()
	defer s.mu.Unlock()
	if l.Startup != nil && l.Startup == s.startup {
		return s.current
	}
	return l
}

// Refresh runs the startup files if one of the usual ones was changed, for another session,
// for a higher count of changes to the host, or if always is set.
func (s *Shell) Refresh(ctx context.Context, session string, changes uint64, always bool) error {
	l := s.recorded()
	if l.Startup == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if l.Startup != s.startup {
		s.startup, s.current, s.stamp = l.Startup, l, 0
		s.files = hostenv.NewFiles(append(shellFiles(l.Home), "/etc/profile.d/")...)
	}
	stamp := s.files.Stamp()
	if !always && stamp == s.stamp && (s.inert || session == s.session && changes <= s.changes) {
		return nil
	}
	var err error
	now := l.Startup.Before
	if s.inert = now.inert(); !s.inert {
		now, err = now.run(ctx)
	}
	if ctx.Err() == nil { // else the next sub-task tries again
		s.stamp, s.session, s.changes = stamp, session, max(changes, s.changes)
	}
	if err == nil {
		s.current = l.withChanges(l.Startup.After, now)
	}
	return err
}

// withChanges applies to l what differs between was and now.
func (l Login) withChanges(was, now shellState) Login {
	l.Environ = slices.DeleteFunc(slices.Clone(l.Environ), func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		old, had := was.Env[name]
		value, has := now.Env[name]
		return had != has || old != value
	})
	for _, name := range slices.Sorted(maps.Keys(now.Env)) {
		if old, had := was.Env[name]; !had || old != now.Env[name] {
			l.Environ = append(l.Environ, name+"="+now.Env[name])
		}
	}
	if now.Umask != was.Umask {
		l.Umask = now.Umask
	}
	if now.Cwd != was.Cwd {
		l.Cwd = now.Cwd
	}
	return l
}
