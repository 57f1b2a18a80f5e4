package plugins

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"volant/actions"
	"volant/controller/project/lang/template"
	"volant/internal/fileio"
	"volant/internal/lazyregexp"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
	"volant/stage"
)

// Action returns an action plugin in Python by the full name of an action, of a
// project (ansible.legacy.NAME) or a collection, or of a module whose collection
// says which action does it. Those of ansible-core itself are in package actions.
func (h *Helper) Action(resolved string) (actions.Spec, bool) {
	name := ""
	if h.opt.Handler != nil {
		name = h.opt.Handler(resolved)
	}
	if name == "" {
		name = resolved
	}
	name, file := h.actionName(name)
	if file == "" {
		return actions.Spec{}, false
	}
	return actions.Spec{Async: true, Once: h.bypassesHostLoop(file), Run: func(ctx context.Context, r *actions.Run) (actions.Result, error) {
		return h.run(ctx, r, name)
	}, RawParams: func(ctx context.Context) (bool, error) { return h.takesRawParams(ctx, name) }}, true
}

// takesRawParams reports whether the class of an action plugin sets supports_raw_params.
func (h *Helper) takesRawParams(ctx context.Context, name string) (bool, error) {
	v, err := h.callApart(ctx, value.DictOf("op", "raw_params", "name", name), nil)
	return v == true, err
}

// actionName returns the name that ansible-core's loader knows the plugin by, and its file.
// file is "" if there is no such plugin.
func (h *Helper) actionName(resolved string) (name, file string) {
	if name, isLegacy := strings.CutPrefix(resolved, "ansible.legacy."); isLegacy {
		h.mu.Lock()
		defer h.mu.Unlock()
		if strings.ContainsAny(name, "./") {
			return "", ""
		}
		for _, dir := range h.dirs {
			if file := filepath.Join(dir, "action_plugins", name+".py"); isFile(file) {
				return name, file
			}
		}
		for _, dir := range h.opt.Configured["action"] {
			if file := filepath.Join(dir, name+".py"); isFile(file) {
				return name, file
			}
		}
		return "", ""
	}
	parts := strings.SplitN(resolved, ".", 3)
	if len(parts) < 3 || parts[0]+"."+parts[1] == "ansible.builtin" || h.opt.CollectionDir == nil || strings.Contains(parts[2], "/") {
		return "", ""
	}
	dir := h.opt.CollectionDir(parts[0] + "." + parts[1])
	file = filepath.Join(dir, "plugins", "action", strings.ReplaceAll(parts[2], ".", "/")+".py")
	if dir == "" || !isFile(file) {
		return "", ""
	}
	return resolved, file
}

var bypassAttribute = lazyregexp.New(`(?m)^[ \t]+BYPASS_HOST_LOOP\s*=\s*True\b`)

// bypassesHostLoop reports whether the action in a file runs once for all hosts.
func (h *Helper) bypassesHostLoop(file string) bool {
	once, known := h.bypassing.Load(file)
	if !known {
		var source bytes.Buffer
		_ = fileio.CopyFile(&source, file, maxScannedSource) // Python reports what it cannot read
		once = bypassAttribute.Match(source.Bytes())
		h.bypassing.Store(file, once)
	}
	return once == true
}

func isFile(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.Mode().IsRegular()
}

// run runs an action plugin; what it does on the host are sub-tasks of the task.
func (h *Helper) run(ctx context.Context, r *actions.Run, name string) (actions.Result, error) {
	defer stopwatch.Begin(ctx, stopwatch.PythonAction, name).End()
	s, done := h.session(ctx)
	defer done()
	b, end, err := h.bridge(ctx, s, r)
	if err != nil {
		return nil, err
	}
	defer end()
	args, err := codec{view: b.view}.encodeNamed(r.Args)
	if err != nil {
		return nil, err
	}
	_, connection, shell := b.running.PluginTask()
	h.workers.mu.Lock()
	// Otherwise the first worker and then its helper would each load them.
	h.workers.addWarm("bridge action", "shell "+shell, "connection "+connection)
	h.workers.mu.Unlock()
	frame := value.DictOf("op", "action", "name", name, "args", args, "task", b.task())
	if c, ok := r.Controller.(gatekeeper); ok {
		frame.Set("read_only", c.MustNotChange())
	}
	v, err := b.view.call(ctx, "", frame, textsOfArgs(r), b.serve)
	if b.fatal != nil {
		return nil, b.fatal
	}
	if err != nil && b.gone != nil {
		return nil, b.gone
	}
	if err != nil {
		return nil, explainTask(err, r, value.Repr(name)+" action")
	}
	return b.outcome(v)
}

