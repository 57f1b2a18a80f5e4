package callbacks

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/plugins"
	"volant/controller/report/events"
	"volant/internal/fileio"
	"volant/internal/lazyregexp"
)

// Python holds the Python callbacks of a command that runs tasks.
type Python struct {
	Args    []string // what ansible-core's command would have been given
	AdHoc   bool
	Running *plugins.Callbacks // nil: there are none
	screen  bool               // one of them writes standard output

	stop        context.CancelFunc // ends the run; nil unless Stoppable was called
	interrupted func() error       // is not nil once something else has ended it
	status      int
	exited      bool
}

// Stoppable returns the context for the run, which ends when a callback calls sys.exit. Close
// releases it.
func (c *Python) Stoppable(ctx context.Context) context.Context {
	c.interrupted = ctx.Err
	ctx, c.stop = context.WithCancel(ctx)
	return ctx
}

// Exited returns, after Close, the status with which a callback has ended a run that was Stoppable.
// An exit on the signal that interrupted the run does not count.
func (c *Python) Exited() (status int, ok bool) {
	if c == nil || c.stop == nil || c.interrupted() != nil {
		return 0, false
	}
	return c.status, c.exited
}

// InPython sorts the callbacks that the configuration names into those in Python and the
// names of those that are built in.
func (p *Loader) InPython(stdout string, opt *PlaybookRun) (python plugins.CallbackOptions, builtIn []string) {
	name := ShortName(stdout)
	known := slices.Contains(ForStdout, name) || slices.Contains(Notifiers, name)
	known = known && name != "yaml" // the built-in one only resembles the collection's
	if p.Python() != nil && (p.ownCallback(stdout, opt) || !known && p.callbackFile(stdout, opt) != "") {
		python.Stdout = stdout
	}
	if opt == nil && !p.Config.Bool("DEFAULT_LOAD_CALLBACK_PLUGINS") {
		return python, nil
	}
	seen := map[string]bool{name: true}
	for _, n := range p.Config.Strings("CALLBACKS_ENABLED") {
		n = strings.TrimSpace(n)
		short := ShortName(n)
		if seen[short] {
			continue
		}
		seen[short] = true
		switch own := p.ownCallback(n, opt); {
		case !own && slices.Contains(Notifiers, short):
			builtIn = append(builtIn, short)
		case !own && slices.Contains(ForStdout, short): // those are for standard output alone
		case p.callbackFile(n, opt) == "":
			p.unknownCallback(n)
		case p.obstacle() != "":
			p.notLoaded(n)
		default:
			python.Enabled = append(python.Enabled, n)
		}
	}
	silent := p.silentCallbacks(opt, seen)
	for _, n := range silent {
		if p.obstacle() != "" {
			p.notLoaded(n)
			continue
		}
		python.Others = true
	}
	python.Others = python.Others || len(python.Enabled) > 0
	for _, n := range slices.Concat(silent, python.Enabled, []string{python.Stdout}) {
		var text bytes.Buffer
		if n == "" || fileio.CopyFile(&text, p.callbackFile(n, opt), maxCallback) != nil {
			continue
		}
		python.Prints = python.Prints || printsLines.Match(text.Bytes())
		if mayExit(text.Bytes()) {
			python.MayExit = true
			python.MayExitLater = python.MayExitLater || handlesTaskEvents.Match(text.Bytes())
		}
		if setsVariables.Match(text.Bytes()) {
			python.SetsVariables, python.Setters = true, append(python.Setters, p.callbackFile(n, opt))
			python.SetsVariablesLater = python.SetsVariablesLater || handlesTaskEvents.Match(text.Bytes())
		}
	}
	return python, builtIn
}

