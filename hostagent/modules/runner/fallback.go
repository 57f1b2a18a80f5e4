package runner

import (
	"context"
	"errors"
	"fmt"

	"volant/controller/compat"
	"volant/hostagent/modules"
	"volant/hostagent/modules/native"
	"volant/hostagent/proc"
	"volant/hostagent/python"
	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/wire"
)

// choose runs the module in Go. The Python module runs if there is none, if it hands the task back,
// or if the shell or the interpreter may add something to a module.
func (r *runner) choose(ctx context.Context, henv *subtask.Env, t *wire.Task, args *value.Dict, environ []string, found discovery) (*wire.Outcome, error) {
	var run pythonRun
	_, inGo := modules.Table[builtin(t.Module)]
	sent := t.Python != nil && t.Python.File != ""
	if inGo = inGo && t.Native; inGo {
		start := r.startup(ctx, henv, t, environ, found)
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if start.Why == "" || start.Absent || !sent {
			if out, err := r.runNative(ctx, henv, t, args, environ, found, start, &run); out != nil || err != nil {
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
		const cure = "and the controller has no ansible-core to send. `volant setup` installs one there."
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
		if out, err := r.runNative(ctx, henv, t, args, environ, discovery{}, &python.Startup{}, &run); out != nil || err != nil {
			return out, err
		}
	}
	return out, err
}

// startup tells whether the shell and the interpreter would add anything to the Python module that a
// native one replaces, or whether that module is of an unknown version.
func (r *runner) startup(ctx context.Context, henv *subtask.Env, t *wire.Task, environ []string, found discovery) *python.Startup {
	if t.Python == nil || builtin(t.Module) == "async_status" { // it reads what the agent wrote, as the agent's user
		return &python.Startup{}
	}
	start := r.python(henv).Inspect(ctx, &python.Request{Interpreter: found.Path, Environ: environ, Cwd: henv.Cwd, Launch: launchOf(henv.Environ, t)})
	if why := unknownCore(t); why != "" && start.Why == "" {
		return &python.Startup{Why: why}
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
		l := env.Parsable(ctx)
		env.Environ = (&proc.Launch{Login: environ, Vars: []string{"LANG=" + l, "LC_ALL=" + l, "LC_MESSAGES=" + l}}).Environ()
	}
	if start.Why != "" && !start.Absent {
		env.Warn("The module ran without its interpreter, although %s. The controller has no ansible-core; `volant setup` installs one.", start.Why)
	}
	res, err := modules.Table[short](ctx, env, args.Clone())
	var h *native.HandBackError
	switch isBack := errors.As(err, &h); {
	case env.Refused || isBack && env.ReadOnly: // whatever the module made of that
		return wouldAct(), nil
	case isBack:
		back.why, back.logged = h.Reason, env.Logged
		return nil, nil
	case err != nil:
		return nil, err
	}
	res.Set("_ansible_parsed", true)
	return &wire.Outcome{Result: wire.Dict{Dict: res}, Path: "native", ReadOnly: modules.ReadsFirst[short] && !env.Acted}, nil
}