// gatekeeper is the controller's side of a task, which decides what an action plugin may do in a
// run that must change nothing. readonly.py asks it.
type gatekeeper interface {
	MustNotChange() bool
	Admit(command string) bool
}

// scratchHost is a host that can keep the temporary files of an action out of the run's changes.
type scratchHost interface {
	BeginScratch() (end func())
}

// scoped is the controller's side of a task, which gives action plugins their variables.
type scoped interface {
	PluginScope() (s *template.Scope, done func(untrusted bool))
}

// bridge begins an action. The caller calls end.
func (h *Helper) bridge(ctx context.Context, s *session, r *actions.Run) (b *bridge, end func(), err error) {
	c, task, err := runningOf(r)
	if err != nil {
		return nil, nil, err
	}
	scope, done := c.PluginScope()
	w := &view{s: s, out: scope.Outside(), sink: template.SinkOf(scope)}
	w.out.ReadEnvironment()
	w.noteSecrets()
	earlier := s.tainted // the plugin may have kept a host's text from then
	return &bridge{ctx: ctx, r: r, view: w, running: task}, func() { done(earlier || w.untrusted) }, nil
}

// textsOfArgs sorts the texts in the arguments of a task.
func textsOfArgs(r *actions.Run) *ownTexts {
	own := textsOf()
	for k, v := range r.Args.All() {
		name, _ := value.Text(k)
		if r.Marked(name) {
			own.add(v, false, 0)
		} else {
			own.keep(v)
		}
	}
	return own
}

// outcome is the result of an action plugin, or the failure it raised.
func (b *bridge) outcome(v any) (actions.Result, error) {
	d, _ := v.(*value.Dict)
	res, _ := d.Lookup("result").(*value.Dict)
	if res == nil {
		return nil, errors.New("the action plugin did not return a dict")
	}
	if diff, ok := d.Lookup("diff").(bool); ok && diff != b.r.Diff {
		b.running.PluginSetDiff(diff)
	}
	if text, ok := res.Str("exception"); ok && b.exceptions[text] != nil {
		res.Set("exception", b.exceptions[text])
	}
	if len(b.exceptions) > 0 {
		b.describeExceptions(res)
	}
	if msg, skipped := d.Str("skip"); skipped {
		return nil, &actions.Skip{Msg: msg, Result: res}
	}
	if chain, failed := d.Lookup("fail").(*value.List); failed {
		err := exceptions(chain.Items)
		return nil, &actions.Failure{Msg: err.Error(), Result: res, Cause: errors.Unwrap(err), During: d.Bool("during")}
	}
	return res, nil
}

// describeExceptions replaces the texts that stand for exceptions in the results of modules that a
// plugin has put into its own.
func (b *bridge) describeExceptions(v any) {
	switch v := v.(type) {
	case *value.List:
		for _, item := range v.Items {
			b.describeExceptions(item)
		}
	case *value.Dict:
		for _, item := range v.All() {
			b.describeExceptions(item)
		}
		if text, ok := v.Str("exception"); ok && b.exceptions[text] != nil {
			v.Set("exception", "(traceback unavailable)")
		}
	}
}

// bridge gives an action plugin its host.
type bridge struct {
	ctx  context.Context //nolint:containedctx // of the one action it serves
	r    *actions.Run
	view *view

	running running

	fatal error // a sub-task is lost
	// gone is the error of the last request if it did not reach the host. A plugin may catch
	// that and try again, as iptables_state does until the host has rolled back.
	gone error
	// exceptions are those of modules' results, by the text that stands for
	// them while the plugin has them.
	exceptions map[string]any
}

// shown is a module's result as the plugin gets it.
func (b *bridge) shown(res actions.Result, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	exc, ok := res.Get("exception")
	if _, isText := value.Text(exc); !ok || isText || exc == nil {
		return res, nil
	}
	if b.exceptions == nil {
		b.exceptions = map[string]any{}
	}
	name := "(exception " + strconv.Itoa(len(b.exceptions)+1) + " of a module)"
	b.exceptions[name] = exc
	res = res.Clone()
	res.Set("exception", name)
	return res, nil
}

