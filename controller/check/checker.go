// Package check loads the playbooks and roles of a project without connecting to a host, and
// reports what would keep them from running.
package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/callbacks"
	"volant/controller/inventory"
	"volant/controller/lang/compile"
	"volant/controller/lang/playbook"
	"volant/controller/lang/vars"
	"volant/controller/lang/vault"
	"volant/controller/reach"
	"volant/controller/run"
	"volant/controller/usererr"
	"volant/internal/py/value"
)

// Report is the result of a check, in the form that --json prints.
type Report struct {
	Playbooks  []string `json:"playbooks"`
	Problems   []Fault  `json:"problems"` // the project cannot run with them
	Warnings   []Fault  `json:"warnings"`
	Unjudged   []Fault  `json:"unjudged"`   // tasks of which check mode cannot say what they would do
	Unfollowed []Fault  `json:"unfollowed"` // includes whose tasks are neither checked nor counted
	Modules    []Module `json:"modules"`
	OK         bool     `json:"ok"`
	// OlderCore is the version of the installed ansible-core, if it is older than core_behavior.
	OlderCore string `json:"older_core,omitempty"`
}

// Fault is one finding with its place.
type Fault struct {
	Text   string `json:"text"`
	File   string `json:"file,omitempty"`
	Line   int    `json:"line,omitempty"`
	Column int    `json:"column,omitempty"`
}

// Module is a module or action that tasks use, and how it runs.
type Module struct {
	Name  string `json:"name"`
	Path  string `json:"path"` // native, python, host (which module depends on it), controller or nothing
	Tasks int    `json:"tasks"`
}

// Input says what to check.
type Input struct {
	Dir                   string   // file names are shown relative to it
	Paths                 []string // absolute, of playbooks and of directories of projects or roles
	ExtraVars, ModulePath []string
}

// Project checks the project of a loader, which must have loaded its vault secrets.
func Project(ctx context.Context, loader *callbacks.Loader, in Input) (*Report, error) {
	c := &checker{report: Report{Playbooks: []string{}, Problems: []Fault{}, Warnings: []Fault{}, Unjudged: []Fault{}, Unfollowed: []Fault{}, Modules: []Module{}}, Project: loader.Project, dir: in.Dir, seen: map[string]bool{}, tasks: map[string]*Module{}}
	if err := c.prepare(ctx, in); err != nil {
		return nil, err
	}
	defer c.end()
	for _, path := range in.Paths {
		if err := c.path(path); err != nil {
			return nil, err
		}
	}
	c.inert = variableWalker{c, map[*value.Dict]bool{}, c.warnInert}
	c.inert.project(ctx)
	c.preflight()
	if h := c.Python(); h != nil {
		for _, w := range h.Unsupported() {
			c.warn(w.Msg, w.Pos)
		}
	}
	c.configuredPlugins()
	if err := c.callbacksLoad(ctx, loader); err != nil {
		return nil, err
	}
	return c.finish(), nil
}

// checker checks a project.
type checker struct {
	*run.Project
	dir     string // file names are shown relative to it
	names   *compile.Catalog
	end     func() // after the last use of names
	loader  *playbook.Loader
	support *watching
	mode    compile.CheckMode
	plays   []*playbook.Play
	report  Report
	inert   variableWalker
	seen    map[string]bool
	tasks   map[string]*Module

	vaultHint string // how to supply a vault password, for a command without the vault options
}

// prepare makes what playbooks are loaded with. The inventory is not used: each play is
// checked as if it had hosts.
func (c *checker) prepare(ctx context.Context, in Input) error {
	if err := c.Variables(in.ExtraVars); err != nil {
		return err
	}
	var err error
	o := c.InventoryOptions(ctx)
	o.Sink = nil
	if c.Inventory, err = inventory.Load(ctx, []string{"localhost,"}, o); err != nil {
		return err
	}
	var dirs []string // directories whose collections are used
	for _, path := range in.Paths {
		if st, err := os.Stat(path); err == nil && !st.IsDir() {
			path = filepath.Dir(path)
		}
		dirs = append(dirs, path)
	}
	u, err := c.Modules(in.ModulePath, dirs...)
	if err != nil {
		return err
	}
	if u == nil {
		c.warn("ansible-core is not installed, so module names are not verified and only native modules can run. Run `volant setup` to install it.", value.Pos{})
	} else {
		if warning := c.OlderCoreWarning(u.Core().Version); warning != "" {
			c.report.OlderCore = u.Core().Version
			c.warn(warning, value.Pos{})
		}
		for _, text := range c.CoreAdvice(u.Core().Version) {
			c.warn(text, value.Pos{})
		}
	}
	c.names, c.end = c.Names(u, dirs...)
	c.names.Sink = c
	c.mode.Names = c.names
	c.loader = c.Loader(ctx, c.Store(ctx, c.Dir, nil), c.names)
	c.loader.Sink = c
	c.support = &watching{RequiredPlugins: c.uses(ctx), c: c, ctx: ctx, unknown: map[string]bool{}}
	c.loader.Plugins = &lenient{Plugins: c.names, unknown: c.support.unknown}
	return nil
}

