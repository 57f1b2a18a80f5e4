// Package workers runs sub-tasks as another user. A worker is a process of this program that sudo, su or
// another become method started for that user. The agent keeps idle workers in a Pool and passes messages
// between the controller and a worker. A worker is not trusted, because its user has full control of it.
package workers

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"volant/hostagent/become"
	"volant/hostagent/home"
	"volant/hostagent/idle"
	"volant/hostagent/limits"
	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/internal/route"
	"volant/wire"
	"volant/wire/becomecmd"
	"volant/wire/frame"
)

const (
	workerIdle       = 15 * time.Minute // how long a worker lives without work
	workerHello      = 15 * time.Second // from the mark on its output to its first message
	workerEnd        = 25 * time.Second // from Cancel to the worker's Result
	maxWorkers       = 64               // workers of one agent
	maxForked        = 1000             // process groups of one sub-task that are journaled
	maxExitedWorkers = 3                // new workers that turn out to have exited before one sub-task fails
	reportBecomeAt   = 4                // verbosity from which the outcome has the command that started the worker
	stderrInText     = 1000             // bytes of a worker's standard error in an error message
)

// worker is a process of another user. It runs one sub-task at a time.
type worker struct {
	key  workerKey
	proc become.Worker
	r    *frame.Reader
	w    *frame.Writer
	wmu  sync.Mutex // guards w: Cancel is sent by another goroutine
	idle *time.Timer
	// rules identifies the system's settings when the worker started. A worker is replaced when they change,
	// since it has the old groups, umask, limits and environment.
	rules   ruleStamp
	started time.Time
	login   home.Login // from which it was started, without added
	// added is the Task.Login with which the become command is known to create this session.
	added []wire.EnvVar
	// hidden says that neither the agent nor the worker sees all inputs of its session. The
	// digest of a new worker then tells whether that session is still current.
	hidden  bool
	digest  []byte
	checked checkpoint

	undoSessions map[string]bool // see noteUndo; guarded by Pool.mu
}

// idleFor is how long the worker may wait for work from now on.
func (w *worker) idleFor() time.Duration {
	if w.key.keep == 0 {
		return workerIdle
	}
	return w.key.keep - time.Since(w.started)
}

func (w *worker) send(ms ...wire.Message) error {
	w.wmu.Lock()
	defer w.wmu.Unlock()
	return w.w.Send(ms...)
}

// sendRaw is send for a message that is encoded already.
func (w *worker) sendRaw(kind wire.Kind, body []byte) error {
	w.wmu.Lock()
	defer w.wmu.Unlock()
	if err := w.w.PutRaw(kind, body); err != nil {
		return err
	}
	return w.w.Flush()
}

// Config is what NewPool needs.
type Config struct {
	Runner subtask.Runner    // runs modules as the agent's user
	Login  func() home.Login // the login environment of the agent's user
	Start  become.Starter    // nil: becoming another user is not possible
	Become become.Config
	Log    *slog.Logger
}

// Pool keeps the agent's workers.
type Pool struct {
	cfg      Config
	rules    *rules        // what sessions are made from
	salt     string        // of the passwords in keys
	becomeMu sync.Mutex    // guards the record in the home
	changes  atomic.Uint64 // counts sub-tasks that may have changed the host

	expiryChanged chan struct{} // see ExpireUndo
	usage         storeUsage

	mu           sync.Mutex // guards what follows
	warm         map[workerKey][]*worker
	count        int
	undoSessions map[string]bool // those that have not ended
}

// NewPool makes an empty pool. CloseAll ends its workers.
func NewPool(cfg Config) *Pool {
	cfg.Become.Copy = new(string)
	return &Pool{cfg: cfg, salt: rand.Text(), rules: newRules(sessionRules), warm: map[workerKey][]*worker{}, undoSessions: map[string]bool{}, expiryChanged: make(chan struct{}, 1)}
}

