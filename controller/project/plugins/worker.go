package plugins

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// ansible-core forks a worker for each task on each host, so that what a filter, test, lookup or
// action changes in its process lasts until that task ends. Here a session stands for that worker. Its
// calls go to a fork of a helper. The fork serves another session only if it has verified that its
// state is unchanged since the fork (state.py).

const (
	// maxWorkers bounds the forks that exist at a time, maxIdle those that no task uses.
	maxWorkers, maxIdle = 256, 64
	// workerWait is how long a call waits for a worker before another is forked.
	workerWait = 5 * time.Millisecond
	// maxMisses is how many workers in a row a plugin may use up before its calls are no longer watched.
	maxMisses = 4
	// maxWatchedCalls is how many calls of a task are watched. After that, a fork costs less.
	maxWatchedCalls = 32
)

// workers are the forks of a Helper.
type workers struct {
	slots   chan struct{} // holds one for each
	idle    chan *process
	forking chan struct{} // holds one while a helper forks

	mu     sync.Mutex // guards what follows
	misses map[string]int
	warm   []any // what workers had to load, and helpers load before they fork
	warmed map[string]bool
}

func newWorkers() *workers {
	return &workers{
		slots: make(chan struct{}, maxWorkers), idle: make(chan *process, maxIdle), forking: make(chan struct{}, 1),
		misses: map[string]int{}, warmed: map[string]bool{},
	}
}

// session is the Python state of one task on one host.
type session struct {
	h        *Helper
	executor atomic.Pointer[process] // holds the task's connection to a host without an agent

	mu      sync.Mutex // held while the worker runs, but not while the controller answers a question
	p       *process   // the worker, while a call runs or it has state of this task
	depth   int        // calls in progress: a variable that a plugin reads may need another plugin
	state   string     // of p: "clean", "changed" (it can be reset) or "unknown"
	ended   bool
	tainted bool  // the worker was given text of a managed host
	refs    []ref // values that the worker may ask for
	calls   int   // so far
	large   int   // calls with kept values
}

type sessionKey struct{}

// Task begins a task on a host. Plugins that are called with the returned context share their
// state until end is called. With any other context, each call has a state of its own.
func (h *Helper) Task(ctx context.Context) (task context.Context, end func()) {
	s := &session{h: h}
	return context.WithValue(ctx, sessionKey{}, s), func() { s.end(ctx) }
}

// session returns the session of a call. The caller calls done.
func (h *Helper) session(ctx context.Context) (s *session, done func()) {
	if s, ok := ctx.Value(sessionKey{}).(*session); ok && s.h == h {
		s.mu.Lock()
		defer s.mu.Unlock()
		if !s.ended {
			s.depth++
			return s, s.leave
		}
	}
	own := &session{h: h, depth: 1}
	return own, func() {
		own.leave()
		own.end(ctx)
	}
}

// leave ends a call. A worker that keeps nothing of the session is free for others. A loop with
// large values stays with its worker, or every worker would be sent those of every host.
func (s *session) leave() {
	s.mu.Lock()
	s.depth--
	if s.depth == 0 && (s.p == nil || s.state == "clean") {
		s.refs, s.tainted = nil, false
		if s.p != nil && s.large < 2 {
			s.h.park(s.p)
			s.p = nil
		}
	}
	s.mu.Unlock()
}

func (s *session) end(ctx context.Context) {
	s.h.release(ctx, s.executor.Swap(nil))
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.p
	s.ended, s.p, s.refs = true, nil, nil
	if p == nil {
		return
	}
	defer stopwatch.Begin(ctx, stopwatch.PythonStart, "workers").End()
	if s.state == "changed" {
		if ok, _ := p.call(ctx, op("reset"), nil); ok == true {
			s.state = "clean"
		}
	}
	if s.state == "clean" && s.depth == 0 {
		s.h.park(p)
	} else {
		s.h.retire(p)
	}
}