// uses finds the plugins that the settings and the configured inventory need. Inventory
// scripts and plugins are not run.
func (c *checker) uses(ctx context.Context) *run.RequiredPlugins {
	login := c.Login(reach.Login{})
	if c.Config.IsSet("DEFAULT_HOST_LIST") {
		o := c.InventoryOptions(ctx)
		o.Sink, o.Static = nil, true
		if inv, err := inventory.Load(ctx, c.Config.Strings("DEFAULT_HOST_LIST"), o); err == nil {
			so := c.StoreOptions(ctx, c.Dir, nil)
			so.Inventory, so.Sink = inv, usererr.Discard
			return c.RequiredPlugins(ctx, c.names, inv, vars.New(so), login)
		}
	}
	return c.RequiredPlugins(ctx, c.names, nil, nil, login)
}

// path loads a playbook, every playbook of a directory, or a role.
func (c *checker) path(path string) error {
	st, err := os.Stat(path)
	if err != nil {
		return usererr.New(usererr.Options, value.Pos{}, "%s", value.OSError(err, path))
	}
	if !st.IsDir() {
		c.load(path, false)
		return nil
	}
	found, err := c.find(path)
	if err != nil {
		return err
	}
	role := isRole(path)
	if role { // its examples and tests name it
		c.loader.Config.RolesPath = append(slices.Clip(c.loader.Config.RolesPath), filepath.Dir(path))
	}
	for _, f := range found {
		c.load(f, role)
	}
	if _, err := os.Stat(filepath.Join(path, "tasks")); err != nil && len(found) == 0 {
		return usererr.New(usererr.Options, value.Pos{}, "no playbook or role found in %s", path)
	}
	used := slices.ContainsFunc(c.plays, func(p *playbook.Play) bool {
		return slices.ContainsFunc(p.Roles, func(r *playbook.Role) bool { return r.Path == path })
	})
	if len(found) == 0 || role && !used {
		c.role(path)
	}
	return nil
}

// isRole reports whether a directory has the layout of a role. Projects may have tasks/main.yml, too.
func isRole(dir string) bool {
	has := func(sub string) bool {
		found, _ := fs.Glob(os.DirFS(dir), sub+"/main*")
		return len(found) > 0
	}
	return has("tasks") && (has("meta") || has("defaults"))
}

// notPlaybooks are directories of a project that hold no playbooks.
var notPlaybooks = map[string]bool{
	"roles": true, "group_vars": true, "host_vars": true, "inventory": true, "inventories": true, "tasks": true, "handlers": true,
	"vars": true, "defaults": true, "meta": true, "templates": true, "files": true, "library": true, "module_utils": true,
	"molecule": true, "collections": true, "ansible_collections": true, "node_modules": true, "venv": true,
}

// maxPlaybooks bounds what is loaded of a directory.
const maxPlaybooks = 10000

// find lists the files below dir that are playbooks: lists of plays.
func (c *checker) find(dir string) ([]string, error) {
	var out []string
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		name := d.Name()
		switch {
		case err != nil:
			c.warn(err.Error(), value.Pos{})
			return nil
		case d.IsDir() && path != dir && (notPlaybooks[name] || strings.HasPrefix(name, ".") || strings.HasSuffix(name, "_plugins")):
			return fs.SkipDir
		case d.IsDir() || !d.Type().IsRegular() || strings.HasPrefix(name, "."):
			return nil
		case strings.HasSuffix(name, ".yml") || strings.HasSuffix(name, ".yaml"):
			if c.isPlaybook(path) && len(out) < maxPlaybooks {
				out = append(out, path)
			}
		}
		return nil
	})
	return out, err
}

// isPlaybook reports whether a file contains plays. A file with a syntax error counts if
// it looks like a playbook.
func (c *checker) isPlaybook(path string) bool {
	data, _, err := c.Files.LoadFile(path)
	if err != nil {
		b, readErr := os.ReadFile(path)
		text := string(b)
		return readErr == nil && strings.Contains(text, "hosts:") && (strings.HasPrefix(text, "- ") || strings.Contains(text, "\n- "))
	}
	list, ok := data.(*value.List)
	if !ok {
		return false
	}
	for _, item := range list.Items {
		if d, ok := item.(*value.Dict); ok && (d.Has("hosts") || d.Has("import_playbook") || d.Has("ansible.builtin.import_playbook")) {
			return true
		}
	}
	return false
}

// load loads a playbook. An example of a role may name it as it is called once it is installed.
func (c *checker) load(path string, example bool) {
	c.report.Playbooks = append(c.report.Playbooks, c.short(path))
	c.support.Dirs = append(c.support.Dirs, filepath.Dir(path))
	book, err := c.loader.Load(path)
	if err != nil && example && strings.HasPrefix(usererr.Brief(err), "the role '") {
		c.warn("This playbook was not checked: "+usererr.Brief(err), posOf(err))
		return
	}
	if err != nil {
		c.problem(err, value.Pos{})
		return
	}
	c.plays = append(c.plays, book.Plays...)
}

