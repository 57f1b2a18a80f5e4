package task

import (
	"context"
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"strings"

	"volant/actions"
	"volant/controller/project/compat"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vault"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/fileio"
	"volant/internal/lfs"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
	"volant/stage"
)

//nolint:gosec // what ansible-core's modules compare

// controllerSide is the controller's side of one item: what an action may use of it.
type controllerSide struct {
	*item
	ctx context.Context //nolint:containedctx // lives as long as one action
}

var _ actions.Controller = (*controllerSide)(nil)

// actionRun is what the item's action is given.
func (it *item) actionRun(ctx context.Context) *actions.Run {
	h := it.useKeywords()
	_, marked, _ := it.vars.Lookup("inventory_hostname")
	t := &actions.Task{
		Behavior: it.runner.opt.Behavior, Masker: it.runner.opt.Masker,
		Home: it.runner.opt.Home, TmpDir: it.runner.opt.TmpDir, Action: it.action, Args: it.args.Dict, RawArgs: it.raw,
		Marked: func(arg string) bool { return it.args.Marked[arg] },
		Chosen: it.mayChoose, SafeName: template.SafeName,
		Fetched: func(path string) bool { return it.runner.opt.Store.Fetched(it.Host, path) },
		Name:    it.Shown.Bare, Check: it.keywords.check, Diff: it.keywords.diff, NoLog: it.keywords.noLog,
		Async: it.keywords.async, Poll: it.keywords.poll, AsyncDir: it.asyncDir(ctx),
		Local: h.Local(ctx), Delegated: it.delegate != "", Delegate: it.delegate, DelegateFacts: it.keywords.delegateFacts,
		Verbosity: it.runner.opt.Verbosity, Env: len(it.keywords.environment) > 0,
		OmitInvocation: !it.keepsInvocation(ctx),
		Hostname:       it.Host, HostnameMarked: marked,
		Defaults: func(module string) *value.Dict {
			resolved, ok, err := it.runner.opt.Loader.Plugins.Action(module, it.collections())
			if err != nil || !ok {
				resolved = module
			}
			s := it.Scope(ctx, it.vars)
			d, _, err := it.defaultArgs(s, resolved)
			if err != nil {
				return value.NewDict(0)
			}
			out, err := s.RenderArgs(d)
			if err != nil {
				return value.NewDict(0)
			}
			it.connUntrusted = it.connUntrusted || s.Saw()
			return out.Dict
		},
	}
	t.Planning = it.try != nil && it.planned.MayChange()
	if strings.HasPrefix(it.Task.Pos.File, "/") {
		t.TaskFile = it.Task.Pos.File
	}
	// Errors are those of the first sub-task: an action may need none.
	if t.Become, _ = h.Becoming(ctx); t.Become {
		t.BecomeUser, _ = h.BecomeUser(ctx)
		t.BecomeMethod, _ = h.BecomeMethod(ctx)
	}
	t.RemoteUser, _ = h.User(ctx)
	if it.runner.opt.Behavior.Has(compat.CallbacksSeeConnection) {
		ev := *it.out.Shown
		ev.Connection, _ = it.reach.Connection(ctx)
		it.out.Shown = &ev
	}
	if cfg := it.runner.opt.Config; cfg != nil {
		if t.MaxDiff = int64(cfg.Int("MAX_FILE_SIZE_FOR_DIFF")); t.MaxDiff <= 0 {
			t.MaxDiff = -1
		}
		t.FactModules = cfg.Strings("FACTS_MODULES")
		t.MergeHashes = cfg.String("DEFAULT_HASH_BEHAVIOUR") == "merge"
		t.NetworkFacts, _ = cfg.Get("CONNECTION_FACTS_MODULES").(*value.Dict)
	}
	t.NetworkOS = func() string { return it.connText(ctx, "ansible_network_os") }
	if v, ok := it.connVar(ctx, "ansible_facts_modules"); ok {
		t.FactModules = playbook.TextList(v)
	}
	if actions.Short(t.Action) == "gather_facts" {
		t.FactsParallel, _ = it.connVar(ctx, "ansible_facts_parallel")
	}
	if len(t.FactModules) == 0 {
		t.FactModules = []string{"smart"}
	}
	return &actions.Run{Task: t, Host: it.host, Controller: &controllerSide{item: it, ctx: ctx}}
}

// Find implements actions.Controller.
func (c *controllerSide) Find(dir, name string) (string, error) {
	if name == "" {
		c.warn(events.Warning{Msg: `Invalid request to find a file that matches a "null" value`})
		return "", c.fileNotFound("", nil)
	}
	// Unlike lookups actions look beside the playbook last only, and once.
	var (
		path  string
		tried []string
		ok    bool
	)
	scope := c.scopeIn(c.ctx, c.vars, c.Task.SearchPath())
	if err := fileio.Await(c.ctx, func() { path, tried, ok = scope.FindFile(dir, name) }); err != nil {
		return "", err
	}
	if ok {
		return path, nil
	}
	return "", c.fileNotFound(name, tried)
}

