package explain

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/suggest"
)

// Bounds of the variables that one explanation lists as used.
const (
	maxDepth = 12
	maxUses  = 200
)

// globals are names in templates that are not variables with an origin.
var globals = strings.Fields("hostvars vars lookup query q now undef omit range dict lipsum cycler joiner namespace " + anyName)

// tree is the state of one explanation.
type tree struct {
	*site
	open map[read]bool // false once a variable has been explained
}

func expression(text string) *value.Template { return value.NewTemplate("{{ "+text+" }}", value.Pos{}) }

// subject returns the variable that was asked for, and the keys below it.
func (s *site) subject() (read, []string) {
	if s.path[0] == "hostvars" && len(s.path) > 2 && s.project.Inventory.Seen(s.path[1]) != nil {
		return read{s.path[1], s.path[2]}, s.path[3:]
	}
	return read{name: s.path[0]}, s.path[1:]
}

// describe explains the variable that was asked for.
func (s *site) describe(ctx context.Context) *Variable {
	r, keys := s.subject()
	t := &tree{site: s, open: map[read]bool{}}
	v := t.variable(ctx, r, keys, s.render(ctx, expression(s.report.Variable)), 0)
	v.Name = s.report.Variable
	return v
}

// fingerprint is equal for sites that have the same explanation, and cheaper to compute.
func (s *site) fingerprint(ctx context.Context) string {
	ev := s.render(ctx, expression(s.report.Variable))
	subject, _ := s.subject()
	parts := []string{fmt.Sprint(ev.causes)}
	if len(ev.causes) == 0 {
		parts = append(parts, fmt.Sprint(ev.err), value.Repr(ev.value))
	}
	for _, r := range ev.reads {
		for i, d := range s.definitions(r, nil) {
			if i == 0 || r == subject {
				parts = append(parts, fmt.Sprint(r, i == 0, d.pos, d.level))
			}
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, "\n")
}

func (t *tree) variable(ctx context.Context, r read, keys []string, ev *evaluation, depth int) *Variable {
	v := &Variable{Name: r.name, Host: r.host}
	defs := t.definitions(r, keys)
	t.outcome(ctx, v, r, keys, ev)
	if len(defs) > 0 && (defs[0].level != vars.CommandLine || v.Status != Undefined) {
		v.Definition = defs[0].shown(r.name)
	}
	if open, seen := t.open[r]; seen {
		v.Omitted = map[bool]string{true: "cycle", false: "repeated"}[open]
		return v
	}
	for i := 1; i < len(defs); i++ {
		v.Overrides = append(v.Overrides, defs[i].shown(r.name))
	}
	t.open[r] = true
	defer func() { t.open[r] = false }()
	explained := map[read]bool{r: true}
	use := func(u read) {
		switch {
		case slices.Contains(globals, u.name):
		case depth >= maxDepth || len(t.open) >= maxUses:
			v.Omitted = "limit"
		default:
			text := u.name
			if u.host != "" {
				text = "hostvars[" + value.Repr(u.host) + "][" + value.Repr(u.name) + "]"
			}
			used := t.render(ctx, expression(text))
			maps.Copy(explained, used.seen)
			v.Uses = append(v.Uses, t.variable(ctx, u, nil, used, depth+1))
		}
	}
	for _, name := range namesIn(contributing(defs)) {
		use(read{r.host, name})
	}
	// Others were read through hostvars, a lookup or a computed name, which may be a secret.
	for _, u := range ev.reads {
		if !explained[u] && !ev.secret && t.worthListing(u) {
			use(u)
		}
	}
	return v
}

// worthListing leaves out the names that lookups and connections only probe for.
func (t *tree) worthListing(r read) bool {
	defs := t.definitions(r, nil)
	return len(defs) > 0 && defs[0].level != vars.CommandLine || len(t.causes(r, defs)) > 0
}

// namesIn returns the variables that the templates of definitions name. Those in encrypted files
// would reveal the value.
func namesIn(defs []*definition) (names []string) {
	for _, d := range defs {
		mapLeaves(d.raw, func(leaf any) any {
			if t, ok := leaf.(*value.Template); ok && !d.secret {
				for _, name := range jinja.Variables(t.Text) {
					if !slices.Contains(names, name) {
						names = append(names, name)
					}
				}
			}
			return nil
		})
	}
	return names
}

// outcome sets the status and value of v.
func (t *tree) outcome(ctx context.Context, v *Variable, r read, keys []string, ev *evaluation) {
	switch {
	case len(ev.causes) > 0:
		v.Status, v.RunTime = RunTime, ev.causes
	case ev.err != nil:
		v.Status, v.Error = Failed, usererr.Brief(ev.err)
		if usererr.Is(ev.err, usererr.Undefined) {
			v.Status = Undefined
			v.Error += t.suggestion(r, keys)
		}
		if ev.secret && !ev.locked {
			v.Error = "the message is hidden because it may quote vault content"
		} else if ev.secret {
			v.Error = "cannot decrypt a file or value; its name is hidden because it may be vault content"
		}
	case ev.secret:
		v.Status, v.Masked, v.Value = Known, true, encode(t.partlyMasked(ctx, r, keys))
	default:
		v.Status, v.Value = Known, encode(ev.value)
	}
}

// partlyMasked renders the entries of a list or mapping one by one, and masks those with vault content.
func (t *tree) partlyMasked(ctx context.Context, r read, keys []string) any {
	if r.host != "" || slices.ContainsFunc(contributing(t.definitions(r, nil)), func(d *definition) bool { return d.secret }) {
		return mask
	}
	raw, _, ok := t.vars.Own(r.name)
	raw, _, rest := descend(raw, value.Pos{}, keys)
	if !ok || len(rest) > 0 {
		return mask
	}
	return mapLeaves(raw, func(leaf any) any {
		if ev := t.render(ctx, leaf); ev.known() {
			return ev.value
		}
		return mask
	})
}

// suggestion names a variable or key that is similar to a missing one.
func (t *tree) suggestion(r read, keys []string) string {
	c := t.context(r.host)
	if c == nil {
		return ""
	}
	raw, _, ok := c.Own(r.name)
	if !ok {
		return suggest.Meant(r.name, slices.AppendSeq(slices.Collect(c.Names()), maps.Keys(t.setters.named)))
	}
	raw, _, rest := descend(raw, value.Pos{}, keys)
	d, ok := raw.(*value.Dict)
	if !ok || len(rest) == 0 {
		return ""
	}
	var known []string
	for key := range d.All() {
		known = append(known, value.Str(key))
	}
	return suggest.Meant(rest[0], known)
}
