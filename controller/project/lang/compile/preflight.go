package compile

import (
	"fmt"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// Support says what can run here. Names are full where ansible-core resolves
// them, else as written. Why texts complete "X ... :".
type Support interface {
	// Action says why a resolved action or module cannot run, or "".
	Action(resolved string, collections []string) (why string)
	// Plugin says the same of a "filter", "test", "lookup", "connection",
	// "become", "shell", "terminal", "cache" or "strategy". known is false when nobody has installed one of
	// that name: it fails where it is reached, as in ansible-core.
	Plugin(kind, name string, collections []string) (why string, known bool)
}

// Watcher is a Support that wants to know what Preflight meets: each step that
// it judges, with its keywords, and each dynamic include that does not load.
type Watcher interface {
	Step(t *playbook.Task, kw playbook.Keywords)
	Unloadable(t *playbook.Task, err error)
	// Unfollowed is told of a dynamic include whose name only a run can tell.
	Unfollowed(t *playbook.Task)
}

// Lenient is a Support whose loader lets the names of unknown actions pass.
type Lenient interface {
	// Unresolved reports whether the resolved name of a task is such a name.
	Unresolved(resolved string) bool
}

// HandlerWatcher is a Watcher that wants to know the handlers that dynamic includes add.
type HandlerWatcher interface {
	// Handlers is given the handlers of the play, with those that one include has added.
	Handlers(blocks []*playbook.Block)
}

// Refusal is a statement of the project that cannot run.
type Refusal struct {
	Task *playbook.Task // nil for a play
	Kind string         // "action", "filter", ...
	Name string
	Why  string
	Pos  value.Pos
	From string // the setting or variable that names it, "" for a statement
	// Unknown says that nobody has installed it: a warning, not a refusal.
	Unknown bool
	// Note is what else there is to say of something that runs; Unknown is set.
	Note string
	// Included says that it stands in a file or role that a dynamic include
	// names: that is loaded only when the include is reached.
	Included bool
	// Unresolved says that the name is no action, and that the loader has let it pass.
	Unresolved bool
}

// Text is the refusal on one line.
func (r Refusal) Text() string {
	if r.Note != "" {
		return r.Note
	}
	from, then := "", "the task fails if it is reached"
	if r.From != "" {
		from = " (" + r.From + ")"
	}
	if r.Kind == "strategy" {
		then = "the run stops if it is reached"
	}
	if r.Unknown {
		return fmt.Sprintf("No %s plugin named '%s'%s is installed; %s.", r.Kind, r.Name, from, then)
	}
	return fmt.Sprintf("The %s '%s'%s cannot run here: %s", r.Kind, r.Name, from, r.Why)
}

// Suggestion suggests a built-in filter, test or lookup for one that nobody has installed.
func (r Refusal) Suggestion() usererr.Suggestion {
	if !r.Unknown {
		return usererr.Suggestion{}
	}
	return template.SuggestPlugin(r.Kind, r.Name)
}

// Fault is the refusal as an error with its place.
func (r Refusal) Fault() *usererr.Error { return usererr.New(usererr.Parser, r.Pos, "%s", r.Text()) }

// maxAhead bounds how many dynamic includes Preflight follows.
const maxAhead = 2000

// Preflight names what cannot run of plans that have hosts, before the first
// connection: of every step that tags left in and that no literal
// `when: false` keeps out, of the handlers, and of the dynamic includes whose
// names are written out. Each name is reported once, where it is first met.
func Preflight(plans []*Plan, s Support) []Refusal {
	f := &preflight{support: s, seen: map[string]bool{}, files: map[string]bool{}}
	for _, p := range plans {
		f.plan = p
		f.play(p.Play)
		for st := range p.Steps() {
			f.step(st.Task, st.Keywords)
		}
		for _, h := range p.Handlers {
			f.step(h, p.handlerKeywords(h))
		}
		f.elsewhere(p.Play)
	}
	return f.out
}

type preflight struct {
	support Support
	plan    *Plan
	needs   Needs           // of its play
	seen    map[string]bool // kind and name
	files   map[string]bool // included files and roles followed
	within  int             // dynamic includes around what is judged
	out     []Refusal
}

func (f *preflight) report(t *playbook.Task, kind, name, why string, unknown bool, pos value.Pos) {
	f.add(Refusal{Task: t, Kind: kind, Name: name, Why: why, Pos: pos, Unknown: unknown})
}

// add keeps the first refusal of each name.
func (f *preflight) add(r Refusal) {
	key := r.Kind + " " + r.Name
	if f.seen[key] {
		return
	}
	f.seen[key], r.Included = true, f.within > 0
	f.out = append(f.out, r)
}

func (f *preflight) play(p *playbook.Play) {
	if v := p.Values; v != nil && v.Strategy != "" {
		f.strategy(v.Strategy, "", p.Keywords.PosOf(playbook.Strategy))
	}
	f.values(nil, p.Vars, nil)
	f.needs = Needs{}
}

func (f *preflight) plugin(t *playbook.Task, kind, name string, collections []string, pos value.Pos) {
	if f.seen[kind+" "+name] {
		return
	}
	why, known := f.support.Plugin(kind, name, collections)
	if why != "" || !known {
		f.report(t, kind, name, why, !known, pos)
	}
}

// conditions are the keywords whose texts are expressions.
var conditions = map[playbook.Keyword]bool{
	playbook.When: true, playbook.ChangedWhen: true, playbook.FailedWhen: true, playbook.Until: true, playbook.Register: true,
}

// failureIgnored reports whether the task's module fails in ansible-core too, and the playbook ignores that.
func (f *preflight) failureIgnored(t *playbook.Task, kw playbook.Keywords, collections []string) bool {
	have, ok := f.support.(interface{ Unpackable(string, []string) bool })
	if !ok || !have.Unpackable(t.Resolved, collections) {
		return false
	}
	for _, s := range kw {
		if s.Key == playbook.IgnoreErrors {
			ignored, _ := playbook.ToBool(s.Value)
			return ignored
		}
	}
	return false
}

func (f *preflight) step(t *playbook.Task, kw playbook.Keywords) {
	if t.Implicit || never(kw) {
		return
	}
	if w, ok := f.support.(Watcher); ok {
		w.Step(t, kw)
	}
	collections := texts(kw.List(playbook.Collections))
	if t.Resolved != "" && t.Include == playbook.NotInclude && t.Meta() == "" {
		if why := f.support.Action(t.Resolved, collections); why != "" && !f.failureIgnored(t, kw, collections) {
			lenient, ok := f.support.(Lenient)
			unresolved := ok && lenient.Unresolved(t.Resolved)
			f.add(Refusal{Task: t, Kind: "action", Name: t.ActionName(), Why: why, Pos: t.Pos, Unresolved: unresolved})
		}
	}
	for _, s := range kw {
		text, isText := value.Text(s.Value)
		switch s.Key {
		case playbook.Connection, playbook.BecomeMethod:
			if isText && !playbook.MaybeTemplate(s.Value) {
				kind := map[playbook.Keyword]string{playbook.Connection: "connection", playbook.BecomeMethod: "become"}[s.Key]
				f.plugin(t, kind, text, collections, s.Pos)
			}
		case playbook.LoopWith:
			f.plugin(t, "lookup", text, collections, t.Pos)
		case playbook.Tags, playbook.Collections, playbook.Name:
		default:
			if conditions[s.Key] {
				f.expressions(t, s.Value, collections)
			} else {
				f.values(t, s.Value, collections)
			}
		}
	}
	f.values(t, t.Args, collections)
	if playbook.Is(t.ActionName(), "assert") {
		f.expressions(t, t.Args.Lookup("that"), collections)
	}
	f.values(t, t.Vars, collections)
	f.reached(t, t.Vars, f.needs.need(kw))
	f.include(t)
}

// never reports whether a literal false among the conditions keeps the task
// from ever running.
func never(kw playbook.Keywords) bool {
	for _, c := range kw.List(playbook.When) {
		if c == false {
			return true
		}
		if s, ok := value.Text(c); ok && (s == "false" || s == "False") {
			return true
		}
	}
	return false
}

func texts(list []any) []string {
	var out []string
	for _, v := range list {
		if s, ok := value.Text(v); ok {
			out = append(out, s)
		}
	}
	return out
}

// values looks at the templates anywhere in v.
func (f *preflight) values(t *playbook.Task, v any, collections []string) {
	switch v := v.(type) {
	case *value.Template:
		if strings.Contains(v.Text, "{") {
			f.names(t, scan(v.Text, false), v.Pos, collections)
		}
	case *value.List:
		if v != nil {
			for _, item := range v.Items {
				f.values(t, item, collections)
			}
		}
	case *value.Dict:
		for _, item := range v.All() {
			f.values(t, item, collections)
		}
	}
}

// expressions looks at the conditions in v.
func (f *preflight) expressions(t *playbook.Task, v any, collections []string) {
	switch v := v.(type) {
	case *value.Template:
		f.names(t, scan(v.Text, true), v.Pos, collections)
	case *value.List:
		for _, item := range v.Items {
			f.expressions(t, item, collections)
		}
	case *value.Dict: // of register
		for _, item := range v.All() {
			f.expressions(t, item, collections)
		}
	}
}

func (f *preflight) names(t *playbook.Task, list []used, pos value.Pos, collections []string) {
	for _, u := range list {
		f.plugin(t, u.kind, u.name, collections, pos)
	}
}

// include follows a dynamic include whose name is written out. What cannot be
// loaded is left for the run to find.
func (f *preflight) include(t *playbook.Task) {
	watcher, watched := f.support.(Watcher)
	if t.Include != playbook.IncludeTasks && t.Include != playbook.IncludeRole || !watched && len(f.files) > maxAhead {
		return
	}
	// name returns a name without templates. Only a Watcher gets those with directories filled in.
	name := func(v any) (text string, ok bool) {
		text = value.Str(v)
		if watched && playbook.MaybeTemplate(v) {
			if text = f.withDirectories(t, text); !playbook.MaybeTemplate(value.NewTemplate(text, value.Pos{})) {
				return text, true
			}
			watcher.Unfollowed(t)
		}
		return text, !playbook.MaybeTemplate(v)
	}
	scratch := f.plan.Play.Clone()
	l := f.plan.loader.Quiet()
	var loaded *playbook.Included
	var err error
	if t.Include == playbook.IncludeTasks {
		target, ok := name(t.Args.Lookup("_raw_params"))
		if !ok {
			return
		}
		file := l.LocateTasks(t, scratch, target, func(inc *playbook.Task) string {
			return f.withDirectories(inc, value.Str(inc.Args.Lookup("_raw_params")))
		})
		if f.once(t, file) {
			return
		}
		loaded, err = l.LoadTasks(t, scratch, file, nil)
	} else {
		role, ok := name(t.RoleArgs.Name)
		from := map[string]string{}
		for k, v := range t.RoleArgs.From {
			if ok {
				from[k], ok = name(v)
			}
		}
		if !ok || f.once(t, fmt.Sprint("role ", role, from, t.NotRescuable())) {
			return
		}
		skip := value.DictOf("rolespec_validate", false)
		loaded, err = l.LoadRole(t, scratch, role, from, skip, nil)
	}
	if err != nil {
		if watched {
			watcher.Unloadable(t, err)
		}
		return
	}
	if w, ok := f.support.(HandlerWatcher); ok {
		w.Handlers(scratch.Handlers)
	}
	f.within++
	f.blocks(loaded.Blocks)
	f.blocks(loaded.Handlers)
	f.within--
}

var directoryVariable = lazyregexp.New(`\{\{\s*(?:role_path|playbook_dir)\s*\}\}`)

// withDirectories replaces {{ role_path }} and {{ playbook_dir }} in an argument of t.
func (f *preflight) withDirectories(t *playbook.Task, text string) string {
	for _, m := range directoryVariable.FindAllString(text, -1) {
		if strings.Contains(m, "playbook_dir") {
			text = strings.ReplaceAll(text, m, f.plan.Play.Dir)
		} else if t.Role != nil {
			text = strings.ReplaceAll(text, m, t.Role.Path)
		}
	}
	return text
}

// once reports whether the file was followed before, and notes it.
func (f *preflight) once(t *playbook.Task, file string) bool {
	key := file
	if t.Handler {
		key = "handler " + file
	}
	if _, watched := f.support.(Watcher); watched { // its tasks inherit check_mode, which a Watcher reports
		if around, ok := playbook.Around(t, playbook.CheckMode); ok {
			key += "\x00" + value.Str(around.Value)
		}
		if apply, ok := t.Args.Lookup("apply").(*value.Dict); ok && apply.Has("check_mode") {
			key += "\x01" + value.Str(apply.Lookup("check_mode"))
		}
	}
	seen := f.files[key]
	f.files[key] = true
	return seen
}

func (f *preflight) blocks(blocks []*playbook.Block) {
	for _, b := range blocks {
		for _, list := range [][]playbook.Node{b.Block, b.Rescue, b.Always} {
			f.nodes(list)
		}
	}
}

func (f *preflight) nodes(list []playbook.Node) {
	for _, n := range list {
		switch n := n.(type) {
		case *playbook.Block:
			f.blocks([]*playbook.Block{n})
		case *playbook.Task:
			st := &Step{Task: n, Keywords: playbook.Effective(n)}
			_, watched := f.support.(Watcher) // it also gets tasks whose tags only a run can render
			if run, err := f.plan.selected(st); err == nil && (run || n.Handler) || err != nil && watched {
				f.step(n, st.Keywords)
			}
		}
	}
}
