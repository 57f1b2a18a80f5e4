// Package findings finds the errors that the files of a project show without a run: missing
// handlers, files and templates, syntax errors, wrong options of modules, and paths that a run
// refuses. It renders no template and runs no module. What it cannot decide, it counts.
package findings

import (
	"context"
	"fmt"
	"iter"

	"volant/controller/inspect/check/modulespec"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// Finding is one error in a project.
type Finding struct {
	Text  string
	Meant string // the name that was probably meant, or ""
	Pos   value.Pos
}

// Unchecked counts the places that only a run can decide.
type Unchecked struct {
	Notifications int `json:"notifications"`    // names in notify
	Files         int `json:"files"`            // names of files and templates
	Options       int `json:"options"`          // tasks whose options were not all compared with the module's
	Groups        int `json:"groups,omitempty"` // names of groups and hosts that no static inventory has

	// Vaults and UnreadableVaults count the encrypted files and inline values that could and that
	// could not be decrypted.
	Vaults           int `json:"vaults,omitempty"`
	UnreadableVaults int `json:"unreadable_vaults,omitempty"`
}

// Project is what a Finder needs to know of a project.
type Project struct {
	Engine  *template.Engine
	Names   *compile.Catalog
	Plugins compile.Support
	// MetaActions are the names that the meta module accepts.
	MetaActions []string
	// LoadVariables returns the content of a file of variables, or nil.
	LoadVariables func(path string) *value.Dict
	// VariablesUsed is called for the files of variables that must load.
	VariablesUsed func(path string)
	// TemplateUsed is called for the template files that tasks use, directly or through others.
	TemplateUsed func(path string)
}

// Finder collects the findings of one project. It is used by one goroutine at a time.
type Finder struct {
	project Project
	specs   *modulespec.Reader // nil without ansible-core

	found     []Finding
	reported  map[subject]bool
	unchecked map[subject]bool
	plugins   map[string]bool // by kind and name: those that were looked up or reported
	inspected map[string]bool // template files, by path, options and search path
	variables []*value.Dict
	values    map[*value.Template]*template.Outline

	compared      map[comparison]bool
	actionPlugins map[string]bool // by the full name of a module

	missing []missingFile
	writers writers
	// projectPaths are the variables that hold a path in the project; nil before the first use.
	projectPaths map[string]bool
}

// subject is a name at a place. kind says what is checked of it.
type subject struct {
	kind, name string
	pos        value.Pos
}

// The kinds of subject that Unchecked counts.
const (
	notification = "notification"
	file         = "file"
	option       = "option"
)

// New returns a Finder.
func New(project Project) *Finder {
	f := &Finder{
		project:   project,
		reported:  map[subject]bool{},
		unchecked: map[subject]bool{},
		plugins:   map[string]bool{},
		inspected: map[string]bool{},
		values:    map[*value.Template]*template.Outline{},

		compared:      map[comparison]bool{},
		actionPlugins: map[string]bool{},
	}
	if u := project.Names.Union; u != nil {
		f.specs = modulespec.NewReader(u.Core().Path, u.CollectionDir)
	}
	return f
}

// Reported notes a plugin that has been reported already.
func (f *Finder) Reported(kind, name string) { f.plugins[kind+" "+name] = true }

// Variables adds a mapping whose templates Finish checks.
func (f *Finder) Variables(d *value.Dict) { f.variables = append(f.variables, d) }

// Playbook checks the plays of one playbook, in their order.
func (f *Finder) Playbook(ctx context.Context, plans []*compile.Plan) {
	f.writers.beginPlaybook()
	for _, plan := range plans {
		f.play(ctx, plan, false)
	}
}

// Role checks a play that was made to check one role. The play that will use the role is unknown.
func (f *Finder) Role(ctx context.Context, plan *compile.Plan) {
	f.writers.beginPlaybook()
	f.play(ctx, plan, true)
}

// Finish returns the findings, and the counts of what was not checked.
func (f *Finder) Finish(ctx context.Context) ([]Finding, Unchecked) {
	anywhere := &site{Finder: f, scope: f.scope(ctx, template.ScopeOptions{})}
	for _, d := range f.variables {
		anywhere.templatesIn(d)
	}
	f.reportMissingFiles()
	counts := map[string]int{}
	for s := range f.unchecked {
		if !f.reported[s] {
			counts[s.kind]++
		}
	}
	return f.found, Unchecked{Notifications: counts[notification], Files: counts[file], Options: counts[option]}
}

// report adds a finding, once for each subject.
func (f *Finder) report(s subject, meant, format string, args ...any) {
	if !f.reported[s] {
		f.reported[s] = true
		f.found = append(f.found, Finding{Text: fmt.Sprintf(format, args...), Meant: meant, Pos: s.pos})
	}
}

func (f *Finder) scope(ctx context.Context, opt template.ScopeOptions) *template.Scope {
	opt.Sink = usererr.Discard
	return f.project.Engine.Scope(ctx, noVariables{}, opt)
}

type noVariables struct{}

// Lookup implements template.Vars.
func (noVariables) Lookup(string) (v any, marked, ok bool) { return nil, false, false }

// Names implements template.Vars.
func (noVariables) Names() iter.Seq[string] { return func(func(string) bool) {} }

// step is a task with the keywords that it has or inherits.
type step struct {
	task     *playbook.Task
	keywords playbook.Keywords
}

// play is what one play consists of, with its dynamic includes.
type play struct {
	*playbook.Play
	roleAlone bool
	steps     []step
	handlers  handlers
	// fromHost are the registered variables that hold the result of a remote task.
	fromHost map[string]bool
}

var (
	_ compile.Watcher        = (*play)(nil)
	_ compile.HandlerWatcher = (*play)(nil)
)

// Action implements compile.Support.
func (*play) Action(string, []string) string { return "" }

// Plugin implements compile.Support.
func (*play) Plugin(string, string, []string) (string, bool) { return "", true }

// Step implements compile.Watcher.
func (p *play) Step(t *playbook.Task, keywords playbook.Keywords) {
	p.steps = append(p.steps, step{t, keywords})
	if t.Handler {
		p.handlers.add(t)
	}
}

// Handlers implements compile.HandlerWatcher.
func (p *play) Handlers(blocks []*playbook.Block) {
	for _, b := range blocks {
		p.handlers.addBlock(b)
	}
}

// Unloadable implements compile.Watcher.
func (p *play) Unloadable(*playbook.Task, error) { p.handlers.incomplete = true }

// Unfollowed implements compile.Watcher.
func (p *play) Unfollowed(t *playbook.Task) {
	p.handlers.incomplete = p.handlers.incomplete || mayAddHandlers(t)
}

// site is where a template or a name is used: in a task, in a play, or, for a variable, anywhere.
type site struct {
	*Finder
	step                  // its task is nil outside of tasks
	play  *play           // nil for a variable
	scope *template.Scope // searches files as a run does at this place
	// searchPath are the directories that scope searches.
	searchPath []string
}

func (f *Finder) play(ctx context.Context, plan *compile.Plan, roleAlone bool) {
	p := &play{Play: plan.Play, roleAlone: roleAlone, fromHost: map[string]bool{}}
	p.Handlers(plan.Play.Handlers)
	compile.Preflight([]*compile.Plan{plan}, p)

	f.siteOf(ctx, p, step{}).varsFiles()
	for _, st := range p.steps {
		s := f.siteOf(ctx, p, st)
		s.notifications()
		s.options()
		s.metaAction()
		s.textLoop()
		s.source()
		s.taskTemplates()
		s.refusedPaths()
		s.noteResult()
		f.writers.add(s)
	}
}

func (f *Finder) siteOf(ctx context.Context, p *play, st step) *site {
	opt := template.ScopeOptions{Basedir: p.Dir, SearchPath: []string{p.Dir}}
	if t := st.task; t != nil {
		opt.SearchPath = t.SearchPathFrom(p.Dir)
		if t.Role != nil {
			opt.RolePath = t.Role.Path
		}
	}
	return &site{Finder: f, step: st, play: p, scope: f.scope(ctx, opt), searchPath: opt.SearchPath}
}

// collections returns the search list of the task.
func (s *site) collections() []string {
	return playbook.TextList(s.keywords.Value(playbook.Collections))
}

// placeOf returns where v is written, or else the fallback.
func placeOf(v any, fallback value.Pos) value.Pos {
	if pos := value.PosOf(v); pos.Line > 0 {
		return pos
	}
	return fallback
}

// eachTemplate calls visit for each text that is written in v.
func eachTemplate(v any, visit func(*value.Template)) {
	seen := map[any]bool{} // YAML aliases can repeat a container many times
	var walk func(v any)
	walk = func(v any) {
		switch v := v.(type) {
		case *value.Template:
			visit(v)
		case *value.List:
			if v != nil && !seen[v] {
				seen[v] = true
				for _, item := range v.Items {
					walk(item)
				}
			}
		case *value.Dict:
			if !seen[v] {
				seen[v] = true
				for _, item := range v.All() {
					walk(item)
				}
			}
		}
	}
	walk(v)
}
