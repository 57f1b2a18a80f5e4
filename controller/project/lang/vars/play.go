package vars

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// Play are the variables of one play, or of one batch of it.
type Play struct {
	store *Store
	play  *playbook.Play
	name  string // rendered
	vars  *value.Dict

	mu       sync.Mutex // guards steps and defaults
	steps    map[*playbook.Task]*stepLayers
	defaults defaultsIndex // the latest

	batch atomic.Pointer[Batch]
}

// Batch is who takes part.
type Batch struct {
	All     []string // every host of the play's pattern
	Hosts   []string // of this batch
	Removed map[string]bool
	Failed  []string
	// Lost are the hosts that failed in this play or are unreachable. Unlike Removed, it has none
	// that failed in an earlier play, was ended, or still has tasks to run.
	Lost map[string]bool
	// Patterns select the hosts of the play.
	Patterns []string

	lists sync.Map // the magic variables that list hosts, by name
}

// Play returns the variables of a play. prompted are the answers of
// vars_prompt and may be nil.
func (s *Store) Play(p *playbook.Play, name string, prompted *value.Dict) *Play {
	vars := p.Vars
	if prompted.Len() > 0 {
		vars = vars.Clone()
		vars.Update(prompted)
	}
	v := &Play{store: s, play: p, name: name, vars: vars, steps: map[*playbook.Task]*stepLayers{}}
	v.batch.Store(&Batch{})
	return v
}

// SetBatch says who takes part from now on. b must not be changed afterwards.
func (p *Play) SetBatch(b *Batch) { p.batch.Store(b) }

// varsFiles returns the dicts of vars_files for host, from the top. As in ansible-core, each
// task sees the files as they are when it starts.
func (p *Play) varsFiles(ctx context.Context, c *Context) ([]*value.Dict, error) {
	var out []*value.Dict
	for _, item := range p.play.VarsFiles {
		names := []any{item}
		if l, ok := item.(*value.List); ok {
			names = l.Items
		}
		scope := p.store.opt.Engine.Scope(ctx, c, p.store.ScopeOptions(c, []string{p.play.Dir}))
	alternatives:
		for _, n := range names {
			v, marked, err := scope.Render(n)
			switch {
			case err != nil && usererr.Is(err, usererr.Undefined):
				if c.task != nil && value.Truth(c.facts.raw.Lookup("module_setup")) { // no fact will define it any more
					return nil, usererr.New(usererr.Generic, value.PosOf(n), "an undefined variable was found when attempting to template the vars_files item %s",
						value.Repr(value.Str(item))).Because(err)
				}
				p.store.opt.Sink.Warning(&usererr.Error{Msg: "skipping vars_files item due to an undefined variable", Pos: value.PosOf(item)})
				break alternatives
			case err != nil:
				return nil, err
			}
			name, ok := value.Text(v)
			if !ok {
				return nil, usererr.New(usererr.Parser, value.PosOf(n), "Invalid `vars_files` value of type '%s'.", value.TypeName(v)).
					WithHelp("A `vars_files` value should either be a string or list of strings.")
			}
			if marked && !template.SafeName(name) {
				return nil, usererr.New(usererr.Generic, value.PosOf(n),
					"the file %s of `vars_files` was named by a managed host, and hosts may not select files on the controller", value.Repr(name))
			}
			path, ok := findIn([]string{p.play.Dir}, "vars", name, p.store.opt.Home)
			if !ok {
				continue
			}
			read := p.store.opt.Files.LoadVarsFile
			if p.store.quiet {
				read = p.store.opt.Files.LoadQuietly
			}
			data, _, err := read(path)
			switch {
			case err != nil && (usererr.KindOf(err) == usererr.Parser || usererr.KindOf(err) == usererr.Undefined):
				return nil, err
			case err != nil:
				return nil, usererr.New(usererr.Generic, value.Pos{}, "Invalid vars_files file %s.", value.Repr(path)).Because(err)
			}
			dicts, err := varDicts(data)
			if err != nil {
				return nil, err
			}
			for _, d := range dicts {
				if d.Len() > 0 {
					p.store.noteReserved(d)
					out = append([]*value.Dict{d}, out...)
					c.files = out // the names of later files may use its variables
				}
			}
			break
		}
	}
	return out, nil
}

// varDicts are the dicts of a variables file: one, a list of them, or none.
func varDicts(data any) ([]*value.Dict, error) {
	items := []any{data}
	switch data := data.(type) {
	case nil:
		return nil, nil
	case *value.List:
		items = data.Items
	}
	var out []*value.Dict
	for _, it := range items {
		d, ok := it.(*value.Dict)
		if !ok {
			return nil, usererr.New(usererr.Parser, value.PosOf(it), "Invalid variable file contents.").
				WithHelp("Variable files must contain either a dictionary of variables, or a list of dictionaries.")
		}
		out = append(out, d)
	}
	return out, nil
}

// findIn looks name up in dir/sub and dir of each directory. home stands for ~.
func findIn(dirs []string, sub, name, home string) (string, bool) {
	if strings.HasPrefix(name, "~") && home != "" {
		name = home + name[1:]
	}
	var tries []string
	if filepath.IsAbs(name) {
		tries = []string{name}
	} else {
		for _, d := range dirs {
			tries = append(tries, filepath.Join(d, sub, name), filepath.Join(d, name))
		}
	}
	for _, t := range tries {
		if _, err := os.Stat(t); err == nil && name != "" {
			return t, true
		}
	}
	return "", false
}

// ScopeOptions are the options of a scope over c with the given search path.
func (s *Store) ScopeOptions(c *Context, search []string) template.ScopeOptions {
	base := s.opt.Basedir
	if c.play != nil && c.play.play.Dir != "" {
		base = c.play.play.Dir
	}
	opt := template.ScopeOptions{SearchPath: search, Basedir: base, BaseName: s.opt.BaseName, Hosts: hosts{s, c}}
	if c.play != nil && len(c.play.batch.Load().All) >= shareFrom {
		opt.Fleet, _ = opt.Hosts.(template.Fleet)
	}
	if c.reader != nil {
		opt.Inputs = hosts{s, c}
	}
	if c.host != "" {
		opt.Fetched = func(path string) bool { return s.Fetched(c.host, path) }
	}
	return opt
}
