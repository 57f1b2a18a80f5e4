package plugins

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vault"
	"volant/controller/project/usererr"
	"volant/internal/masking"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// Options say what helpers are started with.
type Options struct {
	Python      string   // interpreter of ansible-core
	CoreVersion string   // of ansible-core; "" if it is unknown
	Path        string   // directory that holds the `ansible` package; "" when the interpreter has it
	Collections []string // collections paths, before those of the configuration
	Activated   []string // package directories of the activated virtual environment, searched last
	Dir         string   // working directory
	Environ     []string // environment; nil is our own
	Verbosity   int      // of the run, which plugins read from Display
	Stdout      io.Writer
	// Stderr gets what plugins display on standard error. It may be nil.
	Stderr io.Writer
	// GivenSecret is called before a plugin gets a secret that masking cannot cover. It may be nil.
	GivenSecret func()

	Sink usererr.Sink // takes the messages of action plugins; nil drops them
	// Routed says where ansible-core's routing sends a name without dots of a
	// kind (filter, test, lookup), "" for nowhere. May be nil.
	Routed func(kind, name string) string
	// Follow returns the name that a plugin has after all redirects, or the error of its tombstone. May be nil.
	Follow func(kind, name string) (string, error)
	// CollectionDir is where a collection (namespace.name) is installed, ""
	// for nowhere. May be nil.
	CollectionDir func(name string) string
	// Handler is the action plugin that a module's collection names for it, by
	// full names, "" for none. May be nil.
	Handler func(module string) string
	// Configured are the configured plugin directories by kind.
	Configured map[string][]string
	// CommandLine is that of the run as a command of ansible-core would have it: ansible,
	// ansible-playbook or ansible-inventory, then its arguments. Without one, the run lists the
	// inventory.
	CommandLine []string
	// Vault opens what inventory plugins read encrypted. May be nil.
	Vault Decrypter
	// Masker has the secrets of the run, and gets those of plugins. May be nil.
	Masker *masking.Masker
	// VersionIn reports whether a collection is installed in a version from first on and
	// below end. Nil leaves all its plugins to Python.
	VersionIn func(collection, first, end string) bool
	// CacheDir keeps which plugins collections have, and what Python compiles and parses; "" for nowhere.
	CacheDir string
	// Packages is the directory of Python's packages. A change there outdates the cache.
	Packages string
	// Warm keeps a Python with imported libraries between runs.
	Warm Warm
	// NoFastPaths gives every task a new worker, which loads its plugins by itself.
	NoFastPaths bool
	// Watch measures what is done without the context of a task; nil without --profile.
	Watch *stopwatch.Watch
}

// Decrypter opens vault-encrypted data; controller/project/lang/vault has it.
type Decrypter interface {
	Decrypt(data []byte, file string) ([]byte, error)
	DecryptString(ciphertext string, pos value.Pos) (string, error)
}

// vaultSecrets returns the passwords of the vault.
func (h *Helper) vaultSecrets() []vault.Secret {
	if v, ok := h.opt.Vault.(*vault.Vault); ok {
		return v.Secrets()
	}
	return nil
}

// maxHelpers bounds the helper processes. Another one is started when a call
// has waited for its patience, which doubles with each process there is: calls
// wait for one another seldom, and never for good.
const (
	maxHelpers = 64
	// patience is about what a start costs. Executors are busy for a whole task, so waiting for one gains little.
	patience, executorPatience = 300 * time.Millisecond, 20 * time.Millisecond
)

// Helper finds and runs Python plugins. Except in StartEarly, it starts no process before a
// plugin is asked for that may be there. It is safe for concurrent use.
type Helper struct {
	opt   Options
	slots chan struct{} // holds one for each process there is
	idle  chan *process

	starting chan struct{} // holds one for each call that may start a process
	patience time.Duration

	workers *workers
	kept    keptList // the latest large values of the run
	keptIDs atomic.Int64

	nativeFlattened func() bool
	preloading      atomic.Pointer[preloading] // the latest

	earlyCallbacks            atomic.Pointer[process] // see StartEarly
	usedHelper, usedCallbacks atomic.Bool

	callbacks atomic.Pointer[Callbacks] // of the run
	imports   sync.Map                  // of actions and lookups: kind and name to the names of modules

	overrides overrides
	compared  sync.Map // of filters with a native version: name to a func that returns the result of checkSources

	bypassing   sync.Map // of action plugins: file to the result of bypassesHostLoop
	shownErrors sync.Map // the texts of Display.error

	becomes becomes
	sockets sync.Map // of persistent connections: path to the name of the host

	mu     sync.Mutex // guards what follows
	dirs   []string
	tmp    []string        // ansible-core's temporary directories, which a killed helper leaves behind
	kinds  map[string]bool // that a project's directory has plugins of
	vars   atomic.Int32    // directories that hold vars plugins
	found  map[string]*plugin
	closed bool
	apart  *Helper // see executors
}