// AddSetters adds only the callbacks that may set variables, which a run needs even if it shows and
// reports nothing.
func (p *Loader) AddSetters(ctx context.Context, bus *events.Bus, opt *PlaybookRun, helper *Python) error {
	python, _ := p.InPython("default", opt)
	if !python.SetsVariables || !python.Others {
		return nil
	}
	python.Stdout, python.Only = "", python.Setters
	c, err := helper.start(ctx, p, python)
	if err == nil {
		bus.Add(events.MaskedData(p.Masker, c))
	}
	return err
}

// start starts the callbacks in Python.
func (c *Python) start(ctx context.Context, p *Loader, opt plugins.CallbackOptions) (events.Callback, error) {
	opt.Args, opt.AdHoc, opt.Verbosity = c.Args, c.AdHoc, p.Display.Verbosity
	opt.Display, opt.Out, opt.Err, opt.Inventory = p.Display, p.Streams.Direct(), p.Streams.DirectError(), p.ReadInventory
	opt.SetVariables, opt.Interrupted, opt.Stop = p.SetVariables, ctx.Done(), c.stop
	running, err := p.Python().Callbacks(opt)
	if err != nil {
		return nil, err
	}
	c.Running, c.screen = running, opt.Stdout != ""
	if c.screen {
		return running, running.Ready(ctx)
	}
	return running, nil
}

// HasScreen reports whether a callback in Python writes standard output.
func (c *Python) HasScreen() bool { return c != nil && c.screen }

// Close waits until the callbacks are done.
func (c *Python) Close(ctx context.Context) {
	if c.Running != nil {
		c.Running.Close(ctx)
		c.status, c.exited = c.Running.Exited()
		c.Running = nil
	}
	if c.stop != nil {
		c.stop()
	}
}

// needsEnabling matches the source of a callback that must be enabled explicitly, or that is a
// stdout callback.
var needsEnabling = lazyregexp.New(`(?m)^\s*(?:CALLBACK_NEEDS_(?:ENABLED|WHITELIST)\s*=\s*True|CALLBACK_TYPE\s*=\s*['"]stdout['"])`)

// setsVariables matches the source of a callback that may set variables, and handlesTaskEvents that of one
// that may do so during a play. Where they miss one, the run warns and then waits for it.
var (
	setsVariables     = lazyregexp.New(`\.vars\b|\bset_(?:variable|host_variable|host_facts|nonpersistent_facts)\b|extra_vars(?:\[[^\]\n]*\]\s*=[^=]|\.update\b)`)
	handlesTaskEvents = lazyregexp.New(`\bv2_(?:runner_\w+|playbook_on_(?:handler_)?task_start|on_any)\b`)
)

// functionsAndExits matches the heads of functions, and the statements that end a Python process.
var functionsAndExits = lazyregexp.New(`\bdef \w+\([^)]*\)|(?:\bsys\.|[^\w.])exit\(|\braise SystemExit\b`)

// mayExit reports whether the source of a callback ends its process outside of a signal handler.
// ARA exits only there, and hosts must not wait for its requests.
func mayExit(source []byte) bool {
	inHandler := false
	for _, found := range functionsAndExits.Regexp().FindAll(source, -1) {
		if bytes.HasPrefix(found, []byte("def ")) {
			inHandler = bytes.HasSuffix(found, []byte("frame)"))
		} else if !inHandler {
			return true
		}
	}
	return false
}

// printsLines matches the source of a callback that writes to the screen.
var printsLines = lazyregexp.New(`\.(?:display|banner)\(|\bp?print\(|\bsys\.std(?:out|err)\b`)

// maxCallback bounds what is read of a callback's file.
const maxCallback = 1 << 20

// silentCallbacks are a project's own callbacks that run without being enabled.
func (p *Loader) silentCallbacks(opt *PlaybookRun, seen map[string]bool) []string {
	var out []string
	for _, d := range p.callbackDirs(opt) {
		files, _ := filepath.Glob(filepath.Join(d, "*.py"))
		for _, f := range files {
			name := strings.TrimSuffix(filepath.Base(f), ".py")
			st, err := os.Stat(f)
			if err != nil || st.Size() > maxCallback || seen[name] || name == "__init__" {
				continue
			}
			seen[name] = true
			if text, err := os.ReadFile(f); err == nil && !needsEnabling.Match(text) {
				out = append(out, name)
			}
		}
	}
	return out
}

