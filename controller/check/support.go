package check

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/lang/compile"
	"volant/controller/lang/playbook"
	"volant/controller/lang/template"
	"volant/controller/run"
	"volant/controller/usererr"
	"volant/internal/py/value"
)

// lenient lets names that nothing stands for pass when playbooks are loaded,
// so that one of them does not hide the others.
type lenient struct {
	playbook.Plugins
	unknown map[string]bool
}

// Action implements playbook.Plugins.
func (l *lenient) Action(name string, collections []string) (string, bool, error) {
	resolved, ok, err := l.Plugins.Action(name, collections)
	if !ok && err == nil && strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.") == "" {
		l.unknown[name] = true
		return name, true, nil
	}
	return resolved, ok, err
}

// watching is the support of a run that also notes what it is asked about.
type watching struct {
	*run.RequiredPlugins
	c       *checker
	ctx     context.Context //nolint:containedctx // lives as long as the check
	unknown map[string]bool
}

var _ compile.Watcher = (*watching)(nil)

const unresolved = "couldn't resolve module/action"

// Action implements compile.Support.
func (w *watching) Action(resolved string, collections []string) string {
	if w.unknown[resolved] {
		return unresolved
	}
	return w.Have.Action(resolved, collections)
}

// text is a refusal in the words of a run.
func (w *watching) text(r compile.Refusal) string {
	if r.Why != unresolved || r.Note != "" {
		return r.Text()
	}
	return unresolved + " '" + r.Name + "'. This often indicates a misspelling, missing collection, or incorrect module path."
}

// missingCollection returns the collection of a plugin's full name if it is not installed, or "".
func (w *watching) missingCollection(name string) string {
	if ns := strings.SplitN(name, ".", 3); len(ns) == 3 && w.Catalog.Union != nil && w.Catalog.Union.CollectionDir(ns[0]+"."+ns[1]) == "" &&
		name != "ansible.builtin."+ns[2] && name != "ansible.legacy."+ns[2] {
		return ns[0] + "." + ns[1]
	}
	return ""
}

// byCollection joins the refusals of plugins whose collection is not installed: one for each
// collection, at a place where it stops the run if there is one.
func (w *watching) byCollection(list []compile.Refusal) (out []compile.Refusal) {
	at := map[string]int{}
	names := map[string][]string{}
	certain := func(r compile.Refusal) bool { return !r.Unknown && !r.Included }
	for _, r := range list {
		collection := w.missingCollection(r.Name)
		if collection == "" || r.Note != "" || r.Why != unresolved && !r.Unknown {
			out = append(out, r)
			continue
		}
		if i, seen := at[collection]; !seen {
			at[collection] = len(out)
			out = append(out, r)
		} else if certain(r) && !certain(out[i]) {
			out[i] = r
		}
		names[collection] = append(names[collection], strings.TrimPrefix(r.Name, collection+"."))
	}
	for collection, i := range at {
		r := &out[i]
		text := w.text(*r) + " The collection " + collection + " is not installed."
		if used := names[collection]; len(used) > 1 {
			slices.Sort(used)
			text += " The project uses these plugins from it: " + strings.Join(slices.Compact(used), ", ") + "."
		}
		r.Note = text
	}
	return out
}

// Unfollowed implements compile.Watcher.
func (w *watching) Unfollowed(t *playbook.Task) {
	if f := w.c.fault("The target of this dynamic include is known only during a run.", t.Pos); !w.c.twice(f) {
		w.c.report.Unfollowed = append(w.c.report.Unfollowed, f)
	}
}

// placed gives a place to the warnings that have none, such as those of filters.
type placed struct {
	*checker
	pos value.Pos
}

// Warning implements usererr.Sink.
func (p placed) Warning(err error) { p.warn(usererr.Brief(err), cmp.Or(posOf(err), p.pos)) }

// Deprecated implements usererr.Sink.
func (p placed) Deprecated(d usererr.Deprecation) {
	p.warn(usererr.Brief(&d.Error), cmp.Or(d.Pos, p.pos))
}

// Unloadable implements compile.Watcher.
func (w *watching) Unloadable(t *playbook.Task, err error) {
	pos := posOf(err)
	if pos.IsZero() {
		pos = t.Pos
	}
	if t.NotRescuable() {
		w.c.problem(&usererr.Error{Msg: usererr.Brief(err) + " With `rescuable: false`, the run ends if the include is reached.", Pos: pos}, pos)
		return
	}
	w.c.warn(usererr.Brief(err)+ifReached, pos)
}

