package modules

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"

	"volant/hostagent/hostenv"
	"volant/hostagent/proc"
	"volant/hostagent/python"
	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/wire"
)

// RunnerOptions configure a Runner.
type RunnerOptions struct {
	// PythonDir is a private directory for the Python server's own file; empty:
	// "python" in the cache of the first sub-task's Env.
	PythonDir string
	// Children bounds the Python modules run at once, Memory the address space
	// of each in bytes; 0: the defaults of package python.
	Children int
	Memory   int64
	// OneTask says that the process ends after one sub-task, so a Python server would not pay off.
	OneTask bool
	// NoNative sends everything that has a Python module there.
	NoNative bool
	// KeepStderr adds what a Python module wrote to standard error to its
	// result, as ansible-core's async_wrapper does.
	KeepStderr bool
	Log        *slog.Logger
}

// runner runs natives in this process and the rest in Python.
type runner struct {
	opt RunnerOptions
	log *slog.Logger

	mu   sync.Mutex // guards pool
	pool *python.Pool
}

var (
	_ subtask.Finder = (*runner)(nil)
	_ subtask.Gate   = (*runner)(nil)
)

// NewRunner returns the Runner that agents, workers and the local session use.
func NewRunner(opt RunnerOptions) subtask.Runner {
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
		dir := r.opt.PythonDir
		if dir == "" {
			dir = filepath.Join(env.Cache, "python")
		}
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
	if t.Mode != wire.ModeRun && !r.readsAhead(t) {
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
	environ := coerceLocale(launch.Environ())
	found := discover(ctx, t.Python, launch)
	files := watchModes(&Env{Diff: t.Diff, Environ: environ, Cwd: henv.Cwd, Umask: henv.Umask}, args)
	out, err := r.choose(ctx, henv, t, args, environ, found)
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
	launch := launchOf(henv.Environ, t)
	start := r.startup(ctx, henv, t, coerceLocale(launch.Environ()), discover(ctx, t.Python, launch))
	return start.Why == "" || start.Absent
}

// startup tells whether the shell and the interpreter would add anything to the Python module that a
// native one replaces.
func (r *runner) startup(ctx context.Context, henv *subtask.Env, t *wire.Task, environ []string, found discovery) *python.Startup {
	if t.Python == nil || builtin(t.Module) == "async_status" { // it reads what the agent wrote, as the agent's user
		return &python.Startup{}
	}
	return r.python(henv).Inspect(ctx, &python.Request{Interpreter: found.Path, Environ: environ, Cwd: henv.Cwd, Launch: launchOf(henv.Environ, t)})
}

// choose runs the module in Go. The Python module runs if there is none, if it hands the task back,
// or if the shell or the interpreter may add something to a module.
func (r *runner) choose(ctx context.Context, henv *subtask.Env, t *wire.Task, args *value.Dict, environ []string, found discovery) (*wire.Outcome, error) {
	var run pythonRun
	_, native := Table[builtin(t.Module)]
	sent := t.Python != nil && t.Python.File != ""
	if native = native && t.Native && (!r.opt.NoNative || !sent); native {
		start := r.startup(ctx, henv, t, environ, found)
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if start.Why == "" || start.Absent || !sent {
			if out, err := r.runNative(ctx, henv, t, args, environ, found, start, &run); out != nil || err != nil {
				return out, err
			}
			native = false
		} else if t.Mode != wire.ModeRun {
			return wouldAct(), nil
		}
	}
	if !sent {
		const cure = "and the controller has no ansible-core to send. `volant setup` installs one there."
		if run.why != "" {
			return fault(wire.FaultInterpreter, fmt.Sprintf("The module %s needs Python for this (%s), %s", t.Module, run.why, cure)), nil
		}
		return fault(wire.FaultModule, fmt.Sprintf("The module %s is not built into the agent, %s", t.Module, cure)), nil
	}
	out, err := r.pythonWhenAllowed(ctx, henv, t, args, environ, func() (*wire.Outcome, error) {
		return r.runPython(ctx, henv, t, args, environ, found, &run)
	})
	if err == nil && native && run.noInterpreter && discovered(ctx, henv, t, found.Path) {
		// It is the shim of a version that is not active. The host counts as one without Python.
		if out, err := r.runNative(ctx, henv, t, args, environ, discovery{}, &python.Startup{}, &run); out != nil || err != nil {
			return out, err
		}
	}
	return out, err
}

// discovered reports whether discovery would choose the interpreter, without the help of a profile.
func discovered(ctx context.Context, henv *subtask.Env, t *wire.Task, interpreter string) bool {
	launch := launchOf(henv.Environ, t)
	return launch.Plain() && python.Discover(ctx, "auto", t.Python.Fallback, launch).Path == interpreter
}

// runNative runs the module in Go. If that hands the task back, it fills in back and returns nil.
func (r *runner) runNative(ctx context.Context, henv *subtask.Env, t *wire.Task, args *value.Dict, environ []string, found discovery, start *python.Startup, back *pythonRun) (*wire.Outcome, error) {
	short := builtin(t.Module)
	env := r.env(henv, t, environ)
	env.Python, env.NoPython = found.Path, env.NoPython || start.Absent
	if start.NoLocale { // as AnsibleModule does
		l := env.parsable(ctx)
		env.Environ = (&proc.Launch{Login: environ, Vars: []string{"LANG=" + l, "LC_ALL=" + l, "LC_MESSAGES=" + l}}).Environ()
	}
	if start.Why != "" && !start.Absent {
		env.Warn("The module ran without its interpreter, although %s. The controller has no ansible-core; `volant setup` installs one.", start.Why)
	}
	res, err := Table[short](ctx, env, args.Clone())
	var h *HandBack
	switch isBack := errors.As(err, &h); {
	case env.refused || isBack && env.ReadOnly: // whatever the module made of that
		return wouldAct(), nil
	case isBack:
		back.why, back.logged = h.Reason, env.logged
		return nil, nil
	case err != nil:
		return nil, err
	}
	res.Set("_ansible_parsed", true)
	return &wire.Outcome{Result: wire.Dict{Dict: res}, Path: "native", ReadOnly: readsFirst[short] && !env.acted}, nil
}

// readsAhead reports whether a sub-task can run in another mode than ModeRun: by a native
// module that decides by reading.
func (r *runner) readsAhead(t *wire.Task) bool {
	sent := t.Python != nil && t.Python.File != ""
	return t.Native && t.Async == 0 && readsFirst[builtin(t.Module)] && (!r.opt.NoNative || !sent)
}

func wouldAct() *wire.Outcome { return fault(wire.FaultWouldAct, errWouldAct.Error()) }

func fault(code wire.FaultCode, text string) *wire.Outcome {
	return &wire.Outcome{Fault: &wire.Fault{Code: code, Text: text}}
}

// launchOf returns how ansible-core would start the sub-task.
func launchOf(login []string, t *wire.Task) proc.Launch {
	l := proc.Launch{Login: login}
	l.Shell, _ = value.Text(taskOption(t, "shell_executable"))
	for _, v := range t.Environment {
		l.Vars = append(l.Vars, v.Name+"="+v.Value)
	}
	return l
}

func taskOption(t *wire.Task, name string) any {
	if t.Options.Dict == nil {
		return nil
	}
	return t.Options.Dict.Lookup(name)
}

func (r *runner) env(henv *subtask.Env, t *wire.Task, environ []string) *Env {
	e := &Env{
		Name: builtin(t.Module), Check: t.Check, Diff: t.Diff, Environ: environ, Cwd: henv.Cwd, Umask: henv.Umask, Tmpdir: henv.Staging,
		Forked: henv.Forked, Cache: henv.Cache, ReadOnly: t.Mode == wire.ModeRead, LogOnly: t.Mode == wire.ModeLog, brief: henv.Brief,
		onLog: henv.Logged, abandoned: henv.Abandoned, NoFastPaths: t.NoFastPaths, NoPython: t.Python == nil || t.Python.File == "",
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
	e.Facility, _ = value.Text(taskOption(t, "syslog_facility"))
	e.LogInfo, _ = value.Text(taskOption(t, "target_log_info"))
	e.NoLog, e.secrets = t.Quiet(), t.Secrets
	e.IgnoreUnknown, _ = taskOption(t, "ignore_unknown_opts").(bool)
	return e
}

func (r *runner) raw(ctx context.Context, henv *subtask.Env, t *wire.Task, args *value.Dict, launch proc.Launch) (*wire.Outcome, error) {
	launch.Shell = ""
	if taskOption(t, "login_shell") == true {
		launch.Shell, _ = proc.Getenv(launch.Login, "SHELL")
	}
	res, err := runRaw(ctx, r.env(henv, t, launch.Login), args, launch)
	if err != nil {
		return nil, err
	}
	return &wire.Outcome{Result: wire.Dict{Dict: res}, Path: "raw"}, nil
}

// discovery is the interpreter of a sub-task and what finding it has to say.
type discovery struct {
	python.Discovered
	asked bool
}

// discover settles the interpreter, looking for one when the configured value
// asks for that.
func discover(ctx context.Context, p *wire.Python, launch proc.Launch) discovery {
	if p == nil {
		return discovery{}
	}
	if !python.IsDiscovery(p.Interpreter) {
		return discovery{Discovered: python.Discovered{Path: p.Interpreter, Found: true}}
	}
	mode := p.Interpreter
	if mode == "" {
		mode = "auto"
	}
	return discovery{Discovered: python.Discover(ctx, mode, p.Fallback, launch), asked: true}
}

// wire is the discovery as the controller gets it; nil when it did not ask for one.
func (d discovery) wire() *wire.Interpreter {
	if !d.asked {
		return nil
	}
	return &wire.Interpreter{Path: d.Path, Warnings: d.Warnings, Absent: !d.Found}
}
