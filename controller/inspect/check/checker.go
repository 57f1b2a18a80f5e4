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

	"volant/controller/engine/run"
	"volant/controller/inspect/check/findings"
	"volant/controller/inspect/compare"
	"volant/controller/link/reach"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/controller/project/lang/vault"
	"volant/controller/project/usererr"
	"volant/controller/report/callbacks"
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
	// Unchecked counts what only a run can decide.
	Unchecked findings.Unchecked `json:"unchecked"`
	// Skipped counts the playbooks and plays that were not checked. Each has a warning.
	Skipped int `json:"skipped,omitempty"`
	// OlderCore is the version of the installed ansible-core, if it is older than core_behavior.
	OlderCore string `json:"older_core,omitempty"`
}

// Fault is one finding with its place.
type Fault struct {
	Text   string `json:"text"`
	File   string `json:"file,omitempty"`
	Line   int    `json:"line,omitempty"`
	Column int    `json:"column,omitempty"`
	// Suggestion names what was probably meant, in a sentence.
	Suggestion string `json:"suggestion,omitempty"`
}

// Module is a module or action that tasks use, and how it runs.
type Module struct {
	Name  string `json:"name"`
	Path  string `json:"path"` // native, python, host (which module depends on it), plugin, controller or nothing
	Tasks int    `json:"tasks"`
}

// Input says what to check.
type Input struct {
	Dir                   string   // file names are shown relative to it
	Paths                 []string // absolute, of playbooks and of directories of projects or roles
	ExtraVars, ModulePath []string
	Inventory             []string // absolute paths or host lists; they replace the configured inventory
	UnknownSettings       []*usererr.Error
}

// newReport returns a report whose lists are empty, and not null, in JSON.
func newReport() *Report {
	return &Report{Playbooks: []string{}, Problems: []Fault{}, Warnings: []Fault{}, Unjudged: []Fault{}, Unfollowed: []Fault{}, Modules: []Module{}}
}