// takeIdle returns an idle worker whose known inputs are unchanged, or nil.
func (p *Pool) takeIdle(key workerKey, login home.Login) *worker {
	p.mu.Lock()
	defer p.mu.Unlock()
	for n := len(p.warm[key]); n > 0; n = len(p.warm[key]) {
		w := p.warm[key][n-1]
		p.warm[key] = p.warm[key][:n-1]
		if !w.idle.Stop() {
			continue
		}
		select {
		case <-w.proc.Done(): // it exited while it was idle
		default:
			if w.rules.current() && w.idleFor() > 0 && sameLogin(w.login, login) {
				return w
			}
		}
		p.count--
		go w.proc.Close() //nolint:errcheck // ends with the process, which is bounded
	}
	return nil
}

// reserve counts a worker that is about to start.
func (p *Pool) reserve() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cfg.Start == nil {
		return errors.New("this agent cannot become another user")
	}
	if p.count >= maxWorkers && !p.evict() {
		return fmt.Errorf("more than %d workers at once", maxWorkers)
	}
	p.count++
	return nil
}

// evict ends an idle worker to make room. It reports whether there was one. mu is held.
func (p *Pool) evict() bool {
	for key, list := range p.warm {
		if len(list) > 0 && list[0].idle.Stop() {
			go list[0].proc.Close() //nolint:errcheck // ends with the process, which is bounded
			p.warm[key] = list[1:]
			if len(list) == 1 {
				delete(p.warm, key)
			}
			p.count--
			return true
		}
	}
	return false
}

func (p *Pool) start(ctx context.Context, key workerKey, b *wire.Become, login home.Login, made ruleStamp) (w *worker, err error) {
	if err := p.reserve(); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			p.mu.Lock()
			p.count--
			p.mu.Unlock()
		}
	}()
	cfg := p.cfg.Become
	cfg.Log = p.cfg.Log
	if cfg.Args == nil {
		cfg.Args = []string{"worker"}
	}
	cfg.Args = append(slices.Clone(cfg.Args), idle.WorkerFlag)
	cfg.Args = append(cfg.Args, home.Home(cfg.Dir).WorkerArgs()...)
	cfg.Args = append(cfg.Args, limits.Args()...)
	if cfg.Env == nil {
		cfg.Env = login.Environ
	}
	if cfg.Cwd == "" {
		cfg.Cwd = login.Cwd
	}
	if login.Umask >= 0 {
		cfg.Umask = &login.Umask
	}
	proc, err := p.cfg.Start(ctx, cfg, becomecmd.ParamsOf(b))
	if err != nil {
		return nil, err
	}
	p.recordBecome(b)
	if made.files != nil {
		made.files.Stamp() // a change that the command may have read counts even if it is reverted later
		made.accounts.Stamp()
	}
	w = &worker{key: key, rules: made, started: time.Now(), proc: proc, r: frame.NewReader(proc), w: frame.NewWriter(proc)}
	hello := time.AfterFunc(workerHello, func() { _ = proc.Close() })
	m, err := w.r.Read()
	if !hello.Stop() || err != nil {
		_ = proc.Close()
		return nil, fmt.Errorf("the worker did not start: %s", exitMessage(proc, err))
	}
	h, ok := m.(*wire.Worker)
	if !ok || h.Version != wire.Version {
		_ = proc.Close()
		return nil, fmt.Errorf("the worker's version differs from the agent's")
	}
	w.digest, w.hidden = h.Session, made.unreadable && h.UID != 0 || b.Chdir != ""
	return w, nil
}

// recordBecome records the user in the home, if the agent has one, so that uninstall can
// remove what the worker cached.
func (p *Pool) recordBecome(b *wire.Become) {
	dir := p.cfg.Become.Dir
	if dir == "" {
		return
	}
	p.becomeMu.Lock()
	defer p.becomeMu.Unlock()
	home.Home(dir).BecomeUsers().Add(becomeRecord(b))
}

func becomeRecord(b *wire.Become) home.BecomeRecord {
	return home.BecomeRecord{Method: b.Method, User: cmp.Or(b.User, "root"), Exe: b.Exe, Flags: b.Flags, Password: b.Password != "", Plugin: b.Plugin}
}

// exitMessage is the end of a worker's standard error, or else err.
func exitMessage(proc become.Worker, err error) string {
	text := strings.TrimSpace(proc.Stderr())
	if len(text) > stderrInText {
		text = text[len(text)-stderrInText:]
	}
	if text == "" && err != nil {
		text = err.Error()
	}
	return text
}

