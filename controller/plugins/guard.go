package plugins

import (
	"cmp"

	"volant/actions"
	"volant/controller/lang/jinja"
	"volant/controller/lang/template"
	"volant/controller/lang/trust"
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
}

// textsOf classifies the texts in values.
func textsOf(vs ...any) *ownTexts {
	t := &ownTexts{own: map[string]struct{}{}}
	for _, v := range vs {
		t.add(v, trust.Known, 0)
	}
	return t
}

// keep treats v as the operator's, regardless of the trust of its texts.
func (t *ownTexts) keep(v any) { t.add(v, func(string) bool { return true }, 0) }

func (t *ownTexts) add(v any, known func(string) bool, depth int) {
	if depth > maxDepth {
		t.untrusted = true
		return
	}
	each := func(items []any) {
		for _, e := range items {
			t.add(e, known, depth+1)
		}
	}
	switch v := v.(type) {
	case string:
		if known(v) {
			t.own[v] = struct{}{}
		} else {
			t.untrusted = true
		}
	case jinja.Mapping:
		if facts, ok := template.FactsOf(v); ok {
			t.add(facts, known, depth)
		}
	case jinja.Iterator: // its texts are not seen here
		t.untrusted = t.untrusted || !known("?")
	case value.Markup:
		t.add(string(v), known, depth)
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
			t.add(k, known, depth+1)
			t.add(e, known, depth+1)
		}
	}
}

// tell adds the operator's texts to a frame whose values also contain a host's.
func (t *ownTexts) tell(frame *value.Dict) {
	own := make([]string, 0, len(t.own))
	for s := range t.own {
		own = append(own, s)
	}
	frame.Set("own", value.Strings(own...))
}

// relink marks the texts of a result as the operator's if they were the operator's in the call. Any
// other may come from a host.
func (t *ownTexts) relink(v any) any {
	return trust.KeepIf(v, func(text string) bool {
		_, ok := t.own[text]
		return ok
	})
}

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
