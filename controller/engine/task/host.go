package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"volant/actions"
	"volant/controller/link/fleet"
	"volant/controller/link/reach"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/union"
	"volant/controller/report/record"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
	"volant/stage"
	"volant/wire"
)

// managedHost is the managed host of one item: what an action calls.
type managedHost struct {
	*item
	sent      uint32        // sub-tasks sent for this attempt
	target    *reach.Target // as decided
	transport Transport
	release   func() // of pipes.use; nil for none
	agentless bool   // connecting showed that no agent can run on the host
	started   bool   // a sub-task may have run, if only before the run was resumed
	continued bool   // the executor served an action that had started with the agent
	// interpreterFound is the interpreter that the last sub-task discovered, nil when it
	// was named.
	interpreterFound *wire.Interpreter
	// thenResult is the result of what followed in the last sub-task, nil when nothing did.
	thenResult *value.Dict
	undoReply  *wire.UndoReply // of the last sub-task
	undoPlay   record.PlayRef  // of the login that an undo repeats
	portMoved  bool            // see connectLogin
	readAhead  bool            // the last answer was read ahead
	firstSent  time.Time       // of its sub-tasks, also those that were read ahead
	scratch    bool            // see BeginScratch
	noUndo     string          // why the sub-tasks keep no undo data; "" if they do
	noTree     bool            // directories are copied entry by entry
	polled     *polledJob      // nil unless the action has made an async job that is polled
	// destinations are the files that a copy manages, if the run tracks them.
	destinations []string
	// resolving is the time that finding the modules of the next sub-task took.
	resolving time.Duration
	// connecting is the time that the sub-task waited for the first link to its host.
	connecting time.Duration
}

var (
	_ actions.TreeHost = (*managedHost)(nil)
	_ actions.StatHost = (*managedHost)(nil)
	_ actions.ModeHost = (*managedHost)(nil)
)

// rawModule runs a command line without Python.
const rawModule = "ansible.builtin.raw"

// Facts implements actions.Host.
func (h *managedHost) Facts() *value.Dict {
	return h.runner.opt.Store.Facts(h.targetName())
}

// Module runs a module on the host. It implements actions.Host.
func (h *managedHost) Module(ctx context.Context, name string, args *value.Dict, files ...stage.File) (actions.Result, error) {
	return h.module(ctx, name, args, false, files)
}

// Job implements actions.Host.
func (h *managedHost) Job(ctx context.Context, name string, args *value.Dict, files ...stage.File) (actions.Result, error) {
	return h.module(ctx, name, args, true, files)
}

func (h *managedHost) module(ctx context.Context, name string, args *value.Dict, job bool, files []stage.File) (actions.Result, error) {
	req, err := h.request(ctx, name, args, files)
	if err != nil {
		return nil, err
	}
	if p := asPackageTask(h, req, job); p != nil {
		return p.run(ctx)
	}
	if job {
		h.asTaskJob(ctx, req)
	}
	return h.answer(ctx, req)
}

// answer sends a module's sub-task and completes its result.
func (h *managedHost) answer(ctx context.Context, req *fleet.Request) (actions.Result, error) {
	res, err := h.send(ctx, req)
	if err != nil {
		return nil, err
	}
	if p := req.Task.Python; p != nil && p.Profile != "" {
		for k, v := range res.Clone().All() {
			res.Set(k, mapValues(v, value.UnwrapTime, 0))
		}
	}
	if err := h.checked(res); err != nil {
		return nil, err
	}
	h.discovered(res)
	h.dropInvocation(ctx, res)
	return res, nil
}

// StatThen implements actions.StatHost.
func (h *managedHost) StatThen(ctx context.Context, args *value.Dict, next actions.Then) (stat, then actions.Result, err error) {
	req, err := h.request(ctx, "ansible.legacy.stat", args, nil)
	if err != nil {
		return nil, nil, err
	}
	if next.Same.Len()+next.Differs.Len() > 0 && !h.runner.noFastPaths && h.builtins("ansible.legacy.copy", "ansible.legacy.file") { // else it is a stat like any
		req.Task.Then = &wire.Then{Checksum: next.Checksum, Same: wire.Dict{Dict: next.Same}, Differs: wire.Dict{Dict: next.Differs}}
		req.Later = next.File
	}
	if stat, err = h.answer(ctx, req); err != nil {
		return nil, nil, err
	}
	if then = h.thenResult; then != nil {
		if err := h.checked(then); err != nil {
			return nil, nil, err
		}
		h.discovered(then)
		h.dropInvocation(ctx, then)
	}
	return stat, then, nil
}

