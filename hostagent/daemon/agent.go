// Package daemon is the agent's server: it accepts controllers and runs their sub-tasks. A session is one run
// of one controller. Its link is the controller's current connection; sub-tasks continue when it breaks. On
// each slot, a stream of the link, the agent pulls one sub-task after another.
package daemon

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"log/slog"
	"os/user"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"volant/hostagent/become"
	"volant/hostagent/dedup"
	"volant/hostagent/home"
	"volant/hostagent/overlap"
	"volant/hostagent/subtask"
	"volant/hostagent/undo/space"
	"volant/hostagent/workers"
	"volant/stage"
	"volant/wire"
)

// freeMemoryAfter is how long an agent without sessions waits until it returns unused
// memory to the system.
const freeMemoryAfter = time.Minute

// maxSessions bounds the sessions an agent serves at once.
const maxSessions = 1024

// Config is what New needs.
type Config struct {
	Runner     subtask.Runner
	Version    string // release of the agent
	Digest     string // see wire.Hello
	Transient  bool   // the agent ends with the run
	CacheDir   string // union files and their layouts, shared by all runs
	StagingDir string // of this process, and what earlier processes left
	JournalDir string // empty: the journal is in memory only, as for connection: local
	UndoDir    string // the undo store; empty for an agent that does not outlive the run
	// SharedDir is where all agents of this user list the tasks of jobs; see package overlap.
	SharedDir string
	Login     func() home.Login
	// Start starts workers as other users; nil: become is not possible.
	Start  become.Starter
	Become become.Config
	Log    *slog.Logger // nil discards
	// Watcher is nil for an agent that does not outlive the run.
	Watcher Watcher
	// HintInterval is the least time between two hints of a set; 0: a second.
	HintInterval time.Duration
}

// Agent serves links: sessions, their sub-tasks and workers.
type Agent struct {
	cfg             Config
	exec            *subtask.Executor
	log             *slog.Logger
	bootID          string
	journalID       string
	user            string
	unknownMessages atomic.Uint64 // messages of unknown kinds
	running         atomic.Int64  // sub-tasks
	busy            busyFile      // locked while sub-tasks run, for other processes to see
	close           func() error  // closeAll, once
	workers         *workers.Pool
	space           space.Watcher
	shell           *home.Shell
	// redial opens a new connection to the agent's server; nil unless the agent serves a home.
	redial func(context.Context) error
	// allow reports an error when a controller may no longer use its link, which was
	// accepted at up. nil: every link may be used.
	allow func(key ed25519.PublicKey, up time.Time) error
	// allowOverSSH is allow for a new link inside an SSH login. It is set whenever allow is.
	allowOverSSH func(key ed25519.PublicKey) error
	// shutOut revokes keys of controllers; nil for an agent without a home.
	shutOut func([]ed25519.PublicKey) error
	fences  fences
	// watchChanges wakes the links of listeners.
	watchChanges broadcast

	mu         sync.Mutex // guards what follows
	sessions   map[sessionKey]*agentSession
	freeMemory *time.Timer              // runs freeMemoryAfter the last session
	lastSweep  time.Time                // when old journals were last removed
	limits     map[*agentSession]uint64 // max_result per session
	closed     bool
}

// New makes an agent. Close it to end its workers and remove its staging area.
func New(cfg Config) (*Agent, error) {
	a := &Agent{cfg: cfg, log: cfg.Log, sessions: map[sessionKey]*agentSession{}, limits: map[*agentSession]uint64{}}
	a.close = sync.OnceValue(a.closeAll)
	if a.log == nil {
		a.log = slog.New(slog.DiscardHandler)
	}
	a.cfg.HintInterval = cmp.Or(cfg.HintInterval, time.Second)
	a.bootID = stage.BootID()
	if u, err := user.Current(); err == nil {
		a.user = u.Username
	}
	// Without a journal on disk, nothing that ran before this process is known. A new id
	// tells the controller so.
	a.journalID = dedup.RandomID()
	if cfg.JournalDir != "" {
		id, err := dedup.ID(cfg.JournalDir)
		if err != nil {
			return nil, err
		}
		a.journalID = id
	}
	if cfg.Login == nil {
		l := home.CurrentLogin()
		cfg.Login = func() home.Login { return l }
	}
	a.shell = home.NewShell(cfg.Login)
	cfg.Login = a.shell.Login
	x, err := subtask.NewExecutor(subtask.Config{Runner: cfg.Runner, CacheDir: cfg.CacheDir, StagingDir: cfg.StagingDir, UndoDir: cfg.UndoDir, Login: cfg.Login, Log: a.log})
	if err != nil {
		return nil, err
	}
	a.exec = x
	a.workers = workers.NewPool(workers.Config{Runner: cfg.Runner, Login: cfg.Login, Start: cfg.Start, Become: cfg.Become, Log: a.log})
	return a, nil
}

