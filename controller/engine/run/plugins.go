package run

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"volant/actions"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/template"
	"volant/controller/project/plugins"
	"volant/controller/project/union"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// latePlugins gives templates the Python plugins of a project once it is known
// where those are.
type latePlugins struct{ p *Project }

var _ jinja.Table = latePlugins{}

// Filter implements jinja.Table.
func (l latePlugins) Filter(name string) (*jinja.Plugin, bool) {
	if l.p.plugins == nil {
		return nil, false
	}
	return l.p.plugins.Filter(name)
}

// Test implements jinja.Table.
func (l latePlugins) Test(name string) (*jinja.Plugin, bool) {
	if l.p.plugins == nil {
		return nil, false
	}
	return l.p.plugins.Test(name)
}

// Global implements jinja.Table.
func (l latePlugins) Global(string) (any, bool) { return nil, false }

func (l latePlugins) overrides(kind, name string) bool {
	return l.p.plugins != nil && l.p.plugins.Overrides(kind, name)
}

// lookup finds a lookup likewise.
func (l latePlugins) lookup(name string) (*template.Lookup, bool) {
	if l.p.plugins == nil {
		return nil, false
	}
	return l.p.plugins.Lookup(name)
}

// Names makes the catalog of a run and, where there is ansible-core, prepares its
// Python for plugins; dirs are the playbooks'. The caller calls end when the run
// is over.
func (p *Project) Names(u *union.Union, dirs ...string) (names *compile.Catalog, end func()) {
	names = &compile.Catalog{
		Union: u, Files: p.Files, Lookups: p.Engine.HasLookup, Sink: p.tell(), Rejected: p.rejected,
		UncheckedGroups: !p.Config.Bool("VALIDATE_ACTION_GROUP_METADATA"),
	}
	if u == nil {
		return names, func() {}
	}
	core := u.Core()
	printed := &events.PluginOutput{To: p.tell().To}
	opt := plugins.Options{
		CoreVersion: core.Version, Follow: u.Follow, Verbosity: p.Display.Verbosity,
		Python: core.Python, Dir: p.Dir, Sink: p.tell(), Routed: names.Routed,
		Stdout: printed.Stdout(), Stderr: printed.Stderr(), GivenSecret: printed.MarkSecret,
		CollectionDir: u.CollectionDir, Handler: u.Handler, Masker: p.Masker, NoFastPaths: !p.fastPaths(),
		Activated: p.activatedPackages(), Watch: p.Watch, CommandLine: p.CommandLine, Warm: p.warmPython(),
		Configured: map[string][]string{
			"module":    u.ModulePath(),
			"filter":    p.Config.Strings("DEFAULT_FILTER_PLUGIN_PATH"),
			"test":      p.Config.Strings("DEFAULT_TEST_PLUGIN_PATH"),
			"lookup":    p.Config.Strings("DEFAULT_LOOKUP_PLUGIN_PATH"),
			"action":    p.Config.Strings("DEFAULT_ACTION_PLUGIN_PATH"),
			"inventory": p.Config.Strings("DEFAULT_INVENTORY_PLUGIN_PATH"),
			"vars":      p.Config.Strings("DEFAULT_VARS_PLUGIN_PATH"),
			"become":    p.Config.Strings("BECOME_PLUGIN_PATH"),
			"callback":  p.Config.Strings("DEFAULT_CALLBACK_PLUGIN_PATH"),
		},
	}
	if dir := p.CacheDir(); dir != "" && p.fastPaths() {
		opt.CacheDir, opt.Packages = filepath.Join(dir, "plugins"), filepath.Dir(core.Path)
	}
	if p.fastPath("VOLANT_NATIVE_MODULES") {
		opt.VersionIn = u.VersionIn
	}
	if p.Vault != nil {
		opt.Vault = p.Vault
	}
	if len(core.Environ) > 0 {
		opt.Environ = append(os.Environ(), core.Environ...)
	}
	if opt.Python == "" {
		opt.Path = filepath.Dir(core.Path)
		python, err := exec.LookPath("python3")
		if err != nil {
			return names, func() {}
		}
		opt.Python = python
	}
	for _, d := range dirs {
		opt.Collections = append(opt.Collections, filepath.Join(d, "collections"))
	}
	p.plugins = plugins.New(opt)
	helper := p.plugins
	names.Actions = p.HasAction
	names.Dir = func(dir string) {
		if helper.AddDir(dir) {
			p.Engine.PluginsChanged()
		}
	}
	return names, p.plugins.Close
}