// callbackDirs are the directories of callbacks that are no collection's: the
// configured ones and those beside playbooks and in roles.
func (p *Loader) callbackDirs(opt *PlaybookRun) []string {
	if h := p.Python(); h != nil {
		return h.CallbackDirs()
	}
	dirs := slices.Clone(p.Config.Strings("DEFAULT_CALLBACK_PLUGIN_PATH"))
	if opt != nil {
		for _, book := range opt.Playbook {
			dirs = append(dirs, filepath.Join(filepath.Dir(p.Absolute(book)), "callback_plugins"))
		}
	}
	return dirs
}

// ownCallback reports whether the project has a callback of that name, which hides one
// that is built in.
func (p *Loader) ownCallback(name string, opt *PlaybookRun) bool {
	return !strings.Contains(name, ".") && p.callbackFile(name, opt) != ""
}

// callbackFile is the Python file of a callback that is installed: of a collection, of a
// configured directory, beside a playbook or in a role.
func (p *Loader) callbackFile(name string, opt *PlaybookRun) string {
	parts := strings.SplitN(name, ".", 3)
	if len(parts) == 3 {
		if h := p.Python(); h != nil {
			if to, err := h.Follow("callback", name); err == nil {
				parts = strings.SplitN(to, ".", 3)
			}
		}
		for _, dir := range p.collectionDirs(parts[0], parts[1]) {
			f := filepath.Join(dir, "plugins", "callback", strings.ReplaceAll(parts[2], ".", "/")+".py")
			if _, err := os.Stat(f); err == nil {
				return f
			}
		}
		return ""
	}
	for _, d := range p.callbackDirs(opt) {
		f := filepath.Join(d, name+".py")
		if _, err := os.Stat(f); err == nil {
			return f
		}
	}
	if h := p.Python(); h != nil {
		if to := h.Routed("callback", name); to != "" && (name == "yaml" || !slices.Contains(Notifiers, ShortName(to)) && !slices.Contains(ForStdout, ShortName(to))) {
			return p.callbackFile(to, opt)
		}
	}
	return ""
}

// collectionDirs are where a collection may be.
func (p *Loader) collectionDirs(namespace, name string) []string {
	if h := p.Python(); h != nil {
		if dir := h.CollectionDir(namespace + "." + name); dir != "" {
			return []string{dir}
		}
		return nil
	}
	var out []string
	for _, dir := range p.Config.Strings("COLLECTIONS_PATHS") {
		if filepath.Base(dir) != "ansible_collections" {
			dir = filepath.Join(dir, "ansible_collections")
		}
		out = append(out, filepath.Join(dir, namespace, name))
	}
	return out
}

// obstacle returns why callbacks in Python cannot run, or "".
func (p *Loader) obstacle() string {
	if p.Python() == nil {
		return "it is written in Python and requires ansible-core, which was not found"
	}
	return ""
}

func (p *Loader) notLoaded(name string) {
	p.Display.Note("Skipping callback plugin '%s': %s", name, p.obstacle())
}

// unknownCallback warns about a callback that is not found, with ansible-core's message.
func (p *Loader) unknownCallback(name string) {
	if h := p.Python(); h != nil {
		if _, err := h.Follow("callback", name); err != nil {
			p.Display.Note("Skipping callback plugin '%s': %s", name, err)
			return
		}
	}
	if parts := strings.Split(name, "."); len(parts) > 2 {
		missing := "ansible_collections." + parts[0]
		if parts[0] == "ansible" {
			missing += "." + parts[1]
		}
		p.Display.Note("Error loading plugin '%s': No module named '%s'", name, missing)
	}
	p.Display.Note("Skipping callback plugin '%s', unable to load", name)
}