// plugin is what is known of a name.
type plugin struct {
	name    string // as errors print it; "" when there is none
	markers bool
	context bool  // it is given the template's context
	builtin bool  // it is ansible-core's or Jinja's
	err     error // why it does not load
	// notes are the warnings and deprecations from loading it, which each call repeats. Nil for none.
	notes *value.List
	// loading is set if the rest came from the cache. It is closed when notes is set.
	loading <-chan struct{}
}

// messages waits until the plugin is loaded, and returns its notes.
func (p *plugin) messages(ctx context.Context) *value.List {
	if p.loading != nil {
		defer stopwatch.Begin(ctx, stopwatch.PythonStart, "loading plugins").End()
		select {
		case <-p.loading:
		case <-ctx.Done():
			return nil
		}
	}
	return p.notes
}

var _ jinja.Table = (*Helper)(nil)

// New returns a Helper; nothing is started.
func New(opt Options) *Helper {
	return &Helper{
		opt: opt, slots: make(chan struct{}, maxHelpers), idle: make(chan *process, maxHelpers),
		starting: make(chan struct{}, 1), patience: patience,
		workers: newWorkers(), kinds: map[string]bool{}, found: map[string]*plugin{},
		nativeFlattened: sync.OnceValue(func() bool { return opt.VersionIn != nil && opt.VersionIn("community.general", "9.5", "12.7") }),
	}
}

// AddDir makes the plugins and modules below dir (a playbook's or a role's) known. It reports
// whether there are new plugins.
func (h *Helper) AddDir(dir string) (has bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if slices.Contains(h.dirs, dir) {
		return false
	}
	entries, _ := os.ReadDir(dir) // what cannot be read has no plugins
	for _, e := range entries {
		kind, ok := strings.CutSuffix(e.Name(), "_plugins")
		if !ok || !holdsPython(filepath.Join(dir, e.Name())) {
			continue
		}
		h.kinds[kind], has = true, true
		switch kind {
		case "vars":
			h.vars.Add(1)
		case "filter", "test", "lookup":
			h.overrides.addDir(kind, filepath.Join(dir, e.Name()))
		case "become":
			h.becomes.addDir(filepath.Join(dir, e.Name()))
		}
	}
	// Plugins may look for modules in library. A module_utils directory counts only for modules.
	if has || slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == "library" }) {
		h.dirs = append(h.dirs, dir)
		clear(h.found)
	}
	return has
}

func holdsPython(dir string) bool {
	files, _ := filepath.Glob(filepath.Join(dir, "*.py"))
	return len(files) > 0
}

// Close ends the processes. Calls made later fail.
func (h *Helper) Close() {
	if p := h.preloading.Load(); p != nil {
		p.cancel()
		<-p.done
	}
	h.Disconnect(context.Background(), "")
	h.mu.Lock()
	h.closed = true
	apart, tmp := h.apart, h.tmp
	h.mu.Unlock()
	defer func() {
		for _, dir := range tmp {
			_ = os.RemoveAll(dir) // as in ansible-core, what cannot be removed stays
		}
	}()
	if apart != nil {
		apart.Close()
	}
	for len(h.workers.idle) > 0 {
		select {
		case p := <-h.workers.idle:
			h.retire(p)
		default:
		}
	}
	for {
		select {
		case p := <-h.idle:
			p.end()
		default:
			return
		}
	}
}

// may reports whether a plugin of that name may be there, without starting a
// process.
func (h *Helper) may(kind, name string) bool {
	if kind == "lookup" && name == template.PythonURLLookup {
		return true
	}
	if short, ok := strings.CutPrefix(name, "ansible.builtin."); ok && (kind == "filter" || kind == "test" || kind == "lookup") {
		to := h.Routed(kind, short)
		return to != "" && h.may(kind, to)
	}
	if parts := strings.SplitN(name, ".", 3); len(parts) == 3 {
		return h.opt.CollectionDir != nil && h.opt.CollectionDir(parts[0]+"."+parts[1]) != ""
	}
	if h.hasOwn(kind) {
		return true
	}
	if h.opt.Routed != nil {
		if to := h.opt.Routed(kind, name); to != "" {
			return strings.HasPrefix(to, "ansible.builtin.") || h.may(kind, to)
		}
	}
	return false
}

