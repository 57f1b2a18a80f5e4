package runner

import (
	"context"
	"errors"

	"volant/hostagent/proc"
	"volant/hostagent/python"
	"volant/hostagent/subtask"
	"volant/internal/pyshim"
	"volant/internal/stopwatch"
	"volant/wire"
)

// resolveShim adds the Python behind the module's interpreter to found, if that interpreter is the
// shim of a version manager. found.Path stays, because it becomes a fact.
func (r *runner) resolveShim(ctx context.Context, henv *subtask.Env, t *wire.Task, found discovery) discovery {
	if r.opt.Shims == nil || t.NoFastPaths || t.Python == nil {
		return found
	}

	program := found.Path
	if t.Python.File != "" {
		if t.Python.Style != python.StylePython {
			return found
		}
		program = interpreter(t.Python, found.Path)
	}

	launch := launchOf(henv.Environ, t)
	request := python.Request{Interpreter: program, Environ: launch.Environ(), Cwd: henv.Cwd, Launch: launch}
	shim, dir := request.Shim()
	if shim == nil {
		return found
	}

	defer stopwatch.Begin(ctx, stopwatch.HostPython, stopwatch.InterpreterCheck).End()
	resolved, err := r.opt.Shims.Resolve(ctx, shim, dir, request.Environ)
	found.resolved = resolved // nil after an error, so the module starts through the shim
	found.inactive = errors.Is(err, pyshim.ErrInactive)
	return found
}

// executable returns the interpreter to start.
func (d discovery) executable() string {
	if d.resolved != nil {
		return d.resolved.Path
	}
	return d.Path
}

// launch is launchOf with the variables that a resolved shim would have set.
func (d discovery) launch(login []string, t *wire.Task) proc.Launch {
	launch := launchOf(login, t)
	if d.resolved != nil {
		launch.Login = d.resolved.Environ(launch.Login)
		launch.Vars = d.resolved.Environ(launch.Vars)
	}
	return launch
}
