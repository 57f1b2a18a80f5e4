package runner

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"sync"

	"volant/controller/project/compat"
	"volant/hostagent/modules"
	"volant/hostagent/modules/native"
	"volant/hostagent/modules/unchanged"
	"volant/hostagent/proc"
	"volant/hostagent/python"
	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
	"volant/wire"
)

// choose runs the module in Go. The Python module runs if there is none, if it hands the task back,
// or if the shell or the interpreter may add something to a module.
func (r *runner) choose(ctx context.Context, henv *subtask.Env, t *wire.Task, args *value.Dict, environ []string, found discovery) (*wire.Outcome, error) {
	var run pythonRun
	defer func() {
		if run.replay != nil {
			_ = run.replay.Conn.Close()
		}
	}()
	_, inGo := modules.Table[builtin(t.Module)]
	sent := t.Python != nil && t.Python.File != ""
	if t.Native && unchanged.Table()[builtin(t.Module)] != nil {
		if out, err := r.confirmUnchanged(ctx, henv, t, args, environ, found, &run); out != nil || err != nil {
			return out, err
		}
	}
	if inGo = inGo && t.Native; inGo {
		start := r.startup(ctx, henv, t, environ, found)
		usable := found
		if found.inactive && discovered(ctx, henv, t, found.Path) { // as below, but known in advance
			start = &python.Startup{Absent: true}
			usable = discovery{}
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if start.Why == "" || start.Absent || !sent {
			if out, err := r.runNative(ctx, henv, t, args, environ, usable, start, &run); out != nil || err != nil {
				return out, err
			}
			inGo = false
		} else if t.Mode != wire.ModeRun {
			return wouldAct(), nil
		} else {
			run.why = unknownCore(t)
		}
	}
	if !sent {
		const cure = "and ansible-core was not found on the controller. Run `volant setup` there to install it."
		if run.why != "" {
			return fault(wire.FaultInterpreter, fmt.Sprintf("The module %s needs Python for this (%s), %s", t.Module, run.why, cure)), nil
		}
		return fault(wire.FaultModule, fmt.Sprintf("The module %s is not built into the agent, %s", t.Module, cure)), nil
	}
	out, err := r.pythonWhenAllowed(ctx, henv, t, args, environ, func() (*wire.Outcome, error) {
		return r.runPython(ctx, henv, t, args, environ, found, &run)
	})
	if err == nil && inGo && run.noInterpreter && discovered(ctx, henv, t, found.Path) {
		// It is the shim of a version that is not active. The host counts as one without Python.
		if out, err := r.runNative(ctx, henv, t, args, environ, discovery{}, &python.Startup{Absent: true}, &run); out != nil || err != nil {
			return out, err
		}
	}
	return out, err
}

// confirmUnchanged is runNative for a module of package unchanged. That runs only where its Python
// module could: otherwise a task would succeed until the day on which it has something to change.
func (r *runner) confirmUnchanged(ctx context.Context, henv *subtask.Env, t *wire.Task, args *value.Dict, environ []string, found discovery, back *pythonRun) (*wire.Outcome, error) {
	if t.Python != nil && t.Python.File != "" && !found.inactive {
		if start := r.startup(ctx, henv, t, environ, found); start.Why == "" && !start.Absent {
			return r.runNative(ctx, henv, t, args, environ, found, start, back)
		}
	}
	if t.Mode != wire.ModeRun {
		return wouldAct(), nil
	}
	return nil, ctx.Err()
}

// startup tells whether the shell and the interpreter would add anything to the Python module that a
// native one replaces, or whether that module is of an unknown version.
func (r *runner) startup(ctx context.Context, henv *subtask.Env, t *wire.Task, environ []string, found discovery) *python.Startup {
	if t.Python == nil || builtin(t.Module) == "async_status" { // it reads what the agent wrote, as the agent's user
		return &python.Startup{}
	}
	defer stopwatch.Begin(ctx, stopwatch.HostPython, stopwatch.InterpreterCheck).End()
	launch := launchOf(henv.Environ, t)
	request := python.Request{Interpreter: found.executable(), Environ: environ, Cwd: henv.Cwd, Launch: launch, Core: t.Python.Core}
	start := r.python(henv).Inspect(ctx, &request)
	if start.Why != "" && !start.Absent && t.Python.CoreInterpreter != "" {
		request.Interpreter = t.Python.CoreInterpreter
		if core := r.python(henv).Inspect(ctx, &request); core.Why == "" {
			start = core
		}
	}
	switch {
	case start.Missing && !found.asked && search(ctx, t, launch).Found: // a mistake, not a host without Python
		return &python.Startup{Why: "the configured interpreter does not exist"}
	case start.Why == "" && unknownCore(t) != "":
		return &python.Startup{Why: unknownCore(t)}
	case start.Why == "" && t.Python.NoFile > 0 && runsCommand(t) && t.Python.NoFile != inheritedFileLimit():
		return &python.Startup{Why: "python_module_rlimit_nofile is set"}
	}
	return start
}

// unknownCore says why the Python modules may differ from all that native modules reproduce. It is
// empty for a known version of ansible-core.
func unknownCore(t *wire.Task) string {
	if core, _ := value.Text(taskOption(t, "version")); compat.TooNew(core) {
		return "ansible-core " + core + " is newer than the native module"
	}
	return ""
}

// runsCommand reports whether the module's work is to run the user's own command.
func runsCommand(t *wire.Task) bool {
	name := builtin(t.Module)
	return name == "command" || name == "shell"
}

// inheritedFileLimit is how many files a child process may open. The Go runtime has raised this process's own limit.
var inheritedFileLimit = sync.OnceValue(func() int64 {
	out, _ := exec.CommandContext(context.Background(), "/bin/sh", "-c", "ulimit -n").Output()
	n, _ := strconv.ParseInt(strings.TrimSpace(string(out)), 10, 64)
	return n
})

// search runs interpreter discovery although the task names an interpreter.
func search(ctx context.Context, t *wire.Task, launch proc.Launch) python.Discovered {
	return python.Discover(ctx, compat.Of(t.Python.Behavior), "auto_silent", t.Python.Fallback, launch)
}

// discovered reports whether discovery would choose the interpreter, without the help of a profile.
func discovered(ctx context.Context, henv *subtask.Env, t *wire.Task, interpreter string) bool {
	launch := launchOf(henv.Environ, t)
	return launch.Plain() && search(ctx, t, launch).Path == interpreter
}

// runNative runs the module in Go. If that hands the task back, it fills in back and returns nil.
func (r *runner) runNative(ctx context.Context, henv *subtask.Env, t *wire.Task, args *value.Dict, environ []string, found discovery, start *python.Startup, back *pythonRun) (*wire.Outcome, error) {
	short := builtin(t.Module)
	env := r.env(henv, t, environ)
	env.Python, env.NoPython, env.NoInterpreter = found.executable(), env.NoPython || start.Absent, start.Absent
	env.PythonMinor = start.Minor
	if start.NoLocale { // as AnsibleModule does
		l := env.Parsable(ctx)
		env.Environ = (&proc.Launch{Login: environ, Vars: []string{"LANG=" + l, "LC_ALL=" + l, "LC_MESSAGES=" + l}}).Environ()
	}
	if start.Why != "" && !start.Absent {
		env.Warn("The module ran without its interpreter, although %s. ansible-core was not found on the controller; run `volant setup` to install it.", start.Why)
	}
	res, err := modules.Lookup(short)(ctx, env, args.Clone())
	var h *native.HandBackError
	switch isBack := errors.As(err, &h); {
	case env.Refused || isBack && env.ReadOnly: // whatever the module made of that
		return wouldAct(), nil
	case isBack:
		back.why, back.logged, back.absent, back.replay = h.Reason, env.Logged, start.Absent, h.Replay
		return nil, nil
	case err != nil:
		return nil, err
	}
	res.Set("_ansible_parsed", true)
	return &wire.Outcome{Result: wire.Dict{Dict: res}, Path: "native", ReadOnly: modules.ReadsAhead(short) && !env.Acted}, nil
}