// find asks a helper for a plugin; nil when there is none.
func (h *Helper) find(kind, name string) *plugin {
	if !h.may(kind, name) {
		return nil
	}
	key := kind + " " + name
	h.mu.Lock()
	p, known := h.found[key]
	h.mu.Unlock()
	if !known {
		end := h.opt.Watch.BeginShared(stopwatch.PythonStart, "loading plugins")
		p = h.findCached(kind, name)
		end()
		h.mu.Lock()
		h.found[key] = p
		h.mu.Unlock()
	}
	if p.name == "" && p.err == nil {
		return nil
	}
	return p
}

// caller is call or callNow.
type caller func(ctx context.Context, frame *value.Dict, on serve) (any, error)

func (h *Helper) load(ctx context.Context, call caller, kind, name string) *plugin {
	frame := op("find")
	frame.Set("kind", kind)
	frame.Set("name", name)
	var held []any
	v, err := call(ctx, frame, func(said *value.Dict) *value.Dict {
		if said.Lookup("note") == "verbose" {
			note(h.sink(), said)
		} else if said.Has("note") {
			held = append(held, said)
		}
		return nil
	})
	d, _ := v.(*value.Dict)
	if err != nil || !d.Bool("found") {
		repeat(h.sink(), value.ListOf(held...)) // they may say why
		return &plugin{err: err}
	}
	p := &plugin{markers: d.Bool("markers"), context: d.Bool("context"), builtin: d.Bool("builtin")}
	if len(held) > 0 {
		p.notes = value.ListOf(held...)
	}
	if p.name, _ = d.Str("name"); p.name == "" {
		p.name = name
	}
	return p
}

func op(name string) *value.Dict {
	d := value.NewDict(4)
	d.Set("op", name)
	return d
}

// call runs one frame on a helper of the pool.
func (h *Helper) call(ctx context.Context, frame *value.Dict, on serve) (any, error) {
	if err := h.preloaded(ctx); err != nil {
		return nil, err
	}
	return h.callNow(ctx, frame, on)
}

// preloaded waits for the plugins that load in the background.
func (h *Helper) preloaded(ctx context.Context) error {
	if p := h.preloading.Load(); p != nil {
		defer stopwatch.Begin(ctx, stopwatch.PythonStart, "loading plugins").End()
		select {
		case <-p.done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// callNow is call without waiting for plugins that load in the background.
func (h *Helper) callNow(ctx context.Context, frame *value.Dict, on serve) (v any, err error) {
	err = h.use(ctx, func(p *process) error {
		v, err = p.call(ctx, frame, on)
		return err
	})
	return v, err
}

// use calls f with a helper of the pool.
func (h *Helper) use(ctx context.Context, f func(p *process) error) error {
	h.usedHelper.Store(true)
	p, err := h.take(ctx)
	if err != nil {
		return err
	}
	if err := h.introduce(ctx, p); err != nil {
		h.drop(p)
		return err
	}
	err = f(p)
	if errors.As(err, new(*errDied)) || ctx.Err() != nil {
		h.drop(p)
		return cmp.Or(err, ctx.Err())
	}
	h.give(p)
	return err
}

// introduce tells a process of the directories that came since its last call.
func (h *Helper) introduce(ctx context.Context, p *process) error {
	h.mu.Lock()
	fresh := slices.Clone(h.dirs[p.dirs:])
	h.mu.Unlock()
	if len(fresh) == 0 {
		return nil
	}
	frame := op("dirs")
	frame.Set("dirs", value.Strings(fresh...))
	if _, err := p.call(ctx, frame, nil); err != nil {
		return err
	}
	p.dirs += len(fresh)
	return nil
}

// take returns a process nobody uses, starting one where none comes free soon.
func (h *Helper) take(ctx context.Context) (*process, error) {
	h.mu.Lock()
	closed := h.closed
	h.mu.Unlock()
	if closed {
		return nil, os.ErrClosed
	}
	select {
	case p := <-h.idle:
		return p, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case h.starting <- struct{}{}:
		defer func() { <-h.starting }()
	}
	if n := len(h.slots); n > 0 {
		wait := time.NewTimer(min(h.patience<<min(n-1, 8), executorPatience<<8))
		defer wait.Stop()
		select {
		case p := <-h.idle:
			return p, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-wait.C:
		}
	}
	select {
	case p := <-h.idle:
		return p, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case h.slots <- struct{}{}:
	}
	p, err := h.start(ctx)
	if err != nil {
		<-h.slots
		return nil, err
	}
	return p, nil
}

// give puts a process back.
func (h *Helper) give(p *process) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		p.end()
		return
	}
	h.idle <- p // there is room for all that may exist
}

// drop ends a process that is of no further use.
func (h *Helper) drop(p *process) {
	p.end()
	<-h.slots
}
