package subtask

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"

	"volant/hostagent/home"
	"volant/hostagent/lockout/gate"
	"volant/hostagent/undo"
	"volant/hostagent/undo/resource"
	"volant/internal/procs"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
	"volant/stage"
	"volant/wire"
)

// Why a sub-task ended before its module did. They are causes of its context.
var (
	ErrCancelled = errors.New("canceled by the controller")
	ErrLost      = errors.New("the agent stopped while the sub-task was running; it may or may not have completed")
	errTimeout   = errors.New("timed out")
	errWouldAct  = errors.New("the sub-task transfers files to or from the controller")
)

// Executor runs sub-tasks as this process's user. The agent has one, and so has each
// worker.
type Executor struct {
	runner  Runner
	area    *stage.Area
	store   *stage.Store
	undo    *undo.Store // nil: no undo data is kept
	undoDir string
	cache   string
	login   func() home.Login
	session string
	become  bool
	maxFile int64 // bytes of one staged file; 0: no limit
	log     *slog.Logger
	// abandoned counts the abandoned sub-tasks that are still blocked.
	abandoned *atomic.Int64
}

// Config is what NewExecutor needs.
type Config struct {
	Runner     Runner
	CacheDir   string            // union files and their layouts, shared by all runs
	StagingDir string            // of this process, and what earlier processes left
	UndoDir    string            // the undo store; empty: none
	UndoLogin  string            // see undo.Store.SetLogin
	Login      func() home.Login // nil: the environment of this process
	Log        *slog.Logger
	Become     bool // the process is a become user's
}

// NewExecutor opens the cache and a staging area. Close it to remove the area.
func NewExecutor(cfg Config) (*Executor, error) {
	store, err := stage.OpenStore(cfg.CacheDir)
	if err != nil {
		return nil, err
	}
	login := cfg.Login
	if login == nil {
		l := home.CurrentLogin()
		login = func() home.Login { return l }
	}
	if !cfg.Become || os.Geteuid() == 0 { // ansible-core stages the files of other users in a temporary directory
		labelStaging(cfg.StagingDir, login().Home)
	}
	area, err := stage.OpenArea(cfg.StagingDir)
	if err != nil {
		return nil, err
	}
	log := cfg.Log
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	x := &Executor{runner: cfg.Runner, area: area, store: store, undoDir: cfg.UndoDir, cache: cfg.CacheDir, login: login, become: cfg.Become, log: log, abandoned: new(atomic.Int64)}
	if cfg.UndoDir != "" {
		x.undo = undo.Open(cfg.UndoDir, filepath.Dir(cfg.CacheDir))
		x.undo.SetLogin(cfg.UndoLogin)
	}
	return x, nil
}

// ForSession returns an Executor for the sub-tasks of one session.
func (x *Executor) ForSession(name string, log *slog.Logger) *Executor {
	s := *x
	s.session, s.log = name, log
	return &s
}

// LimitFiles bounds the bytes of one staged file.
func (x *Executor) LimitFiles(n int64) { x.maxFile = n }

// Prune removes old files from the cache.
func (x *Executor) Prune() { x.store.Prune(stage.MaxStoreBytes, stage.MaxStoreAge) }

// Close ends the idle processes of the runner and removes the staging area.
func (x *Executor) Close() error {
	x.undo.Close()
	return errors.Join(x.runner.Close(), x.area.Close())
}

// Hooks are called while a sub-task runs.
type Hooks struct {
	Started func() error    // before anything is changed on the host; an error refuses the sub-task
	Forked  func(group int) // the sub-task runs in this process group
	Worker  func(pid int)   // the sub-task is passed to this process of another user; may be nil
}