// builtins reports whether the names stand for ansible-core's own modules.
func (h *managedHost) builtins(names ...string) bool {
	for _, name := range names {
		if mod, err := h.resolve(name); err != nil || mod != nil && !mod.Builtin {
			return false
		}
	}
	return true
}

// request is a module's sub-task.
func (h *managedHost) request(ctx context.Context, name string, args *value.Dict, files []stage.File) (*fleet.Request, error) {
	if err := actions.Sendable(name, args); err != nil {
		return nil, err
	}
	req := &fleet.Request{Files: files}
	t := &req.Task
	t.Module = name
	t.Args = wire.Dict{Dict: args}
	if actions.Own(name) { // it takes no Python
		t.Native, t.Options, t.Environment = true, wire.Dict{Dict: h.options(ctx, name)}, h.keywords.environment
		t.Check = h.keywords.check
		return req, nil
	}
	span := stopwatch.Begin(ctx, stopwatch.Union, "")
	defer span.End()
	begin := time.Now()
	mod, err := h.resolve(name)
	if err != nil {
		return nil, err
	}
	diff, err := readOnlyItem{h.item}.admitModule(ctx, name, mod, args)
	if err != nil {
		return nil, err
	}
	t.Native, t.Python = true, &wire.Python{} // facts tell of Python without an ansible-core, too
	if mod != nil {
		t.Module = mod.Name
		t.Native = mod.Builtin || mod.NativeIfUnchanged
		if t.Python, err = h.runner.opt.Modules.Python(mod); err != nil {
			return nil, err
		}
		req.Union = h.runner.opt.Modules
		for _, d := range mod.Deprecations {
			h.Deprecated(h.Task.WithOrigin(d, h.runner.opt.Behavior))
		}
	}
	h.resolving += time.Since(begin)
	span.End()
	if err := h.interpreter(ctx, t.Python); err != nil {
		return nil, err
	}
	preparePython(t)
	if _, err := h.shell(ctx); err != nil {
		return nil, err
	}
	t.Options = wire.Dict{Dict: h.options(ctx, name)} // modules name themselves as they were called
	t.Check, t.Diff = h.keywords.check, diff
	t.Environment = h.keywords.environment
	return req, nil
}

// resolve finds the file that a module name stands for; nil when there is no
// ansible-core and only natives can run.
func (h *managedHost) resolve(name string) (*union.Module, error) {
	if h.runner.opt.Modules == nil {
		return nil, nil
	}
	m, err := h.runner.opt.Modules.Resolve(name, h.unionScope())
	if errors.Is(err, union.ErrNotFound) {
		return nil, fmt.Errorf("The module %s was not found in configured module paths", name) //nolint:staticcheck // shown to users
	}
	if err == nil && h.runner.opt.Read != nil && m.Path != "" && !strings.HasPrefix(m.Name, "ansible.builtin.") {
		h.runner.opt.Read(m.Path, func() [32]byte { return m.Hash })
		h.used.add(m.Hash)
	}
	return m, err
}

func (x *HostTask) unionScope() union.Scope { return x.runner.opt.Names.Scope(x.collections()) }

// options are ansible-core's _ansible_ arguments of a module. They are shared
// between hosts and not to be changed.
func (h *managedHost) options(ctx context.Context, name string) *value.Dict {
	return h.runner.moduleOptions.of(h.optionsKey(ctx, name), h.runner)
}

func (h *managedHost) optionsKey(ctx context.Context, name string) moduleOptions {
	shell, _ := h.shell(ctx) // request and Raw report the error
	k := moduleOptions{name: name, shell: shell, noLog: h.keywords.noLog || h.runner.opt.Config != nil && h.quiet(ctx)}
	k.invocation = h.keepsInvocation(ctx)
	k.remoteTmp, k.facility = h.remoteTmp(ctx), h.ownText(ctx, "ansible_syslog_facility")
	if h.runner.opt.Config != nil {
		k.logInfo = cmp.Or(h.connText(ctx, "ansible_target_log_info"), h.runner.opt.Config.String("TARGET_LOG_INFO"))
	}
	return k
}

// quiet reports whether modules must not log their arguments on the host.
func (h *managedHost) quiet(ctx context.Context) bool {
	if v, ok := h.connVar(ctx, "ansible_no_target_syslog"); ok {
		b, _ := playbook.ToBool(v)
		return b
	}
	return h.runner.opt.Config.Bool("DEFAULT_NO_TARGET_SYSLOG")
}

// shell is the executable that starts modules and command lines on the host.
func (h *managedHost) shell(ctx context.Context) (string, error) {
	shell, err := h.reached(ctx).Text(ctx, "ansible_shell_executable")
	return cmp.Or(shell, h.runner.shell()), err
}