func (b *bridge) serve(frame *value.Dict) *value.Dict {
	switch frame.Lookup("ask") {
	case "module", "raw", "put", "get", "reset":
		b.view.s.tainted = true // by the host's answer, or by its error
	case "describe":
		return b.describe(frame)
	case "login":
		return b.login(frame)
	case "secrets", "admit":
	default:
		return b.view.answer(frame)
	}
	v, err := b.serveHost(frame)
	if err == nil {
		v, err = encode(v, 0)
	}
	if errors.As(err, new(*actions.Unreachable)) {
		b.gone = err
		return value.DictOf("error", err.Error(), "unreachable", true)
	}
	b.gone = nil
	if err != nil {
		if errors.Is(err, actions.ErrLost) {
			b.fatal = err
		}
		return refusal(err.Error())
	}
	return value.DictOf("value", v)
}

// stagedFile stands in a command for the path of a file that is sent with it.
const stagedFile = "VOLANT_STAGED_FILE"

// done does what the plugin asks for.
func (b *bridge) done(frame *value.Dict) (any, error) {
	word := func(key string) string { s, _ := frame.Str(key); return s }
	if host, ok := b.r.Host.(scratchHost); ok && frame.Bool("scratch") {
		defer host.BeginScratch()()
	}
	switch c := b.r.Controller; word("ask") {
	case "admit":
		keeper, ok := c.(gatekeeper)
		return ok && keeper.Admit(word("cmd")), nil
	case "secrets":
		return nil, b.takeSecrets(frame)
	case "module":
		got, err := decode(frame.Lookup("args"), 0)
		if err != nil {
			return nil, err
		}
		args, ok := got.(*value.Dict)
		if !ok {
			return nil, errors.New("the module arguments are not a dict")
		}
		run := b.r.Host.Module
		if frame.Bool("background") {
			run = b.r.Host.Job
		}
		return b.shown(run(b.ctx, word("name"), args))
	case "raw":
		if !frame.Has("stdin") {
			return b.r.Host.Raw(b.ctx, word("cmd"), word("executable"))
		}
		data, err := base64.StdEncoding.DecodeString(word("stdin"))
		if err != nil {
			return nil, fmt.Errorf("decoding the standard input of a command: %w", err)
		}
		src := c.Content(data)
		src.Arg = stagedFile
		return b.r.Host.Raw(b.ctx, "exec <"+stagedFile+"\n"+word("cmd"), word("executable"), src.File)
	case "put":
		src, err := c.Open(word("path"), false)
		if err != nil {
			return nil, err
		}
		src.Arg = stagedFile
		res, err := b.r.Host.Raw(b.ctx, "cat "+stagedFile+" > "+shlex.Quote(word("dest")), "", src.File)
		if err != nil {
			return nil, err
		}
		if rc, _ := value.ToInt(res.Lookup("rc")); rc != 0 {
			text, _ := res.Str("stderr")
			return nil, errors.New("failed to transfer file to " + word("dest") + ":\n" + text)
		}
		return nil, nil
	case "get":
		sink, err := newDownload(word("dest"))
		if err != nil {
			return nil, err
		}
		if err = b.r.Host.Get(b.ctx, word("path"), sink); errors.Is(err, actions.ErrAgentless) {
			_ = sink.Close(err) // removes the empty file
		}
		return nil, err
	case "reset":
		return nil, b.r.Host.Reset(b.ctx, 0)
	}
	return nil, errors.New("the Python plugin helper sent an unsupported request")
}

// download is a file fetched for a plugin: it is there once it is whole.
type download struct {
	*os.File
	dest string
}

var _ stage.Sink = (*download)(nil)

func newDownload(dest string) (*download, error) {
	f, err := os.CreateTemp(filepath.Dir(dest), ".volant-")
	if err != nil {
		return nil, err
	}
	return &download{f, dest}, nil
}

// Close implements stage.Sink.
func (d *download) Close(err error) error {
	if e := d.File.Close(); err == nil {
		err = e
	}
	if err == nil {
		err = os.Rename(d.Name(), d.dest)
	}
	if err != nil {
		_ = os.Remove(d.Name())
	}
	return err
}

// Restart implements stage.Restarter.
func (d *download) Restart() error {
	if _, err := d.Seek(0, 0); err != nil {
		return err
	}
	return d.Truncate(0)
}