// checkOnce checks a project with whatever its files and its engine can decrypt.
func checkOnce(ctx context.Context, loader *callbacks.Loader, in Input, met *vaults) (*Report, error) {
	c := &checker{report: *newReport(), vaults: met, Project: loader.Project, dir: in.Dir, seen: map[string]bool{}, tasks: map[string]*Module{}}
	if err := c.prepare(ctx, in); err != nil {
		return nil, err
	}
	defer c.end()
	for _, path := range in.Paths {
		if err := c.path(path); err != nil {
			return nil, err
		}
	}
	c.finder = c.newFinder()
	c.inert = variableWalker{c, map[*value.Dict]bool{}, c.variables}
	c.inert.project(ctx, in.Inventory...)
	c.warnUnreadInventories(ctx, in.Inventory)
	c.warnInvalidVariableDirectories()
	c.preflight()
	c.reportUnresolved()
	c.warnFindings(ctx)
	c.misspellings()
	for _, unknown := range in.UnknownSettings {
		c.problem(unknown, unknown.Pos)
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
	modes   checkModes
	plays   []*playbook.Play
	books   []book
	plans   map[*playbook.Play]*compile.Plan
	finder  *findings.Finder
	report  Report
	inert   variableWalker
	seen    map[string]bool
	tasks   map[string]*Module

	inventories []string             // the sources that were given or configured
	static      *inventory.Inventory // what their files have; may be nil
	// plansWithNever also have the tasks tagged `never`. It is nil if there are none.
	plansWithNever map[*playbook.Play]*compile.Plan

	lenient    *lenient
	unresolved []error // see loadLeniently
	spelling   *spelling
	vaults     *vaults // nil in a scan

	hasAllVariables bool   // a run gets no other extra variables
	vaultHint       string // how to supply a vault password, for a command without the vault options
}

// prepare makes what playbooks are loaded with. The inventory is not used: each play is
// checked as if it had hosts.
func (c *checker) prepare(ctx context.Context, in Input) error {
	if err := c.Variables(in.ExtraVars); err != nil {
		return err
	}
	c.inventories = in.Inventory
	if len(c.inventories) == 0 && c.Config.IsSet("DEFAULT_HOST_LIST") {
		c.inventories = c.Config.Strings("DEFAULT_HOST_LIST")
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
		adviser := run.NewCoreAdviser(c.Project, u.Core().Version)
		if warning := adviser.OlderCoreWarning(); warning != "" {
			c.report.OlderCore = u.Core().Version
			c.warn(warning, value.Pos{})
		}
		for _, text := range adviser.Advice() {
			c.warn(text, value.Pos{})
		}
	}
	c.names, c.end = c.Names(u, dirs...)
	c.names.Sink = c
	c.modes = newCheckModes(c.names)
	c.loader = c.Loader(ctx, c.Store(ctx, c.Dir, nil), c.names)
	c.loader.Sink, c.loader.LocateErrors = c, true
	c.support = &watching{RequiredPlugins: c.uses(ctx), c: c, ctx: ctx, unknown: map[string]bool{}, mayEnd: map[*playbook.Play]bool{}}
	c.lenient = &lenient{Plugins: c.names, ActionSuggester: c.names, unknown: c.support.unknown}
	c.loader.Plugins = c.lenient
	c.spelling = newSpelling()
	return nil
}

// uses finds the plugins that the settings and the inventory need. Inventory
// scripts and plugins are not run.
func (c *checker) uses(ctx context.Context) *run.RequiredPlugins {
	login := c.Login(reach.Login{})
	if len(c.inventories) > 0 {
		o := c.InventoryOptions(ctx)
		o.Sink, o.Static = nil, true
		if inv, err := inventory.Load(ctx, c.inventories, o); err == nil {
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
	hasPlaybook := role || slices.ContainsFunc(found, func(f string) bool { return !c.mayBeData(f) })
	for _, f := range found {
		if !hasPlaybook || !c.skipData(f) {
			c.load(f, role || isTestOfRole(f))
		}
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

// isTestOfRole reports whether a playbook is among the tests or examples that a role ships with.
func isTestOfRole(file string) bool {
	dir := filepath.Dir(file)
	return slices.Contains([]string{"test", "tests", "examples"}, filepath.Base(dir)) && isRole(filepath.Dir(dir))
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
		case d.IsDir() || !d.Type().IsRegular() || strings.HasPrefix(name, ".") || name == compare.AcceptFileName:
			return nil
		case strings.HasSuffix(name, ".yml") || strings.HasSuffix(name, ".yaml"):
			if !c.isPlaybook(path) {
				c.warnMalformedPlaybook(path)
			} else if len(out) < maxPlaybooks {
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
	loaded, err := loadLeniently(c, func(l *playbook.Loader) (*playbook.Playbook, error) { return l.Load(path) })
	if err != nil && example && strings.HasPrefix(strings.ToLower(usererr.Brief(err)), "the role '") {
		c.notChecked(usererr.Brief(err), err, value.Pos{})
		return
	}
	if err != nil {
		c.unloadable(err, value.Pos{})
		return
	}
	for _, p := range loaded.Plays {
		c.modes.share(p, loaded.Plays[0])
	}
	c.plays = append(c.plays, loaded.Plays...)
	c.books = append(c.books, book{plays: loaded.Plays})
}

// role checks a role alone, as if a play of one role had it.
func (c *checker) role(path string) {
	c.report.Playbooks = append(c.report.Playbooks, c.short(path))
	c.support.Dirs = append(c.support.Dirs, path)
	play, err := loadLeniently(c, func(l *playbook.Loader) (*playbook.Play, error) {
		return l.Make(value.DictOf("name", "check", "hosts", "all", "gather_facts", false,
			"roles", value.ListOf(value.DictOf("role", path))), filepath.Dir(path))
	})
	if err != nil {
		c.unloadable(err, value.Pos{})
		return
	}
	c.plays = append(c.plays, play)
	c.books = append(c.books, book{plays: []*playbook.Play{play}, roleAlone: true})
}

// compile returns the plans of the plays that compile, and reports the others.
func (c *checker) compile(opt compile.Options) []*compile.Plan {
	c.names.Sink, c.loader.Sink = nil, nil // loading has given the warnings already
	var plans []*compile.Plan
	c.plans = map[*playbook.Play]*compile.Plan{}
	for _, loaded := range c.plays {
		plan, err := c.compilePlay(loaded, opt)
		if err != nil {
			c.unloadable(err, loaded.Pos)
			continue
		}
		plans = append(plans, plan)
		c.plans[loaded] = plan
	}
	return plans
}

func (c *checker) compilePlay(loaded *playbook.Play, opt compile.Options) (*compile.Plan, error) {
	p := loaded.Clone()
	c.modes.share(p, loaded)
	if err := c.finishPlay(p); err != nil {
		return nil, err
	}
	return compile.Compile(c.loader, p, opt)
}

// preflight checks every play as a run does before it connects.
func (c *checker) preflight() {
	for _, p := range c.plays {
		c.spelling.keywords(p.Keywords) // compiling removes the templates that fail
	}
	refusals := compile.Preflight(c.compile(compile.Options{}), c.support)
	for _, r := range refusals {
		c.finder.Reported(r.Kind, r.Name)
	}
	for _, r := range c.support.byCollection(refusals) {
		suggestion := c.support.suggestion(r)
		switch {
		case r.Unknown:
			c.warnOf(r.Text(), r.Pos, suggestion)
		case r.Included && r.Unresolved:
			c.warnOf(c.support.text(r)+ifReached, r.Pos, suggestion)
		case !r.Unresolved && c.Config.String("VOLANT_UNSUPPORTED") == "warn": // the run starts
			c.warn(r.Text(), r.Pos)
		default:
			c.problem(&usererr.Error{Msg: c.support.text(r), Pos: r.Pos, Suggestion: suggestion}, r.Pos)
		}
	}
	c.checkTaggedNever(refusals)
}

// ifReached is added to a message about a file that include_tasks or include_role names.
const ifReached = " The include fails if it is reached."

// Warning implements usererr.Sink.
func (c *checker) Warning(err error) {
	text := usererr.Brief(err)
	if strings.HasPrefix(text, "Error loading plugin '") && strings.Contains(text, "No module named 'ansible_collections.") {
		return // a missing collection is reported where a task needs it
	}
	c.warnOf(text, posOf(err), usererr.SuggestionOf(err))
}

// Verbose implements usererr.Sink.
func (*checker) Verbose(int, string) {}

// Deprecated implements usererr.Sink.
func (c *checker) Deprecated(d usererr.Deprecation) { c.warn(usererr.Brief(&d.Error), d.Pos) }

func (c *checker) warn(text string, pos value.Pos) { c.warnOf(text, pos, usererr.Suggestion{}) }

// warnOf is warn with a suggestion.
func (c *checker) warnOf(text string, pos value.Pos, s usererr.Suggestion) {
	f := c.fault(text, pos)
	f.Suggestion = s.Line()
	if !c.twice(f) {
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
		text = sentence(text) + " " + e.Help
	}
	if strings.Contains(text, vault.NoSecrets) {
		text += cmp.Or(c.vaultHint, " Give the password with --vault-password-file, --vault-id or --ask-vault-password.")
	}
	f := c.fault(text, pos)
	f.Suggestion = usererr.SuggestionOf(err).Line()
	if !c.twice(f) {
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
	r.Unchecked.Vaults, r.Unchecked.UnreadableVaults = c.vaults.count()
	r.OK = len(r.Problems) == 0
	return r
}