// lateSources gives inventories the plugins in Python: those of the run, and
// before there is one, of a helper that is gone when the inventory is read.
type lateSources struct {
	p    *Project
	dir  string // that stands for the playbook's, or ""
	done func()
}

var _ inventory.Foreign = (*lateSources)(nil)

func (l *lateSources) helper() (*plugins.Helper, error) {
	if l.p.plugins != nil {
		return l.p.plugins, nil
	}
	var dirs []string
	if l.dir != "" {
		dirs = append(dirs, l.dir)
	}
	u, err := l.p.Modules(nil, dirs...)
	if err != nil || u == nil {
		return nil, err
	}
	names, done := l.p.Names(u, dirs...)
	l.done = done
	for _, d := range dirs {
		names.AddDir(d)
	}
	return l.p.plugins, nil
}

// EarlyPlugins has inventories and vars plugins find their plugins in Python before
// there is a run; dir stands for the playbook's. The caller calls end.
func (p *Project) EarlyPlugins(dir string) (end func()) {
	late := &lateSources{p: p, dir: dir}
	p.late = late
	return func() {
		late.end()
		p.late = nil
	}
}

// end ends the helper that was started for the inventory alone.
func (l *lateSources) end() {
	if l.done != nil {
		l.done()
		l.done, l.p.plugins = nil, nil
	}
}

// Wants implements inventory.Foreign.
func (l *lateSources) Wants(ctx context.Context, name, source string) (known string, wants bool, err error) {
	h, err := l.helper()
	if h == nil || err != nil {
		return "", false, err
	}
	return h.Wants(ctx, name, source)
}

// Read implements inventory.Foreign.
func (l *lateSources) Read(ctx context.Context, name string, from inventory.From) (*inventory.Addition, error) {
	h, err := l.helper()
	if h == nil || err != nil {
		return nil, err
	}
	return h.Read(ctx, name, from)
}

// varsPlugins gives inventories and runs the vars plugins in Python.
type varsPlugins struct {
	p       *Project
	ctx     context.Context //nolint:containedctx // lives as long as the command
	enabled []string        // by name
	places  int             // configured ones that hold plugins or, by name, are plugins
}

var _ inventory.VarsPlugins = (*varsPlugins)(nil)

func newVarsPlugins(ctx context.Context, p *Project) *varsPlugins {
	v := &varsPlugins{p: p, ctx: ctx}
	v.enabled, _ = inventory.EnabledVars(p.Config)
	v.places = len(v.enabled)
	dirs := p.Config.Strings("DEFAULT_VARS_PLUGIN_PATH")
	if p.late != nil && p.late.dir != "" {
		dirs = append(slices.Clip(dirs), filepath.Join(p.late.dir, "vars_plugins"))
	}
	for _, d := range dirs {
		if plugins.HoldsPython(d) {
			v.places++
		}
	}
	return v
}

// HasVars implements inventory.VarsPlugins.
func (v *varsPlugins) HasVars() int {
	if v.p.plugins == nil {
		return v.places
	}
	return v.places + v.p.plugins.VarsPlaces()
}

// Vars implements inventory.VarsPlugins.
func (v *varsPlugins) Vars(q inventory.VarsQuery) ([]*value.Dict, error) {
	h := v.p.plugins
	if h == nil && v.p.late != nil {
		var err error
		if h, err = v.p.late.helper(); err != nil {
			return nil, err
		}
	}
	if h == nil {
		return nil, &usererr.Error{Msg: "Python vars plugins require ansible-core on the controller, and it was not found.", Help: "Run `volant setup` to install it."}
	}
	return h.Vars(v.ctx, q)
}

// Python is what runs the plugins in Python of the run, nil where there is no ansible-core.
func (p *Project) Python() *plugins.Helper { return p.plugins }

// ReadInventory calls f with the inventory, which no task changes meanwhile.
func (p *Project) ReadInventory(f func(inv *inventory.Inventory)) {
	if p.store == nil {
		f(p.Inventory)
		return
	}
	p.store.Inventory(f)
}

// elsewhere runs tasks on hosts that no agent serves; nil where there is no ansible-core.
func (p *Project) elsewhere() func(e *actions.Elsewhere) actions.Spec {
	if p.plugins == nil {
		return nil
	}
	return p.plugins.Elsewhere
}

// HasAction reports whether an action plugin in Python runs the action.
func (p *Project) HasAction(resolved string) bool {
	_, ok := p.foreignAction(resolved)
	return ok
}

// foreignAction is the action plugin in Python of that name.
func (p *Project) foreignAction(resolved string) (actions.Spec, bool) {
	if p.plugins == nil {
		return actions.Spec{}, false
	}
	return p.plugins.Action(resolved)
}