// call runs a frame in the session's worker. plugin names the plugin if its calls may be watched.
func (s *session) call(ctx context.Context, plugin string, frame *value.Dict, on serve) (any, error) {
	if c := s.h.callbacksFor(ctx, frame); c != nil {
		return c.callInFork(ctx, frame, on)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.h.workers
	s.calls++
	if frame.Has(keptKey) {
		s.large++
	}
	if s.p == nil {
		p, err := s.h.worker(ctx, plugin == "")
		if err != nil {
			return nil, err
		}
		s.p, s.state = p, "clean"
	}
	if plugin == "" {
		s.state = "unknown" // so that the calls nested in this one are not watched in vain
	}
	w.mu.Lock()
	watch := !s.h.opt.NoFastPaths && s.state != "unknown" && s.calls <= maxWatchedCalls && w.misses[plugin] < maxMisses
	w.mu.Unlock()
	frame.Set("watch", watch)
	p := s.p
	v, err := p.call(ctx, frame, func(asked *value.Dict) *value.Dict {
		if on == nil {
			return nil
		}
		s.mu.Unlock()
		defer s.mu.Lock()
		return on(asked)
	})
	if s.p != p { // it ended in a nested call
		return v, err
	}
	if errors.As(err, new(*errDied)) || ctx.Err() != nil {
		s.h.retire(p)
		s.p = nil
		return nil, err
	}
	if last := p.last; last != nil {
		s.state, _ = last.Str("state")
		w.learn(plugin, watch, s.state == "unknown", last)
	}
	return v, err
}

// learn records the state in which a call left its worker.
func (w *workers) learn(plugin string, watched, usedUp bool, last *value.Dict) {
	w.mu.Lock()
	defer w.mu.Unlock()
	loaded, _ := last.Lookup("loaded").(*value.List)
	fresh := w.addWarm(texts(loaded)...)
	switch {
	case !watched:
	case fresh || !usedUp:
		delete(w.misses, plugin)
	case loaded == nil || last.Bool("late"):
		w.misses[plugin]++
	}
}

// addWarm has helpers load names before they fork, and reports whether any is new. The caller holds mu.
func (w *workers) addWarm(names ...string) (fresh bool) {
	for _, name := range names {
		if !w.warmed[name] {
			w.warmed[name], w.warm, fresh = true, append(w.warm, name), true
		}
	}
	return fresh
}

// worker returns a worker that no task uses. A call that will use it up gets a new one if possible,
// because an idle one has already recorded what its plugins can reach.
func (h *Helper) worker(ctx context.Context, usesUp bool) (*process, error) {
	defer stopwatch.Begin(ctx, stopwatch.PythonStart, "workers").End()
	w := h.workers
	for {
		var p *process
		var turn chan struct{}
		var wait <-chan time.Time
		idle := w.idle
		if usesUp && len(w.slots) < maxIdle {
			idle = nil
		}
		if len(w.slots) == 0 || idle == nil {
			turn = w.forking
		} else {
			wait = time.After(workerWait)
		}
		for p == nil {
			select {
			case p = <-idle:
			case <-ctx.Done():
				return nil, ctx.Err()
			case <-wait:
				turn = w.forking
			case turn <- struct{}{}:
				return h.forkInTurn(ctx, idle)
			}
		}
		h.mu.Lock()
		current := p.dirs == len(h.dirs)
		h.mu.Unlock()
		if current {
			return p, nil
		}
		h.retire(p)
	}
}

// forkInTurn forks a worker, and then lets the next caller do so. idle is nil unless an idle worker will do.
func (h *Helper) forkInTurn(ctx context.Context, idle chan *process) (p *process, err error) {
	w := h.workers
	defer func() { <-w.forking }()
	if len(w.slots) == maxWorkers {
		idle = w.idle
	}
	select {
	case w.slots <- struct{}{}:
	case p := <-idle: // the limit is reached, or one came free meanwhile
		h.mu.Lock()
		current := p.dirs == len(h.dirs)
		h.mu.Unlock()
		if current {
			return p, nil
		}
		p.end() // the new one takes its slot
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if err = h.preloaded(ctx); err == nil {
		err = h.use(ctx, func(parent *process) error {
			w.mu.Lock()
			warm := slices.Clone(w.warm[parent.warmed:])
			w.mu.Unlock()
			if h.opt.NoFastPaths {
				warm = nil
			}
			parent.warmed += len(warm)
			p, err = parent.fork(ctx, warm, h.repeatedValues())
			return err
		})
	}
	if err != nil {
		<-w.slots
	}
	return p, err
}

// fork has a helper load warm, decode kept, and fork.
func (p *process) fork(ctx context.Context, warm []any, kept []*keptValue) (*process, error) {
	ours, theirs, err := socketPair()
	if err != nil {
		return nil, err
	}
	err = syscall.Sendmsg(int(p.control.Fd()), []byte{0}, syscall.UnixRights(int(theirs.Fd())), nil, 0)
	_ = theirs.Close()
	if err != nil {
		_ = ours.Close()
		return nil, p.died(err)
	}
	p.mu.Lock()
	frame := value.DictOf("op", "fork", "warm", value.ListOf(warm...), "reap", value.ListOf(p.killed...), keptKey, kept)
	p.killed = nil
	p.mu.Unlock()
	v, err := p.call(ctx, frame, nil)
	pid, _ := v.(int64)
	if err == nil && pid <= 1 {
		err = &errDied{"the Python plugin helper sent an invalid process ID"}
	}
	var child *os.Process
	if err == nil {
		child, err = os.FindProcess(int(pid))
	}
	if err != nil {
		_ = ours.Close()
		return nil, fmt.Errorf("forking a worker for Python plugins: %w", err)
	}
	return &process{
		parent: p, os: child, to: ours, raw: ours, from: bufio.NewReaderSize(ours, 16<<10), errs: p.errs, dirs: p.dirs, limit: p.limit, vault: p.vault,
		masker: p.masker, secretsSent: p.secretsSent, aboutRun: p.aboutRun, kept: keptList{list: p.kept.values()},
	}, nil
}

// socketPair returns connected sockets. A read of ours ends when it is closed.
func socketPair() (ours, theirs *os.File, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("creating a socket for Python plugins: %w", err)
	}
	syscall.CloseOnExec(fds[0])
	syscall.CloseOnExec(fds[1])
	_ = syscall.SetNonblock(fds[0], true) // it works when blocking, too
	return os.NewFile(uintptr(fds[0]), "plugins"), os.NewFile(uintptr(fds[1]), "plugins"), nil
}

// park keeps a clean worker for the next call.
func (h *Helper) park(p *process) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.closed {
		select {
		case h.workers.idle <- p:
			return
		default:
		}
	}
	h.retire(p)
}

// retire ends a worker.
func (h *Helper) retire(p *process) {
	p.end()
	<-h.workers.slots
}