// Execute fetches the files of a sub-task, runs its module, and removes the files. It
// always returns an outcome, and soon after ctx ends even if the module is blocked.
func (x *Executor) Execute(ctx context.Context, t *Conversation, task *wire.Task, h Hooks) *wire.Outcome {
	if x.abandoned.Load() >= maxAbandoned && task.Python != nil && task.Python.File != "" {
		task.Native = false
	}
	output := func(uint8, []byte) {}
	if task.Live {
		s := t.listen()
		defer close(s.moduleEnded)
		output = s.put
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r := &taskHandle{t: t, hooks: h, recorder: x.undo.Record(x.session, task)}
	done := make(chan *wire.Outcome, 1)
	go func() { // ends with the module, or with the process
		growStack()
		ctx, watch := ctx, (*stopwatch.Watch)(nil)
		if task.Profile {
			ctx, watch = stopwatch.Start(ctx, stopwatch.Agent)
		}
		ctx, leave, err := gate.Enter(ctx, task, x.undoDir, &r.group)
		if err != nil {
			done <- Fault(wire.FaultInternal, false, err)
			return
		}
		stopYielding := x.undo.Yield(task)
		out := x.execute(ctx, cancel, r, task, output)
		stopYielding()
		if err := r.recorder.Refusal(); err != nil {
			out = refused(err)
		}
		if r.recorder != nil {
			span := watch.Begin(stopwatch.Undo, "")
			out.Changes = r.recorder.End(ctx)
			span.End()
		}
		leave()
		for _, i := range watch.Take() {
			out.Spent = append(out.Spent, wire.Spent{Kind: uint8(i.Kind), Name: i.Name, Reason: i.Reason, Calls: i.Calls, Time: int64(i.Time)})
		}
		done <- out
	}()
	select {
	case out := <-done:
		return out
	case <-ctx.Done():
	}
	if out := r.await(done); out != nil {
		return out
	}
	x.log.Warn("Module is blocked and was abandoned", "module", task.Module)
	x.abandoned.Add(1)
	go func() { // ends with the module, or with the process
		<-done
		x.abandoned.Add(-1)
	}()
	out := x.failure(ctx, ErrAbandoned, wire.FaultInternal, r.started)
	out.Changes = r.recorder.Abandon()
	return out
}

// Blocked reports whether an abandoned sub-task is still blocked. Only the end of the process
// releases what it holds.
func (x *Executor) Blocked() bool { return x.abandoned.Load() > 0 }

func (x *Executor) execute(ctx context.Context, cancel context.CancelCauseFunc, t *taskHandle, task *wire.Task, output func(uint8, []byte)) (out *wire.Outcome) {
	begin := time.Now()
	defer func() {
		if p := recover(); p != nil {
			x.log.Error("Module panicked", "module", task.Module, "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
			out = Fault(wire.FaultInternal, true, fmt.Errorf("module %s: internal error: %v", task.Module, p))
		}
	}()
	if task.Mode != wire.ModeRun && (len(task.Files) > 0 || task.Module == wire.GetModule || task.Module == wire.TreeModule || task.Module == wire.UndoModule) {
		return Fault(wire.FaultWouldAct, false, errWouldAct)
	}
	dir, err := x.area.Get()
	if err != nil {
		return Fault(wire.FaultInternal, false, err)
	}
	defer dir.Put()
	x.useRemoteTmp(task, dir)
	var tr *tree
	if task.Module == wire.TreeModule {
		l := x.login()
		if g, ok := x.runner.(Gate); ok && !g.AllowsNative(ctx, &Env{Cache: x.cache, Cwd: l.Cwd, Environ: l.Environ}, task) {
			return Fault(wire.FaultModule, false, errors.New("each file needs a Python module"))
		}
		defer procs.All()() // packets and the host's log are served beside the files
		if tr, err = readTree(task, x.login().Cwd); err != nil {
			return Fault(wire.FaultInternal, false, err)
		}
	}
	staging := stopwatch.Begin(ctx, stopwatch.Transfer, "files")
	if err := x.stage(ctx, t, task, dir, tr); err != nil {
		return x.failure(ctx, err, wire.FaultStage, false)
	}
	later, err := x.stageThen(ctx, t, task, dir)
	if err != nil {
		return x.failure(ctx, err, wire.FaultStage, false)
	}
	staging.End()
	if err := t.start(); err != nil {
		return Fault(wire.FaultInternal, false, err)
	}
	staged := time.Since(begin)

	if task.Timeout > 0 {
		defer time.AfterFunc(time.Duration(task.Timeout), func() { cancel(errTimeout) }).Stop()
	}
	start := time.Now()
	out, err = x.run(ctx, t, task, dir, output, tr, later)
	if err != nil {
		return x.failure(ctx, err, wire.FaultInternal, true)
	}
	if out == nil {
		return Fault(wire.FaultInternal, true, fmt.Errorf("module %s returned no result", task.Module))
	}
	out.Timings.Stage += int64(staged)
	if out.Timings.Work == 0 {
		out.Timings.Work = int64(time.Since(start))
	}
	return out
}

func (x *Executor) run(ctx context.Context, t *taskHandle, task *wire.Task, dir *stage.Dir, output func(uint8, []byte), tr *tree, later string) (*wire.Outcome, error) {
	defer stopwatch.Begin(ctx, stopwatch.Module, "").End()
	l := x.login()
	env := &Env{
		Session: x.session, Staging: dir.Path, Cache: x.cache, Log: x.log,
		Home: l.Home, Cwd: l.Cwd, Environ: l.Environ, Umask: l.Umask,
		Layout: func(ctx context.Context, m stage.Hash) (string, error) {
			defer stopwatch.Begin(ctx, stopwatch.Transfer, "Python code").End()
			return x.store.Layout(ctx, m, t.fetch)
		},
		Forked: t.forked, Output: output, Send: t.sendFile, Abandoned: t.stopped,
	}
	if t.recorder != nil {
		processes := x.undo.Processes(task)
		defer func() { processes.End(ctx.Err() != nil) }()

		var mayChange atomic.Bool // programs that start before any description only read
		env.Detached = func(group int) {
			if mayChange.Load() {
				processes.Started(group)
			}
		}
		env.Forked = func(group int) {
			env.Detached(group)
			t.forked(group)
			t.recorder.Started(group)
		}
		env.Describe = func(c resource.Change) {
			defer stopwatch.Begin(ctx, stopwatch.Undo, "").End()
			if c.Kind != "" {
				mayChange.Store(true)
			}
			t.recorder.Describe(ctx, c)
		}
	}
	if task.Module == wire.UndoModule {
		return x.stopAndUndo(ctx, env, task)
	}
	if task.Module == wire.GetModule {
		return get(ctx, env, task)
	}
	if tr != nil {
		return tr.run(ctx, x.runner, env, task)
	}
	out, err := x.runner.Run(ctx, env, task)
	if err == nil && out != nil && task.Then != nil {
		return runNext(ctx, x.runner, env, task, later, out)
	}
	return out, err
}

// stage puts the sub-task's files into dir and their paths into its arguments. Of a tree it
// stages only the files that the host lacks.
func (x *Executor) stage(ctx context.Context, t *taskHandle, task *wire.Task, dir *stage.Dir, tr *tree) error {
	if len(task.Files) == 0 {
		return nil
	}
	if len(task.Files) > wire.MaxFiles {
		return fmt.Errorf("%d files for one sub-task", len(task.Files))
	}
	if task.Args.Dict == nil {
		task.Args.Dict = value.NewDict(len(task.Files))
	}
	for i := range task.Files {
		if err := x.fits(&task.Files[i]); err != nil {
			return err
		}
	}
	if tr != nil {
		return tr.stage(ctx, t.fetch, task, dir)
	}
	paths, err := stageFiles(ctx, t, dir, task.Files...)
	for i, path := range paths {
		if arg := task.Files[i].Arg; !setArg(task.Args.Dict, arg, path) {
			task.Args.Set(arg, path)
		}
	}
	return err
}

func (x *Executor) fits(f *wire.TaskFile) error {
	if x.maxFile > 0 && f.Size > x.maxFile {
		return fmt.Errorf("the file for %s has %d bytes, more than max_file allows", f.Arg, f.Size)
	}
	return nil
}

// stageFiles puts files into dir and returns their paths.
func stageFiles(ctx context.Context, t *taskHandle, dir *stage.Dir, files ...wire.TaskFile) ([]string, error) {
	want := make([]stage.Hash, len(files))
	for i := range files {
		want[i] = files[i].Hash
	}
	paths := make([]string, len(files))
	err := t.fetch(ctx, want, func(i int, r io.Reader) error {
		spec := files[i]
		f, err := dir.Create(spec.Suffix)
		if err != nil {
			return err
		}
		_, err = stage.Receive(f, r, spec.Hash, spec.Size)
		cerr := f.Close()
		if err == nil {
			err = cerr
		}
		if err != nil {
			return fmt.Errorf("staging the file for %s: %w", spec.Arg, err)
		}
		paths[i] = f.Name()
		return nil
	})
	if err != nil {
		return nil, err
	}
	return paths, nil
}

// setArg sets an argument that exists. path names a key of d, or with dots a key of a
// mapping in it. It reports whether it found one.
func setArg(d *value.Dict, path string, v any) bool {
	for k, e := range d.All() {
		name := value.Str(k)
		if name == path {
			d.Set(k, v)
			return true
		}
		sub, ok := e.(*value.Dict)
		if rest, below := strings.CutPrefix(path, name+"."); ok && below && setArg(sub, rest, v) {
			return true
		}
	}
	return false
}

// failure turns an error into an outcome that tells whether the sub-task had started.
func (x *Executor) failure(ctx context.Context, err error, code wire.FaultCode, started bool) *wire.Outcome {
	switch cause := context.Cause(ctx); {
	case errors.Is(err, ErrWithdrawn):
		return Fault(wire.FaultWithdrawn, false, err)
	case errors.Is(err, errNoBlob):
		return Fault(wire.FaultStage, false, err)
	case errors.Is(cause, gate.ErrClosed):
		return Fault(wire.FaultInternal, started, cause)
	case errors.Is(cause, errTimeout):
		return Fault(wire.FaultTimeout, started, errTimeout)
	case errors.Is(cause, ErrCancelled):
		return Fault(wire.FaultCancelled, started, ErrCancelled)
	case cause != nil && started: // this process ends
		return Fault(wire.FaultLost, true, ErrLost)
	case cause != nil:
		return Fault(wire.FaultWithdrawn, false, ErrWithdrawn)
	}
	if f, ok := errors.AsType[*wire.Fault](err); ok {
		return &wire.Outcome{Fault: f}
	}
	return Fault(code, started, err)
}

// Fault is the outcome of a sub-task that gave no result; started tells whether anything
// may have been done on the host.
func Fault(code wire.FaultCode, started bool, err error) *wire.Outcome {
	return &wire.Outcome{Fault: &wire.Fault{Code: code, Text: err.Error(), Started: started}}
}

// get runs wire.GetModule, which sends one regular file to the controller.
func get(ctx context.Context, env *Env, task *wire.Task) (*wire.Outcome, error) {
	path, _ := value.Text(task.Args.Lookup("path"))
	failed := func(err error) (*wire.Outcome, error) {
		d := value.DictOf("failed", true, "msg", err.Error())
		return &wire.Outcome{Result: wire.Dict{Dict: d}, Path: "native", ReadOnly: true}, nil
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(env.Cwd, path)
	}
	st, err := os.Stat(path)
	if err != nil {
		return failed(err)
	}
	if !st.Mode().IsRegular() {
		return failed(fmt.Errorf("%s is not a regular file", path))
	}
	size, err := env.Send(ctx, path)
	switch {
	case errors.Is(err, ErrWithdrawn) || ctx.Err() != nil:
		return nil, err
	case err != nil:
		return failed(err)
	}
	d := value.DictOf("changed", false, "size", size, "mode", fmt.Sprintf("%04o", st.Mode().Perm()))
	return &wire.Outcome{Result: wire.Dict{Dict: d}, Path: "native", ReadOnly: true}, nil
}

// growStack grows the stack of a new goroutine to the size that modules need, while there is
// little to copy.
//
//go:noinline
func growStack() {
	var frame [20 << 10]byte
	runtime.KeepAlive(&frame)
}