// role checks a role alone, as if a play of one role had it.
func (c *checker) role(path string) {
	c.report.Playbooks = append(c.report.Playbooks, c.short(path))
	c.support.Dirs = append(c.support.Dirs, path)
	play, err := c.loader.Make(value.DictOf("name", "check", "hosts", "all", "gather_facts", false,
		"roles", value.ListOf(value.DictOf("role", path))), filepath.Dir(path))
	if err != nil {
		c.problem(err, value.Pos{})
		return
	}
	c.plays = append(c.plays, play)
}

// compile returns the plans of the plays that compile, and reports the others.
func (c *checker) compile(opt compile.Options) []*compile.Plan {
	c.names.Sink, c.loader.Sink = nil, nil // loading has given the warnings already
	var plans []*compile.Plan
	for _, p := range c.plays {
		p := p.Clone()
		if _, err := c.loader.Finish(p); err != nil {
			// The hosts may be a template that needs a run: try again with all hosts.
			p.Keywords.Set(playbook.Hosts, "all", p.Keywords.PosOf(playbook.Hosts))
			if _, again := c.loader.Finish(p); again != nil {
				c.problem(err, p.Pos)
				continue
			}
		}
		plan, err := compile.Compile(c.loader, p, opt)
		if err != nil {
			c.problem(err, p.Pos)
			continue
		}
		plans = append(plans, plan)
	}
	return plans
}

// preflight checks every play as a run does before it connects.
func (c *checker) preflight() {
	for _, r := range c.support.byCollection(compile.Preflight(c.compile(compile.Options{}), c.support)) {
		switch {
		case r.Unknown:
			c.warn(r.Text(), r.Pos)
		case r.Included && r.Why == unresolved:
			c.warn(c.support.text(r)+ifReached, r.Pos)
		default:
			c.problem(&usererr.Error{Msg: c.support.text(r), Pos: r.Pos}, r.Pos)
		}
	}
}

// ifReached is added to a message about a file that include_tasks or include_role names.
const ifReached = " The include fails if it is reached."

// Warning implements usererr.Sink.
func (c *checker) Warning(err error) {
	text := usererr.Brief(err)
	if strings.HasPrefix(text, "Error loading plugin '") && strings.Contains(text, "No module named 'ansible_collections.") {
		return // a missing collection is reported where a task needs it
	}
	c.warn(text, posOf(err))
}

// Verbose implements usererr.Sink.
func (*checker) Verbose(int, string) {}

// Deprecated implements usererr.Sink.
func (c *checker) Deprecated(d usererr.Deprecation) { c.warn(usererr.Brief(&d.Error), d.Pos) }

func (c *checker) warn(text string, pos value.Pos) {
	if f := c.fault(text, pos); !c.twice(f) {
		c.report.Warnings = append(c.report.Warnings, f)
	}
}

func (c *checker) problem(err error, pos value.Pos) {
	if p := posOf(err); !p.IsZero() {
		pos = p
	}
	text := usererr.Brief(err)
	var e *usererr.Error
	if errors.As(err, &e) && e.Help != "" {
		text += " " + e.Help
	}
	if strings.Contains(text, vault.NoSecrets) {
		text += cmp.Or(c.vaultHint, " Give the password with --vault-password-file, --vault-id or --ask-vault-password.")
	}
	if f := c.fault(text, pos); !c.twice(f) {
		c.report.Problems = append(c.report.Problems, f)
	}
}

func (c *checker) fault(text string, pos value.Pos) Fault {
	f := Fault{Text: strings.Join(strings.Fields(text+" "+c.Remedy(text)), " ")}
	if !pos.IsZero() {
		f.File, f.Line, f.Column = c.short(pos.File), pos.Line, pos.Column
	}
	return f
}

func (c *checker) twice(f Fault) bool {
	key := fmt.Sprint(f)
	seen := c.seen[key]
	c.seen[key] = true
	return seen
}

// posOf is the position of the innermost error that has one.
func posOf(err error) value.Pos {
	var pos value.Pos
	for err != nil {
		if e, ok := err.(*usererr.Error); ok && !e.Pos.IsZero() { //nolint:errorlint // every link is looked at
			pos = e.Pos
		}
		err = errors.Unwrap(err)
	}
	return pos
}

// short is a file name relative to the project.
func (c *checker) short(path string) string {
	if rel, err := filepath.Rel(c.dir, path); err == nil && !strings.HasPrefix(rel, "..") {
		return rel
	}
	return path
}

// finish sorts the report and sets its verdict.
func (c *checker) finish() *Report {
	r := &c.report
	for _, m := range c.tasks {
		r.Modules = append(r.Modules, *m)
	}
	slices.SortFunc(r.Modules, func(a, b Module) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Name, b.Name))
	})
	place := func(a, b Fault) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	}
	slices.SortStableFunc(r.Problems, place)
	slices.SortStableFunc(r.Warnings, place)
	slices.SortStableFunc(r.Unjudged, place)
	slices.SortStableFunc(r.Unfollowed, place)
	r.OK = len(r.Problems) == 0
	return r
}