// Step implements compile.Watcher.
func (w *watching) Step(t *playbook.Task, kw playbook.Keywords) {
	w.c.inert.task(t)
	name := t.Resolved
	if name == "" {
		name = t.ActionName()
	}
	if name != "" {
		if w.c.tasks[name] == nil {
			w.c.tasks[name] = &Module{Name: name, Path: w.path(t, name)}
		}
		w.c.tasks[name].Tasks++
		if t.Resolved == "" && w.c.tasks[name].Path == "nothing" && !playbook.MaybeTemplate(t.Action) { // the value of `action` is resolved late
			w.c.warn("Cannot resolve '"+name+"' to an action or module. The task fails if it is reached.", t.Pos)
		}
	}
	if why := w.c.mode.Unjudged(t, kw); why != "" {
		if f := w.c.fault(why, t.Pos); !w.c.twice(f) {
			w.c.report.Unjudged = append(w.c.report.Unjudged, f)
		}
	}
	for _, k := range []playbook.Keyword{playbook.When, playbook.ChangedWhen, playbook.FailedWhen, playbook.Until} {
		for _, cond := range kw.List(k) {
			w.condition(cond, k, kw.PosOf(k))
		}
	}
	if playbook.Is(t.ActionName(), "assert") {
		that := t.Args.Lookup("that")
		if list, ok := that.(*value.List); ok {
			for _, cond := range list.Items {
				w.condition(cond, playbook.NoKeyword, t.Pos)
			}
		} else {
			w.condition(that, playbook.NoKeyword, t.Pos)
		}
	}
}

// helpers are the modules that actions which are no module of their own run;
// all of them are native.
var helpers = map[string]bool{"template": true, "fetch": true, "script": true, "wait_for_connection": true, "gather_facts": true}

// path is how a task runs.
func (w *watching) path(t *playbook.Task, name string) string {
	short := actions.Short(name)
	spec, own := actions.Lookup(name)
	switch {
	case t.Include != playbook.NotInclude, t.Meta() != "", own && spec.Controller:
		return "controller"
	case w.Action(name, nil) != "":
		return "nothing"
	case own && (short == "package" || short == "service"):
		return "host"
	case strings.HasPrefix(name, "ansible.legacy."): // a file of the project
		return "python"
	case slices.Contains(w.Natives, short), own && helpers[short]:
		return "native"
	}
	return "python"
}

// condition judges what the text alone decides: its syntax, and the type of
// what names nothing. The rest depends on values.
func (w *watching) condition(cond any, k playbook.Keyword, pos value.Pos) {
	if cond == nil {
		return
	}
	t, ok := cond.(*value.Template)
	if ok {
		pos = t.Pos
	}
	_, err := w.c.Engine.Scope(w.ctx, noVars{}, template.ScopeOptions{Basedir: w.c.Dir, Sink: placed{w.c, pos}}).Condition(cond)
	if err == nil {
		return
	}
	text := usererr.Brief(err)
	if !ok || constant(t.Text) || strings.Contains(text, "Syntax error in") {
		where := "condition"
		if k != playbook.NoKeyword {
			where = k.String()
		}
		w.c.problem(&usererr.Error{Msg: where + ": " + text, Pos: pos}, pos)
	}
}

// constant reports whether an expression names no variable, function, filter
// or test.
func constant(text string) bool {
	quote := byte(0)
	word := ""
	for i := 0; i <= len(text); i++ {
		c := byte(' ')
		if i < len(text) {
			c = text[i]
		}
		switch {
		case quote != 0:
			if c == '\\' {
				i++
			} else if c == quote {
				quote = 0
			}
			continue
		case c == '\'' || c == '"':
			quote = c
		case c == '|' || c == '{' && i+1 < len(text) && text[i+1] != '\'' && text[i+1] != '"' && text[i+1] != '}':
			return false
		case c == '_' || c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z':
			word += string(c)
			continue
		}
		switch word {
		case "", "true", "True", "false", "False", "none", "None", "and", "or", "not", "in":
		default:
			if strings.Trim(word, "0123456789") != "" {
				return false
			}
		}
		word = ""
	}
	return true
}

// noVars has no variables.
type noVars struct{}

// Lookup implements template.Vars.
func (noVars) Lookup(string) (v any, marked, ok bool) { return nil, false, false }

// Names implements template.Vars.
func (noVars) Names() iter.Seq[string] { return func(func(string) bool) {} }