// fileNotFound is ansible-core's error for a missing controller file.
func (c *controllerSide) fileNotFound(name string, tried []string) error {
	msg := "Could not find file"
	if name != "" {
		msg = fmt.Sprintf("Could not find or access '%s'", name)
	}
	if len(tried) > 0 {
		msg += "\nSearched in:\n\t" + strings.Join(tried, "\n\t")
	}
	msg += " on the Ansible Controller."
	const hint = "If you are using a module and expect the file to exist on the remote, see the remote_src option"
	if c.runner.opt.Behavior.Has(compat.MissingFileHint) {
		return &usererr.Error{Kind: usererr.NotFound, Msg: msg, Help: hint + "."}
	}
	return &usererr.Error{Kind: usererr.NotFound, Msg: msg + "\n" + hint}
}

// Open implements actions.Controller.
func (c *controllerSide) Open(path string, decrypt bool) (actions.Source, error) {
	st, err := os.Stat(path)
	if err != nil {
		return actions.Source{}, err
	}
	if !st.Mode().IsRegular() {
		return actions.Source{}, fmt.Errorf("%s is not a file", path)
	}
	if c.runner.opt.Inputs != nil {
		c.used.addOpened(path)
	}
	hashes := &c.runner.hashes
	if c.runner.noFastPaths {
		hashes = new(fileHashes)
	}
	f, sum, known := hashes.plain(path, st)
	if !known && decrypt && c.runner.vaulted(path) {
		b, _, err := c.runner.opt.Files.Read(path)
		vaultReads{task: c.HostTask}.Decrypted(path, err)
		if e, ok := errors.AsType[*usererr.Error](err); ok && e.Msg == vault.NoSecrets {
			return actions.Source{}, &usererr.Error{Kind: usererr.Parser, Msg: "A vault password or secret must be specified to decrypt " + path}
		}
		if err != nil {
			return actions.Source{}, err
		}
		src := c.Content(b)
		// ansible-core decrypts to a temporary file, whose name and mode it uses.
		src.Path, src.Mode = actions.LocalTmp(c.runner.opt.TmpDir), 0o600
		return src, nil
	}
	if !known {
		if err := lfs.CheckFile(path); err != nil {
			return actions.Source{}, err
		}
		if f, sum, err = hashes.file(path); err != nil {
			return actions.Source{}, err
		}
	}
	if c.runner.opt.Read != nil {
		c.runner.opt.Read(path, func() [32]byte { return f.Hash })
	}
	c.addSource(f.Hash, nil)
	comparedItem{c.item}.noteChecksum(sum)
	return actions.Source{
		File: f, Path: path, Mode: uint32(st.Mode().Perm()), SHA1: sum,
		Data: func() ([]byte, error) { return os.ReadFile(path) },
	}, nil
}

// vaulted reports whether the file begins as an encrypted one does.
func (r *Runner) vaulted(path string) bool {
	var head strings.Builder
	return fileio.CopyFile(&head, path, int64(len(vaultMark))) == nil && head.String() == vaultMark
}

// Content implements actions.Controller.
func (c *controllerSide) Content(b []byte) actions.Source {
	sum := sha1.Sum(b) //nolint:gosec // as above
	file := stage.BytesFile("", "", b)
	c.addSource(file.Hash, b)
	checksum := hex.EncodeToString(sum[:])
	comparedItem{c.item}.noteChecksum(checksum)
	return actions.Source{File: file, SHA1: checksum, Data: func() ([]byte, error) { return b, nil }}
}

// Render implements actions.Controller.
func (c *controllerSide) Render(v any) (any, bool, error) {
	out, marked, err := c.Scope(c.ctx, c.vars).Render(v)
	c.read(marked)
	return out, marked, err
}

// read notes that the action was given what a managed host influenced.
func (c *controllerSide) read(marked bool) { c.untrustedAnswer = c.untrustedAnswer || marked }

// Condition implements actions.Controller.
func (c *controllerSide) Condition(v any) (bool, error) { return c.Conditions(c.ctx, c.vars, []any{v}) }

// TemplateFile implements actions.Controller.
func (c *controllerSide) TemplateFile(path, src, dest string, o actions.TemplateOptions) ([]byte, error) {
	s := c.Scope(c.ctx, c.vars)
	b, marked, err := s.TemplateFile(path, src, template.FileOptions{
		BlockStart: o.BlockStart, BlockEnd: o.BlockEnd, VariableStart: o.VariableStart, VariableEnd: o.VariableEnd,
		CommentStart: o.CommentStart, CommentEnd: o.CommentEnd, NewlineSequence: o.NewlineSequence,
		NoTrimBlocks: !o.TrimBlocks, LstripBlocks: o.LstripBlocks, OutputEncoding: o.OutputEncoding,
	}, value.DictOf("template_destpath", dest))
	c.read(marked)
	c.readers.current.Sends(b)
	return b, err
}