// put makes a worker available for the next sub-task.
func (p *Pool) put(w *worker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w.idle = time.AfterFunc(w.idleFor(), func() { p.retire(w) })
	p.warm[w.key] = append(p.warm[w.key], w)
	p.releaseUndo(w)
}

// retire ends an idle worker.
func (p *Pool) retire(w *worker) {
	p.forget(w)
	_ = w.proc.Close()
}

// dismiss is retire, but waits only until the worker has cleaned up. The kernel takes about
// 10 ms more to end a process that has watched files.
func (p *Pool) dismiss(w *worker) {
	p.forget(w)
	go w.proc.Close() //nolint:errcheck // ends with the process, which is bounded
	_, _ = w.r.Read() // its Goodbye, or the end of its output
}

func (p *Pool) forget(w *worker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	list := p.warm[w.key]
	for i, o := range list {
		if o == w {
			p.warm[w.key] = append(list[:i:i], list[i+1:]...)
		}
	}
	if len(p.warm[w.key]) == 0 {
		delete(p.warm, w.key)
	}
	p.count--
}

func (p *Pool) drop(w *worker) {
	p.mu.Lock()
	p.count--
	p.mu.Unlock()
	_ = w.proc.Close()
}

// CloseSession ends the idle workers that serve only this session.
func (p *Pool) CloseSession(name string) {
	p.closeIf(func(k workerKey) bool { return k.session == name }, p.dismiss)
	p.endUndo(name)
	p.usage.forget(name)
}

// CloseController ends the idle workers of a controller, of every run.
func (p *Pool) CloseController(key string) {
	p.closeIf(func(k workerKey) bool { return k.controller == key }, p.retire)
}

// CloseAll ends the idle workers. An agent without a lasting home also removes its program's copy.
func (p *Pool) CloseAll() {
	p.closeIf(func(workerKey) bool { return true }, p.retire)
	if dir := p.cfg.Become.Dir; dir == "" || home.Home(dir).Transient() {
		_ = become.RemoveCopy(become.Config{Copy: p.cfg.Become.Copy}) // it is in a temporary directory
	}
}

func (p *Pool) closeIf(match func(workerKey) bool, end func(*worker)) {
	p.mu.Lock()
	var ending []*worker
	for k, list := range p.warm {
		if match(k) {
			ending = append(ending, list...)
		}
	}
	p.mu.Unlock()
	for _, w := range ending {
		if w.idle.Stop() {
			end(w)
		}
	}
}

// Execute runs a sub-task in a worker and passes messages between it and the controller.
// Where the agent adds nothing to the worker's outcome, it returns that as encoded by the
// worker, and an outcome without the result; otherwise the encoding is nil.
func (p *Pool) Execute(ctx context.Context, o Client, t *subtask.Conversation, task *wire.Task, h subtask.Hooks) (*wire.Outcome, []byte) {
	begin := time.Now()
	var w *worker
	var queue time.Duration
	var out *wire.Outcome
	var body []byte
	var unknown string
	var preamble [2]string
	for try, exited := 0, 0; ; try++ {
		var err error
		if w, err = p.get(ctx, o, task); err != nil {
			return becomeFault(ctx, err), nil
		}
		queue, unknown = time.Since(begin), w.rules.unknown
		preamble = p.preamble(w, task)
		if try == 0 {
			if err := h.Started(); err != nil { // before the worker can begin; the journal entry is withdrawn if it does not
				p.release(w, o, task)
				return subtask.Fault(wire.FaultInternal, false, err), nil
			}
		}
		if h.Worker != nil {
			h.Worker(w.proc.PID())
		}
		r := &relay{w: w, t: t, h: h, cancelTimeout: workerEnd}
		var healthy bool
		if out, body, healthy = r.run(ctx, task); mayHaveChanged(out) {
			p.changes.Add(1)
			w.checked.changes++
		}
		if healthy {
			if p.noteUndo(w, o.Session, task, out) {
				p.noteExpiry(task)
			}
			p.noteUsage(ctx, o.Session, task, out)
			ending := time.Now()
			p.release(w, o, task)
			if unknown != "" { // it served only this sub-task
				queue += time.Since(ending)
			}
			break
		}
		p.drop(w)
		if !w.started.Before(begin) { // any number of older ones may be outdated
			exited++
		}
		if !r.exitedIdle || exited > maxExitedWorkers {
			break
		}
	}
	told := task.Options.Dict != nil && verbosity(task) >= reportBecomeAt
	if body == nil || !told && unknown == "" && queue < reportQueueAbove && out.Found == nil && preamble == [2]string{} {
		return out, body
	}
	out = new(wire.Outcome) // with the result
	if err := frame.Unmarshal(body, out); err != nil {
		return subtask.Fault(wire.FaultInternal, true, fmt.Errorf("decoding the worker's result: %w", err)), nil
	}
	out.Timings.Queue += int64(queue)
	for i, key := range [...]string{"stdout", "stderr"} {
		if text, ok := out.Result.Str(key); ok && preamble[i] != "" {
			out.Result.Set(key, preamble[i]+text)
		}
	}
	if unknown != "" && !task.NoFastPaths {
		path := route.Parse(out.Path)
		path.NewWorker = unknown
		out.Path = path.String()
	}
	if told {
		out.Became = w.proc.Command()
	}
	if out.Found != nil {
		out.Found = p.find(ctx, task)
	}
	return out, nil
}

