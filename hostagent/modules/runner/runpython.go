package runner

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"volant/controller/project/compat"
	"volant/hostagent/python"
	"volant/hostagent/subtask"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
	"volant/internal/route"
	"volant/internal/stopwatch"
	"volant/wire"
)

// joining keeps two sub-tasks from joining the same directory at once.
var joining sync.Mutex

// joinOnce makes an extra directory ready for its base, once.
func joinOnce(base, extra string) error {
	mark := filepath.Join(extra, "ansible", "__init__.py")
	if _, err := os.Stat(mark); err == nil {
		return nil
	}
	joining.Lock()
	defer joining.Unlock()
	if _, err := os.Stat(mark); err == nil {
		return nil
	}
	return python.Join(base, extra)
}

// pythonRun is what the runner and runPython tell each other besides the task and its outcome.
type pythonRun struct {
	why           string         // the native module handed the task back
	logged        bool           // it left the line in the host's log
	absent        bool           // it did so although the host has no usable Python
	noInterpreter bool           // see python.Output
	replay        *python.Replay // of requests that it sent
}

func (r *runner) runPython(ctx context.Context, henv *subtask.Env, t *wire.Task, args *value.Dict, environ []string, found discovery, back *pythonRun) (*wire.Outcome, error) {
	base, err := henv.Layout(ctx, t.Python.Base)
	if err != nil {
		return nil, err
	}
	extra, err := henv.Layout(ctx, t.Python.Extra)
	if err != nil {
		return nil, err
	}
	if t.Python.Style == python.StylePython {
		if err := joinOnce(base, extra); err != nil {
			return nil, err
		}
	}
	interp := interpreter(t.Python, found.Path)
	if found.resolved != nil {
		interp = found.resolved.Path
	}
	req := &python.Request{
		Name: builtin(t.Module), FQN: t.Python.FQN, File: t.Python.File, Style: int(t.Python.Style), Args: internalArgs(henv, t, args),
		Interpreter: interp, BaseDir: base, BaseHash: t.Python.Base.String(), ExtraDir: extra,
		Environ: environ, Cwd: henv.Cwd, Umask: henv.Umask, TempDir: henv.Staging(), MaxFiles: t.Python.NoFile,
		Logged: back.logged, Secrets: t.Secrets, Registered: t.Registered, Censor: censors(t), Launch: found.launch(henv.Environ, t), NewProcess: t.NoFastPaths || r.opt.OneTask || t.Python.Extensions != "",
		MaxMemory: r.opt.Memory, Core: t.Python.Core, Profile: t.Python.Profile, Extensions: t.Python.Extensions, Replay: back.replay,
	}
	if !lacksInterpreter(req) {
		if err := describeModule(r.env(henv, t, environ), t, args, filepath.Join(extra, t.Python.File)); err != nil {
			return nil, err
		}
	}
	starting := stopwatch.Begin(ctx, stopwatch.HostPython, "interpreter")
	out, err := r.python(henv).Run(ctx, req, henv.Forked, nil)
	starting.End()
	if err != nil {
		return nil, err
	}
	res := python.Parse(out, interp)
	if back.replay != nil {
		back.replay.AddElapsed(res)
	}
	if r.opt.KeepStderr && len(out.Stderr) > 0 && res.Bool("_ansible_parsed") {
		res.Set("stderr", string(out.Stderr))
	}
	if msg, ok := res.Str("msg"); ok && back.absent && !res.Bool("_ansible_parsed") {
		res.Set("msg", msg+" The module "+builtin(t.Module)+" needs Python for this task: "+back.why+".")
	}
	back.noInterpreter = out.NoInterpreter
	path := route.Route{Way: route.Python}
	switch {
	case back.why != "":
		path.Detour, path.Why = route.HandedBack, back.why
	case out.Why != "":
		path.Detour, path.Why = route.NewProcess, out.Why
	case t.NoFastPaths:
		path.Detour, path.Why = route.NewProcess, "fast paths are off"
	}
	o := &wire.Outcome{Result: wire.Dict{Dict: res}, Path: path.String()}
	o.Timings.Work = int64(out.Work)
	return o, nil
}

// lacksInterpreter reports whether a module is certain not to start, and so changes nothing.
func lacksInterpreter(req *python.Request) bool {
	literalPath := filepath.IsAbs(req.Interpreter) && shlex.Quote(req.Interpreter) == req.Interpreter
	if !literalPath || !req.Launch.Plain() {
		return false
	}
	_, err := os.Stat(req.Interpreter)
	return errors.Is(err, os.ErrNotExist)
}

// interpreter is what runs the module: the host's Python where its first line
// names python, else what that line says or an override for it.
func interpreter(p *wire.Python, pythonPath string) string {
	words := strings.Fields(p.Shebang)
	if len(words) == 0 {
		if p.Style == python.StylePython {
			return pythonPath
		}
		return ""
	}
	name := filepath.Base(words[0])
	if name == "python" {
		return strings.Join(append([]string{pythonPath}, words[1:]...), " ")
	}
	for _, o := range p.Overrides {
		if o.Name == name {
			return strings.Join(append([]string{o.Value}, words[1:]...), " ")
		}
	}
	return p.Shebang
}

// internalArgs are the module's arguments and the _ansible_ ones.
func internalArgs(henv *subtask.Env, t *wire.Task, args *value.Dict) *value.Dict {
	full := args.Clone()
	if t.Options.Dict != nil {
		for k, v := range t.Options.All() {
			name, _ := value.Text(k)
			if name == "async_dir" { // not a module's business
				continue
			}
			full.Set("_ansible_"+name, v)
		}
	}
	if len(t.Secrets) > 0 && t.Python.Style == python.StylePython { // see python.Request.Secrets
		full.Set("_ansible_no_log", false)
	}
	full.Set("_ansible_check_mode", t.Check)
	full.Set("_ansible_diff", t.Diff)
	full.Set("_ansible_tmpdir", henv.Staging())
	for _, k := range []string{"no_log", "debug", "keep_remote_files"} {
		if !full.Has("_ansible_" + k) {
			full.Set("_ansible_"+k, false)
		}
	}
	if !full.Has("_ansible_tracebacks_for") {
		full.Set("_ansible_tracebacks_for", value.ListOf())
	}
	for _, k := range []string{"_ansible_socket", "_ansible_target_log_info"} {
		full.Set(k, full.Lookup(k))
	}
	if !full.Has("_ansible_module_name") {
		full.Set("_ansible_module_name", builtin(t.Module))
	}
	for _, name := range compat.UnknownArguments(t.Python.Core) {
		full.Delete(name)
	}
	return full
}