// LoadVars implements actions.Controller.
func (c *controllerSide) LoadVars(path string) (any, bool, error) {
	var (
		vars   any
		marked bool
		err    error
	)
	if err := fileio.Await(c.ctx, func() { vars, marked, err = c.runner.opt.Files.LoadCurrent(path) }); err != nil {
		return nil, false, err
	}
	vaultReads{task: c.HostTask}.loaded(path)
	return vars, marked, err
}

// Var implements actions.Controller.
func (c *controllerSide) Var(name string) (any, bool) {
	v, ok, err := c.VarOrError(name)
	return v, ok && err == nil
}

// RawVar implements actions.Controller.
func (c *controllerSide) RawVar(name string) (any, bool) {
	v, marked, ok := c.vars.Lookup(name)
	c.read(marked)
	return v, ok
}

// Vars implements actions.Controller.
func (c *controllerSide) Vars() []string {
	var names []string
	for n := range c.vars.Names() {
		names = append(names, n)
	}
	return names
}

// VarOrError implements actions.Controller.
func (c *controllerSide) VarOrError(name string) (any, bool, error) {
	v, marked, ok := c.vars.Lookup(name)
	if !ok {
		return nil, false, nil
	}
	out, read, err := c.Scope(c.ctx, c.vars).Render(v)
	c.read(marked || read)
	c.readers.current.Variable(name, out, marked)
	return out, true, err
}

// Resolve implements actions.Controller.
func (c *controllerSide) Resolve(v any) (any, error) {
	s := c.Scope(c.ctx, c.vars)
	out, marked, err := s.Container(v)
	c.read(marked)
	return out, err
}

// Expression implements actions.Controller.
func (c *controllerSide) Expression(source any) (any, error) {
	t, ok := source.(*value.Template)
	if !ok {
		s, _ := source.(string)
		t0 := &usererr.Error{
			Kind: usererr.Template, Class: "TemplateTrustCheckFailedError", Msg: "Encountered untrusted template or expression.", Excerpt: s,
			Help: "Templates and expressions must be defined by trusted sources such as playbooks or roles, not untrusted sources such as module results.",
		}
		return nil, &usererr.Error{Kind: usererr.Template, Msg: varFailed, Cause: t0}
	}
	v, marked, err := c.Scope(c.ctx, c.vars).ExpressionReplacing(t)
	c.read(marked)
	if err != nil && c.ctx.Err() == nil {
		err = &usererr.Error{Kind: usererr.KindOf(err), Msg: varFailed, Pos: t.Pos, Cause: err}
	}
	return v, err
}

const varFailed = "Error while resolving `var` expression."

// Basedir implements actions.Controller.
func (c *controllerSide) Basedir() string { return c.play.Dir }

// RolePath implements actions.Controller.
func (c *controllerSide) RolePath() string {
	if c.Task.Role == nil {
		return ""
	}
	return c.Task.Role.Path
}

// HasModule implements actions.Controller.
func (c *controllerSide) HasModule(name string) bool {
	return c.runner.opt.Modules != nil && c.runner.opt.Modules.Has(name, c.unionScope()) && !c.runner.opt.Names.Rejects(name, c.collections())
}

// Warn implements actions.Controller.
func (c *controllerSide) Warn(text string) { c.warn(events.Warning{Msg: text}) }

// Deprecate implements actions.Controller.
func (c *controllerSide) Deprecate(d value.Deprecation, pos value.Pos) {
	by := &usererr.Deprecator{Collection: "ansible.builtin", Plugin: actions.Short(c.resolved), Type: "action"}
	c.Deprecated(usererr.Deprecation{Error: usererr.Error{Msg: d.Msg, Help: d.Help, Pos: pos}, Version: d.Version, By: by})
}

// Prompt implements actions.Controller.
func (c *controllerSide) Prompt(ctx context.Context, text string, keys actions.Keys) (string, bool, error) {
	if c.runner.opt.Keys == nil {
		return "", false, nil
	}
	c.catchUp()
	why := "prompt"
	if keys.Seconds > 0 {
		why = "pause"
	}
	defer stopwatch.Begin(ctx, stopwatch.Pause, why).End()
	return c.runner.opt.Keys(ctx, text, keys)
}

// Display implements actions.Controller.
func (c *controllerSide) Display(text string) {
	c.catchUp()
	c.Report().Print(text)
}

// catchUp lets the results of earlier items and attempts be shown before what the
// action shows itself.
func (c *controllerSide) catchUp() {
	if c.CaughtUp != nil {
		c.CaughtUp()
	}
}

// Prefetch implements actions.Prefetcher.
func (c *controllerSide) Prefetch(path string) { c.runner.hashes.prefetch(path) }
