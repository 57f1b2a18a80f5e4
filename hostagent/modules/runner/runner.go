// Package runner runs the module of a sub-task: natively, in Python, or as a background job.
// fallback.go decides between the native module and the Python one.
package runner

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"volant/controller/project/compat"
	"volant/hostagent/hostenv"
	"volant/hostagent/modules"
	"volant/hostagent/modules/native"
	"volant/hostagent/modules/versions"
	"volant/hostagent/proc"
	"volant/hostagent/python"
	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/internal/pyshim"
	"volant/wire"
)

// Options configure a Runner.
type Options struct {
	// Children bounds the Python modules run at once, Memory the address space
	// of each in bytes; 0: the defaults of package python.
	Children int
	Memory   int64
	// OneTask says that the process ends after one sub-task, so a Python server would not pay off.
	OneTask bool
	// KeepStderr adds what a Python module wrote to standard error to its
	// result, as ansible-core's async_wrapper does.
	KeepStderr bool
	// Shims resolves interpreters that are shims of a version manager. If it is nil, as on managed
	// hosts, they count as wrappers.
	Shims *pyshim.Cache
	Log   *slog.Logger
}

// runner runs natives in this process and the rest in Python.
type runner struct {
	opt Options
	log *slog.Logger

	mu   sync.Mutex // guards pool
	pool *python.Pool
}

var (
	_ subtask.Finder = (*runner)(nil)
	_ subtask.Gate   = (*runner)(nil)
)

// New returns the Runner that agents, workers and the local session use.
func New(opt Options) subtask.Runner {
	log := opt.Log
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	return &runner{opt: opt, log: log}
}

// Close ends the Python servers, and writes the lines that wait for the host's log.
func (r *runner) Close() error {
	hostenv.FlushLog()
	r.mu.Lock()
	p := r.pool
	r.pool = nil
	r.mu.Unlock()
	if p == nil {
		return nil
	}
	return p.Close()
}

func (r *runner) python(env *subtask.Env) *python.Pool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pool == nil {
		dir := filepath.Join(env.Cache, "python")
		r.pool = python.NewPool(python.Options{Dir: dir, Cache: env.Cache, Children: r.opt.Children, Log: r.log})
	}
	return r.pool
}

// builtin returns the short name of an ansible.builtin module.
func builtin(name string) string {
	for _, p := range []string{"ansible.builtin.", "ansible.legacy."} {
		if s, ok := strings.CutPrefix(name, p); ok {
			return s
		}
	}
	return name
}

// Run runs the module of a sub-task: the one in Go if there is one that covers the case,
// else the one in Python.
func (r *runner) Run(ctx context.Context, henv *subtask.Env, t *wire.Task) (*wire.Outcome, error) {
	if t.Module == wire.StopJobModule && t.Mode == wire.ModeRun {
		return r.stopJob(ctx, henv, t)
	}
	if versions.Requested(t) && t.Async == 0 {
		return r.runWithVersions(ctx, henv, t)
	}
	if t.NoChange && !t.Check && t.Mode == wire.ModeRun {
		return r.runUnchanged(ctx, henv, t)
	}
	return r.run(ctx, henv, t)
}

func (r *runner) run(ctx context.Context, henv *subtask.Env, t *wire.Task) (*wire.Outcome, error) {
	if t.Mode != wire.ModeRun && !readsAhead(t) {
		return wouldAct(), nil
	}
	if t.Async > 0 {
		return r.startJob(ctx, henv, t)
	}
	args := t.Args.Dict
	if args == nil {
		args = value.NewDict(0)
	}
	launch := launchOf(henv.Environ, t)
	if builtin(t.Module) == "raw" {
		return r.raw(ctx, henv, t, args, launch)
	}
	if t.Mode != wire.ModeRun && !launch.Plain() { // even discovery would run the shell
		return wouldAct(), nil
	}
	found := r.resolveShim(ctx, henv, t, discover(ctx, t.Python, launch))
	launch = found.launch(henv.Environ, t)
	environ := native.CoerceLocale(launch.Environ())
	files := watchModes(&native.Env{Diff: t.Diff, Environ: environ, Cwd: henv.Cwd, Umask: henv.Umask}, args)
	henv, ended, err := r.withDescriptions(henv, t, args, environ)
	if err != nil {
		return nil, err
	}
	out, err := r.choose(ctx, henv, t, args, environ, found)
	ended(out)
	if out != nil {
		out.Found = found.wire()
		if out.Result.Dict != nil {
			out.Files = files.report(out.Result.Dict)
		}
	}
	return out, err
}

// Find implements subtask.Finder.
func (r *runner) Find(ctx context.Context, environ []string, t *wire.Task) *wire.Interpreter {
	return discover(ctx, t.Python, launchOf(environ, t)).wire()
}

// AllowsNative implements subtask.Gate.
func (r *runner) AllowsNative(ctx context.Context, henv *subtask.Env, t *wire.Task) bool {
	if t.Python == nil {
		return true
	}
	found := r.resolveShim(ctx, henv, t, discover(ctx, t.Python, launchOf(henv.Environ, t)))
	launch := found.launch(henv.Environ, t)
	start := r.startup(ctx, henv, t, native.CoerceLocale(launch.Environ()), found)
	return start.Why == "" || start.Absent
}