// refreshLogin runs the login shell's startup files before a sub-task, if their effect may have changed.
// Become discards most of that effect, so with become a change by an earlier task counts only if it is to one
// of the usual files.
func (a *Agent) refreshLogin(ctx context.Context, session string, task *wire.Task) {
	var changes uint64
	if task.Become == nil {
		changes = a.workers.Changes()
	}
	if err := a.shell.Refresh(ctx, session, changes, task.NoFastPaths); err != nil {
		a.log.Warn("The last known login environment is used", "err", err)
	}
}

// session returns the session of key, with l as its link. It creates the session if needed.
func (a *Agent) session(key sessionKey, w *wire.Welcome, l *link) (*agentSession, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed {
		return nil, errors.New("the agent is stopping")
	}
	if w.Job != nil && !w.Job.Valid() {
		return nil, errors.New("the description of the job is too long")
	}
	s := a.sessions[key]
	if s == nil {
		if len(a.sessions) >= maxSessions {
			return nil, errors.New("too many sessions on this agent")
		}
		var err error
		if s, err = a.newSession(key, w.SessionKey); err != nil {
			return nil, err
		}
		s.exec.LimitFiles(int64(min(w.MaxFile, wire.MaxBlob)))
		s.fence, s.overlap = w.Fence, overlap.New(a.cfg.SharedDir, w.Job)
		s.client = workers.Client{Controller: key.controller, Session: key.String(), Keep: time.Duration(min(w.KeepBecome, wire.MaxKeepBecome)) * time.Second}
		a.sessions[key] = s
	}
	if a.freeMemory != nil {
		a.freeMemory.Stop()
	}
	a.limits[s] = wire.MaxResult
	if w.MaxResult > 0 && w.MaxResult < wire.MaxResult {
		a.limits[s] = w.MaxResult
	}
	return s, s.attach(l)
}

func (a *Agent) maxResult(s *agentSession) uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.limits[s]
}

// end ends a session: after Goodbye, or when it was unused for sessionIdle.
func (a *Agent) end(s *agentSession, goodbye bool) {
	a.mu.Lock()
	if a.sessions[s.key] == s {
		delete(a.sessions, s.key)
	}
	delete(a.limits, s)
	if len(a.sessions) == 0 && a.cfg.JournalDir != "" && !a.closed {
		a.freeMemory = time.AfterFunc(freeMemoryAfter, debug.FreeOSMemory)
	}
	keep := map[string]bool{}
	for k := range a.sessions {
		keep[k.String()+dedup.Suffix] = true
	}
	sweep := a.cfg.JournalDir != "" && time.Since(a.lastSweep) > time.Hour
	if sweep {
		a.lastSweep = time.Now()
	}
	a.mu.Unlock()
	if sweep {
		id, err := dedup.Sweep(a.cfg.JournalDir, keep)
		if err != nil {
			a.log.Warn("Old journals cannot be removed", "err", err)
		}
		if id != "" {
			a.mu.Lock()
			a.journalID = id
			a.mu.Unlock()
		}
	}
	s.close(goodbye)
}

// reset ends the idle workers of a controller and the warm Python servers, whatever run
// they were started for.
func (a *Agent) reset(controller string) {
	a.workers.CloseController(controller)
	if err := a.cfg.Runner.Close(); err != nil {
		a.log.Warn("Cannot stop the preloaded Python servers", "err", err)
	}
}

// currentJournalID identifies the current set of journals. A new id means that records were
// lost.
func (a *Agent) currentJournalID() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.journalID
}

// Running is the number of running sub-tasks.
func (a *Agent) Running() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := 0
	for _, s := range a.sessions {
		s.mu.Lock()
		n += len(s.jobs)
		s.mu.Unlock()
	}
	return n
}

// Close ends every session. Journals with results that were not collected stay. It may be
// called more than once.
func (a *Agent) Close() error { return a.close() }

func (a *Agent) closeAll() error {
	a.mu.Lock()
	a.closed = true
	if a.freeMemory != nil {
		a.freeMemory.Stop()
	}
	all := make([]*agentSession, 0, len(a.sessions))
	for _, s := range a.sessions {
		all = append(all, s)
	}
	a.mu.Unlock()
	for _, s := range all {
		a.end(s, false)
	}
	a.workers.CloseAll()
	return a.exec.Close()
}