// rawShell returns the shell of a command line. Without become, the raw action does not use the shell
// executable: its line goes to the connection, which over SSH means the user's login shell.
func (h *managedHost) rawShell(ctx context.Context) (shell string, login bool, err error) {
	if shell, err = h.shell(ctx); err != nil || actions.Short(h.resolved) != "raw" {
		return shell, false, err
	}
	t, err := h.resolveTarget(ctx)
	if err != nil || t.Become != nil {
		return shell, false, err
	}
	program, _, _ := strings.Cut(h.runner.shell(), " ")
	return program, !t.Local, nil
}

// shell is the setting executable.
func (r *Runner) shell() string {
	if r.opt.Config == nil {
		return "/bin/sh"
	}
	return cmp.Or(r.opt.Config.String("DEFAULT_EXECUTABLE"), "/bin/sh")
}

// Raw implements actions.Host.
func (h *managedHost) Raw(ctx context.Context, cmd, executable string, files ...stage.File) (actions.Result, error) {
	args := value.DictOf("_raw_params", cmd)
	options := h.optionsKey(ctx, rawModule)
	if executable == "" {
		var err error
		if executable, options.loginShell, err = h.rawShell(ctx); err != nil {
			return nil, err
		}
	}
	if executable != "/bin/sh" {
		args.Set("executable", executable)
	}
	req := &fleet.Request{Files: files}
	req.Task.Module, req.Task.Native = rawModule, true
	req.Task.Args = wire.Dict{Dict: args}
	req.Task.Options = wire.Dict{Dict: h.runner.moduleOptions.of(options, h.runner)}
	if len(files) > 0 {
		req.Task.Environment = h.keywords.environment
	}
	got, err := h.send(ctx, req)
	if err != nil {
		return nil, err
	}
	return answered(got)
}

// Get implements actions.Host.
func (h *managedHost) Get(ctx context.Context, path string, sink stage.Sink) error {
	req := &fleet.Request{Sink: sink}
	req.Task.Module, req.Task.Native = wire.GetModule, true
	req.Task.Args = wire.Dict{Dict: value.DictOf("path", path)}
	req.Task.Options = wire.Dict{Dict: value.NewDict(0)}
	res, err := h.send(ctx, req)
	if err != nil {
		return err
	}
	if value.Truth(res.Lookup("failed")) {
		msg, _ := res.Str("msg")
		return errors.New(msg)
	}
	return nil
}

// Tree implements actions.TreeHost.
func (h *managedHost) Tree(ctx context.Context, args *value.Dict, files ...stage.File) (ans actions.TreeAnswer, err error) {
	if h.noTree || h.runner.noFastPaths || !h.builtins("ansible.legacy.copy", "ansible.legacy.file", "ansible.legacy.stat") {
		return ans, actions.ErrNoTree
	}
	req := &fleet.Request{Files: files}
	t := &req.Task
	t.Module, t.Native = wire.TreeModule, true
	t.Args = wire.Dict{Dict: args}
	t.Options = wire.Dict{Dict: h.options(ctx, wire.TreeModule)}
	t.Check, t.Environment = h.keywords.check, h.keywords.environment
	if h.runner.opt.Modules != nil { // the agent declines where the interpreter may add something to a module
		t.Python = &wire.Python{}
		if err := h.interpreter(ctx, t.Python); err != nil {
			return ans, err
		}
	}
	res, err := h.send(ctx, req)
	var f *wire.Fault
	if errors.As(err, &f) && f.Code == wire.FaultModule {
		h.noTree = true // the agent declined
		return ans, actions.ErrNoTree
	}
	if err != nil {
		return ans, err
	}
	done, ok := res.Lookup("done").(int64)
	if !ok {
		return ans, errors.New("the host did not report how many files of the directory it processed")
	}
	ans.Done, ans.Changed = int(done), res.Bool("changed")
	if failed, ok := res.Lookup("result").(*value.Dict); ok {
		if err := h.checked(failed); err != nil {
			return ans, err
		}
		failed.Set("failed", true)
		ans.Failed = failed
	}
	return ans, nil
}

// Reset implements actions.Host.
func (h *managedHost) Reset(ctx context.Context, connectTimeout time.Duration) error {
	t, err := h.resolveTarget(ctx)
	if err != nil {
		return h.explainNoAgent(err)
	}
	if t.Local || h.runner.opt.Transport == nil {
		return nil
	}
	t.Fleet.SSH.Timeout = cmp.Or(connectTimeout, t.Fleet.SSH.Timeout)
	h.runner.opt.Transport.Reset(ctx, t.Fleet)
	h.runner.opt.Ahead.Acted()
	h.transport = nil
	return nil
}