// readsAhead reports whether a sub-task can run in another mode than ModeRun: by a native
// module that decides by reading.
func readsAhead(t *wire.Task) bool {
	return t.Native && t.Async == 0 && modules.ReadsAhead(builtin(t.Module))
}

func wouldAct() *wire.Outcome { return fault(wire.FaultWouldAct, native.ErrWouldAct.Error()) }

func fault(code wire.FaultCode, text string) *wire.Outcome {
	return &wire.Outcome{Fault: &wire.Fault{Code: code, Text: text}}
}

// launchOf returns how ansible-core would start the sub-task.
func launchOf(login []string, t *wire.Task) proc.Launch {
	l := proc.Launch{Login: login}
	l.Shell, _ = value.Text(taskOption(t, "shell_executable"))
	for _, v := range t.Login { // in l.Login, each new ssh-agent would start another Python server
		if !slices.ContainsFunc(t.Environment, func(own wire.EnvVar) bool { return own.Name == v.Name }) {
			l.Vars = append(l.Vars, v.Name+"="+v.Value)
		}
	}
	for _, v := range t.Environment {
		l.Vars = append(l.Vars, v.Name+"="+v.Value)
	}
	return l
}

func taskOption(t *wire.Task, name string) any {
	if t.Options.Dict == nil {
		return nil
	}
	return t.Options.Lookup(name)
}

func (r *runner) env(henv *subtask.Env, t *wire.Task, environ []string) *native.Env {
	e := &native.Env{
		Name: builtin(t.Module), Check: t.Check, Diff: t.Diff, Environ: environ, Cwd: henv.Cwd, Umask: henv.Umask, Tmpdir: henv.Staging,
		Forked: henv.Forked, Cache: henv.Cache, ReadOnly: t.Mode == wire.ModeRead, LogOnly: t.Mode == wire.ModeLog, Brief: henv.Brief, NoChange: t.NoChange && !t.Check,
		Describe: henv.Describe, OnLog: henv.Logged, Abandoned: henv.Abandoned, NoFastPaths: t.NoFastPaths, NoPython: t.Python == nil || t.Python.File == "",
	}
	if henv.Output != nil {
		e.Output = func(stream int, p []byte) { henv.Output(uint8(stream), p) }
	}
	if s, ok := value.Text(taskOption(t, "module_name")); ok {
		e.Name = s
	}
	if s, ok := value.Text(taskOption(t, "shell_executable")); ok {
		e.ShellExecutable = s
	}
	if s, ok := value.Text(taskOption(t, "version")); ok {
		e.Version = s
	}
	e.SpecialFS, _ = taskOption(t, "selinux_special_fs").(*value.List)
	e.Facility, _ = value.Text(taskOption(t, "syslog_facility"))
	e.LogInfo, _ = value.Text(taskOption(t, "target_log_info"))
	e.Verbosity, _ = taskOption(t, "verbosity").(int64)
	e.NoLog, e.Secrets, e.Censor = t.Quiet(), t.Secrets, censors(t)
	e.OwnSession, e.SharesTerminal = t.Session == wire.SessionOwn, t.Session == wire.SessionShared
	e.Invocation = taskOption(t, "inject_invocation") == true
	e.IgnoreUnknown, _ = taskOption(t, "ignore_unknown_opts").(bool)
	return e
}

func (r *runner) raw(ctx context.Context, henv *subtask.Env, t *wire.Task, args *value.Dict, launch proc.Launch) (*wire.Outcome, error) {
	launch.Shell = ""
	// The task's variables apply only to the line's first command, and those of Task.Login to all.
	launch.Vars = launch.Vars[len(launch.Vars)-len(t.Environment):]
	for _, v := range t.Login {
		launch.Login = (&proc.Launch{Login: launch.Login, Vars: []string{v.Name + "=" + v.Value}}).Environ()
	}
	if taskOption(t, "login_shell") == true {
		launch.Shell, _ = proc.Getenv(launch.Login, "SHELL")
	}
	env := r.env(henv, t, launch.Login)
	env.Describe = rawDescriber(env.Describe, t, args)
	res, err := modules.RunRaw(ctx, env, args, launch)
	if err != nil {
		return nil, err
	}
	return &wire.Outcome{Result: wire.Dict{Dict: res}, Path: "raw"}, nil
}

// discovery is the interpreter of a sub-task, with the messages from finding it.
type discovery struct {
	python.Discovered
	asked bool

	resolved *pyshim.Python // what the interpreter starts, if it is a shim
	inactive bool           // it is a shim that finds no Python
}

// discover determines the interpreter, and searches for one if the configured value asks for that.
func discover(ctx context.Context, p *wire.Python, launch proc.Launch) discovery {
	if p == nil {
		return discovery{}
	}
	b := compat.Of(p.Behavior)
	if !b.Discovers(p.Interpreter) {
		return discovery{Discovered: python.Discovered{Path: p.Interpreter, Found: true}}
	}
	mode := p.Interpreter
	if mode == "" {
		mode = "auto"
	}
	return discovery{Discovered: python.Discover(ctx, b, mode, p.Fallback, launch), asked: true}
}

// wire converts the discovery for the controller. It returns nil if none was requested.
func (d discovery) wire() *wire.Interpreter {
	if !d.asked {
		return nil
	}
	return &wire.Interpreter{Path: d.Path, Warnings: d.Warnings, Absent: !d.Found}
}