// preamble returns what the become command adds to the standard output and error of a local command line.
func (p *Pool) preamble(w *worker, task *wire.Task) (text [2]string) {
	proc, ok := w.proc.(interface {
		Preamble(strip bool) (string, string)
	})
	if ok && p.cfg.Become.Local && task.Module == "ansible.builtin.raw" {
		text[0], text[1] = proc.Preamble(!task.Become.KeepPreamble)
	}
	return text
}

// find looks for Python as the agent's user. Later sub-tasks of every user run what it
// finds, so a worker, which its user controls, must not choose it.
func (p *Pool) find(ctx context.Context, task *wire.Task) *wire.Interpreter {
	if f, ok := p.cfg.Runner.(subtask.Finder); ok {
		return f.Find(ctx, p.cfg.Login().Environ, task)
	}
	return nil
}

// reportQueueAbove is how long a sub-task must wait for its worker before the outcome tells
// so. A shorter wait is not worth decoding the outcome.
const reportQueueAbove = time.Millisecond

func verbosity(task *wire.Task) int64 {
	n, _ := task.Options.Lookup("verbosity").(int64)
	return n
}

// errNotAhead refuses to run arbitrary code for a sub-task that may never be asked for.
var errNotAhead = errors.New("the sub-task needs a new worker")

func becomeFault(ctx context.Context, err error) *wire.Outcome {
	var be *become.Error
	switch {
	case ctx.Err() != nil:
		return subtask.Fault(wire.FaultCancelled, false, subtask.ErrCancelled)
	case errors.Is(err, errNotAhead):
		return subtask.Fault(wire.FaultWouldAct, false, err)
	case errors.As(err, &be) && be.NoProgram:
		return subtask.Fault(wire.FaultNoWorker, false, err)
	case errors.As(err, &be) && be.Exited:
		// In ansible-core this is a module whose output is not a result.
		return &wire.Outcome{Path: "become", Result: wire.Dict{Dict: value.DictOf(
			"failed", true, "changed", false, "_ansible_parsed", false, "exception", value.DictOf("event", value.DictOf(
				"msg", "Module result deserialization failed: No start of json char found", "help_text", "See stdout/stderr for the returned output.")),
			"msg", "Module result deserialization failed: No start of json char found",
			"module_stdout", be.Stdout, "module_stderr", be.Stderr, "rc", int64(be.Code))}}
	case errors.As(err, &be) && be.Timeout:
		return subtask.Fault(wire.FaultSilent, false, err)
	case errors.As(err, &be) && (be.MissingPassword || be.WrongPassword):
		return subtask.Fault(wire.FaultPassword, false, err)
	}
	return subtask.Fault(wire.FaultBecome, false, err)
}
