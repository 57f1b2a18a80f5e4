package plugins

import (
	"cmp"
	"slices"

	"volant/actions"
	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
)

// A call whose values contain text of a managed host is monitored in the helper (guard.py): the plugin
// may not read or run anything on the controller that the host chose. The helper gets a list of the
// operator's texts, and treats all others in the call as the host's.

// ownTexts are those of a call that are known as the operator's.
type ownTexts struct {
	own map[string]struct{}
	// untrusted says that there were others.
	untrusted bool

	view    *view       // may be nil
	kept    []int64     // the IDs of its kept values among these, whose texts Python already has
	further []*ownTexts // the texts of those, and others that were added as a whole
}

// textsOf classifies the texts in values.
func textsOf(vs ...any) *ownTexts { return (*view)(nil).textsOf(vs...) }

// textsOf classifies the texts in values that the view has encoded. w may be nil.
func (w *view) textsOf(vs ...any) *ownTexts {
	t := &ownTexts{own: map[string]struct{}{}, view: w}
	for _, v := range vs {
		t.add(v, false, 0)
	}
	return t
}

// keep treats v as the operator's, regardless of the trust of its texts.
func (t *ownTexts) keep(v any) { t.add(v, true, 0) }

// add classifies the texts in v. With all, each counts as the operator's.
func (t *ownTexts) add(v any, all bool, depth int) {
	if depth > maxDepth {
		t.untrusted = true
		return
	}
	if t.view != nil && t.view.kept != nil && t.addKept(t.view.kept[identityOf(v)], all) {
		return
	}
	each := func(items []any) {
		for _, e := range items {
			t.add(e, all, depth+1)
		}
	}
	switch v := v.(type) {
	case string:
		if all || trust.Known(v) {
			t.own[v] = struct{}{}
		} else {
			t.untrusted = true
		}
	case jinja.Mapping:
		if facts, ok := template.FactsOf(v); ok {
			t.add(facts, all, depth)
		}
	case jinja.Iterator: // its texts are not seen here
		t.untrusted = t.untrusted || !all
	case value.Markup:
		t.add(string(v), all, depth)
	case *value.Template:
		t.own[v.Text] = struct{}{}
	case []byte:
		t.untrusted = true
	case *value.List:
		each(v.Items)
	case value.Tuple:
		each(v)
	case *value.Set:
		each(v.Items())
	case *value.Dict:
		for k, e := range v.All() {
			t.add(k, all, depth+1)
			t.add(e, all, depth+1)
		}
	}
}

// addKept is add for a kept value. It reports false if k is nil.
func (t *ownTexts) addKept(k *keptValue, all bool) bool {
	if k == nil {
		return false
	}
	texts := k.known
	if all && texts.untrusted {
		texts = k.all()
	}
	t.kept, t.further = append(t.kept, k.id), append(t.further, texts)
	t.untrusted = t.untrusted || texts.untrusted
	return true
}

// list returns the texts for Python. A number stands for the known texts of a kept value.
func (t *ownTexts) list() *value.List {
	own := make([]any, 0, len(t.own)+len(t.kept))
	for s := range t.own {
		own = append(own, s)
	}
	for _, id := range t.kept {
		own = append(own, id)
	}
	return value.ListOf(own...)
}

// tell adds the operator's texts to a frame whose values also contain a host's.
func (t *ownTexts) tell(frame *value.Dict) { frame.Set("own", t.list()) }

func (t *ownTexts) has(text string) bool {
	_, ok := t.own[text]
	return ok || slices.ContainsFunc(t.further, func(more *ownTexts) bool { return more.has(text) })
}

// relink marks the texts of a result as the operator's if they were the operator's in the call. Any
// other may come from a host.
func (t *ownTexts) relink(v any) any { return trust.KeepIf(v, t.has) }

// chosen is the error for a file or command that a managed host chose.
type chosen struct{ kind, name string }

func (c *chosen) Error() string { return c.text("plugin") }

func (c *chosen) text(who string) string {
	what := "hosts may not select files on the controller"
	if c.kind == "command" {
		what = "hosts may not select commands to run on the controller"
	}
	return "the " + c.kind + " " + value.Repr(c.name) + " of this " + who + " was named by a managed host, and " + what
}

// explain names the plugin in a refusal, and gives advice. data is what the plugin renders with.
func explain(err error, who string, data any) error {
	c, ok := err.(*chosen) //nolint:errorlint // it is never wrapped
	if !ok {
		return err
	}
	return template.Refusal(data, c.text(who))
}

// explainTask is explain for an action plugin. It names the argument.
func explainTask(err error, r *actions.Run, who string) error {
	c, ok := err.(*chosen) //nolint:errorlint // it is never wrapped
	if !ok {
		return err
	}
	var refused error
	for k, v := range r.Args.All() {
		arg, _ := value.Text(k)
		if r.Chosen == nil || c.kind != "file" || !r.Marked(arg) {
			continue
		}
		text, _ := value.Text(v)
		if refused == nil || text == c.name {
			refused = cmp.Or(r.Chosen(arg, c.name), refused)
		}
	}
	return cmp.Or(refused, actions.Fail("%s", c.text(who)))
}
