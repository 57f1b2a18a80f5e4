// Package explain reports where the value of a variable comes from, without running a task.
//
// Values come from the layers and the template engine of runs. The package walks the plays and
// notes the statements that may define variables in a run. A value whose rendering reads such a
// variable is reported as unknown, and one that reads vault content is masked.
package explain

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/engine/run"
	"volant/controller/link/reach"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
	"volant/internal/suggest"
)

// Request names the variable and its surroundings.
type Request struct {
	Variable    string // a name, or a path such as a.b[0]
	Host        string
	Playbook    string // may be empty
	PlaybookDir string // absolute, or empty; used without a playbook
	Inventory   []string
	ExtraVars   []string
	Login       reach.Login
}

const maxPath = 1024

var (
	pathPattern = lazyregexp.New(`^[A-Za-z_]\w*(\.\w+|\[-?\d+\]|\['[^'\\]*'\]|\["[^"\\]*"\])*$`)
	pathElement = lazyregexp.New(`'[^']*'|"[^"]*"|-?\w+`)
)

// explainer makes one report. Only one goroutine uses it.
type explainer struct {
	project *run.Project
	store   *vars.Store
	dirs    *inventory.VarsDirs
	reach   *reach.Settings
	secrets *secrets
	merge   bool
	basedir string // whose group_vars and host_vars count outside of plays
	report  *Report
	path    []string // the name of the variable, and the keys below it

	loader   *playbook.Loader // nil without a playbook
	setters  setters
	groups   []string    // patterns of groups that a run may add the host to
	current  *evaluation // in progress
	withheld []string    // plugins that were not run outside of an evaluation
	hidden   []string    // parts of names that are computed from vault content
}

// Explain explains a variable. Project.Secrets must have been called, and the project cannot be
// used for a run afterward.
func Explain(ctx context.Context, p *run.Project, r Request) (*Report, error) {
	if len(r.Variable) > maxPath || !pathPattern.MatchString(r.Variable) {
		return nil, usererr.New(usererr.Options, value.Pos{}, "%q is not a variable name, or a path such as a.b[0]['c-d']", usererr.Shorten(r.Variable))
	}
	e := &explainer{
		project: p, secrets: watchSecrets(p), merge: p.Config.String("DEFAULT_HASH_BEHAVIOUR") == "merge",
		report: &Report{Variable: r.Variable, Host: r.Host},
		reach:  &reach.Settings{Login: *p.Login(r.Login), Config: p.Config},
	}
	for _, key := range pathElement.FindAllString(r.Variable, -1) {
		e.path = append(e.path, strings.Trim(key, `'"`))
	}
	p.Trace, p.Withheld = &inventory.Trace{}, e.withhold
	p.NewEngine()
	if err := e.explain(ctx, r); err != nil {
		return nil, e.hideNames(cmp.Or(e.secrets.lockedFile(), err))
	}
	return e.report, e.hideNames(ctx.Err())
}

func (e *explainer) explain(ctx context.Context, r Request) error {
	p := e.project
	basedir, dirs := cmp.Or(r.PlaybookDir, p.Dir), []string{}
	if r.Playbook != "" {
		basedir, dirs = filepath.Dir(p.Absolute(r.Playbook)), p.PlaybookDirs([]string{r.Playbook})
	} else if r.PlaybookDir != "" {
		dirs = append(dirs, r.PlaybookDir)
	}
	modules, err := p.Modules(nil, dirs...)
	if err != nil {
		return err
	}
	names, end := p.Names(modules, dirs...)
	defer end()
	names.Sink = usererr.Discard // no module runs
	for _, dir := range dirs {
		names.AddDir(dir)
	}
	if err := p.Variables(r.ExtraVars); err != nil {
		return err
	}
	opened := e.secrets.opened.Load()
	if err := cmp.Or(p.Load(ctx, r.Inventory, "", false), e.secrets.lockedFile()); err != nil {
		return err
	}
	e.secrets.inInventory = e.secrets.opened.Load() != opened
	if p.Inventory.Seen(r.Host) == nil {
		var known []string
		for _, h := range p.Inventory.Hosts() {
			known = append(known, h.Name)
		}
		return usererr.New(usererr.Options, value.Pos{}, "the inventory has no host %q%s", r.Host, suggest.Meant(r.Host, known))
	}
	opt := p.StoreOptions(ctx, basedir, p.RunVars(&run.Request{}))
	opt.Sink = usererr.Discard
	e.store, e.dirs, e.basedir = vars.New(opt), opt.Dirs, basedir
	for _, plugin := range e.withheld {
		e.note("The inventory uses %s, which was not run. Its hosts, groups and variables may differ in a run.", plugin)
	}
	if r.Playbook != "" {
		e.loader = p.Loader(ctx, e.store, names)
		e.loader.Plugins, e.loader.Hosts, e.loader.Sink = anyModule{names}, nil, usererr.Discard
		e.watchNames(ctx)
		if err := e.playbook(ctx, r.Playbook); err != nil || len(e.report.Scopes) > 0 {
			return err
		}
		e.note("No play targets %s. This is what other hosts see in hostvars after the playbook.", r.Host)
	} else if bases := p.Inventory.Bases(); len(dirs) == 0 && len(bases) == 1 && filepath.Clean(bases[0]) == filepath.Clean(basedir) {
		e.basedir = "" // its group_vars and host_vars are those of the inventory
	}
	c, err := e.store.Host(r.Host, e.basedir)
	if err != nil {
		return err
	}
	s := &site{explainer: e, vars: c, search: []string{e.store.Basedir()}}
	e.report.Scopes = []*Scope{{Variable: s.describe(ctx)}}
	if r.Playbook == "" && e.report.Scopes[0].Status == Undefined {
		e.note("Roles and plays were not searched. Name a playbook to include them.")
	}
	return nil
}

// withhold is called for a plugin that was not run.
func (e *explainer) withhold(plugin string) {
	if e.current != nil {
		e.current.add(Cause{Reason: plugin + " is not run"})
	} else {
		e.withheld = append(e.withheld, plugin)
	}
}

func (e *explainer) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(e.report.Notes, text) {
		e.report.Notes = append(e.report.Notes, text)
	}
}

// unread reports a statement whose file is not known or cannot be read.
func (e *explainer) unread(reason string, pos value.Pos) {
	at := locate(pos)
	if !slices.ContainsFunc(e.report.Unread, func(c Cause) bool { return c.Location == at && c.Reason == reason }) {
		e.report.Unread = append(e.report.Unread, Cause{Reason: reason, Definition: Definition{Location: at}})
	}
}

// anyModule accepts modules of collections that are not installed, since no module runs.
type anyModule struct{ *compile.Catalog }

// Action implements playbook.Plugins.
func (m anyModule) Action(name string, collections []string) (string, bool, error) {
	resolved, ok, err := m.Catalog.Action(name, collections)
	if !ok && strings.Count(name, ".") >= 2 && !strings.HasPrefix(name, "with_") {
		return name, true, nil
	}
	return resolved, ok, err
}
