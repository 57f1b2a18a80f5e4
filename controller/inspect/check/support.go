package check

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/change/plan"
	"volant/controller/engine/run"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// lenient lets names that nothing stands for pass when playbooks are loaded,
// so that one of them does not hide the others.
type lenient struct {
	playbook.Plugins
	playbook.ActionSuggester
	unknown map[string]bool
	passed  int // how often an unknown name was let pass
}

// Action implements playbook.Plugins.
func (l *lenient) Action(name string, collections []string) (string, bool, error) {
	resolved, ok, err := l.Plugins.Action(name, collections)
	if !ok && err == nil && strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.") == "" {
		l.unknown[name] = true
		l.passed++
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
	mayEnd  map[*playbook.Play]bool // plays with a meta task so far that can skip later tasks

	byDefault      map[value.Pos]bool // the tasks of a run without --tags
	taggedNever    bool               // the other tasks are being checked
	metTaggedNever bool               // there are such tasks
}

var (
	_ compile.Watcher = (*watching)(nil)
	_ compile.Lenient = (*watching)(nil)
)

const unresolved = "couldn't resolve module/action"

// Unresolved implements compile.Lenient.
func (w *watching) Unresolved(resolved string) bool { return w.unknown[resolved] }

// Action implements compile.Support.
func (w *watching) Action(resolved string, collections []string) string {
	if w.Unresolved(resolved) {
		return unresolved
	}
	return w.Have.Action(resolved, collections)
}

// text is a refusal in the words of a run.
func (w *watching) text(r compile.Refusal) string {
	if !r.Unresolved || r.Note != "" {
		return r.Text()
	}
	return unresolved + " '" + r.Name + "'. This often indicates a misspelling, missing collection, or incorrect module path."
}

// suggestion returns the suggestion for the name that a refusal is about.
func (w *watching) suggestion(r compile.Refusal) usererr.Suggestion {
	if r.Unresolved {
		return w.suggestAction(r.Task)
	}
	return r.Suggestion()
}

func (w *watching) suggestAction(t *playbook.Task) usererr.Suggestion {
	return w.c.loader.SuggestAction(t.ActionName(), playbook.TextList(t.Keywords.Value(playbook.Collections)))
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
		if collection == "" || r.Note != "" || (!r.Unresolved && !r.Unknown) {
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
	pos       value.Pos
	variables *noVars
}

// Warning implements usererr.Sink. It drops what may come from a variable that has no value here.
func (p placed) Warning(err error) {
	if len(p.variables.read) == 0 {
		p.warn(usererr.Brief(err), cmp.Or(posOf(err), p.pos))
	}
}

// Deprecated implements usererr.Sink. It drops what may come from a variable that has a value in a
// run.
func (p placed) Deprecated(d usererr.Deprecation) {
	for _, name := range p.variables.read {
		if p.spelling.defined[name] || builtinVariables[name] || strings.HasPrefix(name, "ansible_") {
			return
		}
	}
	p.warn(usererr.Brief(&d.Error), cmp.Or(d.Pos, p.pos))
}

// Unloadable implements compile.Watcher.
func (w *watching) Unloadable(t *playbook.Task, err error) {
	if w.checkedBefore(t) {
		return
	}
	pos := posOf(err)
	if pos.IsZero() {
		pos = t.Pos
	}
	fault := &usererr.Error{Msg: sentence(usererr.Brief(err)) + ifReached, Pos: pos, Suggestion: usererr.SuggestionOf(err)}
	if t.NotRescuable() {
		fault.Msg = sentence(usererr.Brief(err)) + " With `rescuable: false`, the run ends if the include is reached."
	}
	if t.NotRescuable() && !dependsOnValues(err) && w.alwaysRuns(t, playbook.Effective(t)) {
		w.c.problem(fault, pos)
		return
	}
	w.c.warnOf(fault.Msg, pos, fault.Suggestion)
}

// Step implements compile.Watcher.
func (w *watching) Step(t *playbook.Task, kw playbook.Keywords) {
	if w.checkedBefore(t) {
		return
	}
	w.c.inert.task(t)
	name := t.Resolved
	if name == "" {
		name = t.ActionName()
	}
	if name != "" && !w.c.isDisabledGathering(t) {
		if w.c.tasks[name] == nil {
			w.c.tasks[name] = &Module{Name: name, Path: w.path(t, name)}
		}
		w.c.tasks[name].Tasks++
		if t.Resolved == "" && w.c.tasks[name].Path == "nothing" && !playbook.MaybeTemplate(t.Action) { // the value of `action` is resolved late
			w.c.warnOf("Cannot resolve '"+name+"' to an action or module. The task fails if it is reached.", t.Pos, w.suggestAction(t))
		}
	}
	if why, isCommand := w.c.modes.reason(t, kw); why != "" {
		if isCommand && plan.WrittenCommandOnlyReads(t, kw) {
			why = "Check mode skips it. The command is known to only read, so you can set `check_mode: false` to run it in check mode."
		}
		if f := w.c.fault(why, t.Pos); !w.c.twice(f) {
			w.c.report.Unjudged = append(w.c.report.Unjudged, f)
		}
	}
	w.c.spelling.task(t, kw) // the conditions may use the variables that it notes
	w.conditions(t, kw)
}

// isDisabledGathering reports whether t is the implied first task of a play without gathering.
func (c *checker) isDisabledGathering(t *playbook.Task) bool {
	if t.ActionName() != "gather_facts" {
		return false
	}
	for _, p := range c.plans {
		if p.Setup == nil || p.Setup.Task != t {
			continue
		}
		if wanted := p.Play.Values.GatherFacts; wanted != nil {
			return !*wanted
		}
		return c.Config.String("DEFAULT_GATHERING") == "explicit"
	}
	return false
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
	case t.Resolved == "" && playbook.MaybeTemplate(t.Action):
		return "host"
	case w.Action(name, nil) != "":
		return "nothing"
	case w.c.HasAction(name):
		return "plugin"
	case own && (short == "package" || short == "service"):
		return "host"
	case strings.HasPrefix(name, "ansible.legacy."): // a file of the project
		return "python"
	case slices.Contains(w.Natives, short), own && helpers[short]:
		return "native"
	}
	return "python"
}
