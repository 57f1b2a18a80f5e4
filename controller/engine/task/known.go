package task

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/change/plan"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// partial renders the terms of an item, with plan.UnknownValue in place of the values that may differ
// at apply. A plan finds those places, and apply renders the terms again with the same places.
type partial struct {
	*item
	scopeVars *vars.Context
	applying  bool
	places    []string
}

// knownTerms returns what the plan knows of the item's terms.
func (it *item) knownTerms(ctx context.Context) *plan.Known {
	p := &partial{item: it, scopeVars: it.vars.Clone()}
	p.scopeVars.Set("ansible_check_mode", false, false)
	it.asAtApply = true
	defer func() { it.asAtApply = false }()
	terms := p.terms(ctx)
	return &plan.Known{Terms: terms, Places: strings.Join(p.places, "\n")}
}

// termsWithout returns the item's terms without the values at plan.Known.Places.
func (it *item) termsWithout(ctx context.Context, places string) plan.Terms {
	p := &partial{item: it, scopeVars: it.vars, applying: true, places: strings.Split(places, "\n")}
	return p.terms(ctx)
}

func (p *partial) terms(ctx context.Context) (t plan.Terms) {
	if p.resolved == "" {
		p.resolved = p.Task.Resolved
	}
	if p.resolved == "" {
		return t
	}
	p.takeUncertainty()
	raw, _, err := p.rawArgs(ctx, p.Scope(ctx, p.scopeVars))
	if uncertainty := p.takeUncertainty(); err != nil || uncertainty.Level > plan.Certain {
		return t
	}
	t.Args = value.NewDict(raw.Len())
	for name, v := range raw.All() {
		if name != actions.Unrendered(actions.Short(p.resolved)) {
			v = p.value(ctx, v, value.Str(name))
		}
		if v != value.Omit {
			t.Args.Set(name, v)
		}
	}
	t.Environment = p.environment(ctx)
	t.BecomeUser = p.keyword(ctx, p.keywords.becomeUser(), p.keywords != nil, playbook.Become, playbook.BecomeUser)
	t.Delegate = p.keyword(ctx, p.delegate, true, playbook.DelegateTo)
	return t
}

// keyword returns actual, the value that some keywords give together, if all of them are known.
func (p *partial) keyword(ctx context.Context, actual string, rendered bool, keys ...playbook.Keyword) string {
	for _, key := range keys {
		raw, place := p.Step.Keywords.Value(key), fmt.Sprint("keyword ", key)
		if p.applying && slices.Contains(p.places, place) {
			return plan.UnknownValue
		}
		if p.applying || raw == nil || raw == false {
			continue
		}
		if _, known := p.render(ctx, raw); !known || !rendered {
			p.places = append(p.places, place)
			return plan.UnknownValue
		}
	}
	return actual
}

func (p *partial) environment(ctx context.Context) *value.Dict {
	v := p.value(ctx, p.Step.Keywords.Value(playbook.Environment), "keyword environment")
	layers := []any{v}
	if list, ok := v.(*value.List); ok {
		layers = list.Items
	}
	out := value.NewDict(0)
	for _, layer := range layers {
		if layer == plan.UnknownValue {
			out.Set(plan.UnknownValue, plan.UnknownValue)
		}
		dict, _ := layer.(*value.Dict)
		for name, text := range dict.All() {
			out.Set(value.Str(name), value.Str(text))
		}
	}
	return out
}

// value renders a value that is written at a place.
func (p *partial) value(ctx context.Context, raw any, place string) any {
	switch raw := raw.(type) {
	case *value.Dict:
		out := value.NewDict(raw.Len())
		for i := range raw.Len() {
			key, item := raw.At(i)
			if v := p.value(ctx, item, fmt.Sprint(place, "/", i)); v != value.Omit {
				out.Set(plain(key), v)
			}
		}
		return out
	case *value.List:
		out := value.ListOf()
		for i, item := range raw.Items {
			if v := p.value(ctx, item, fmt.Sprint(place, "/", i)); v != value.Omit {
				out.Items = append(out.Items, v)
			}
		}
		return out
	}
	if p.applying {
		if slices.Contains(p.places, place) {
			return plan.UnknownValue
		}
		v, _ := p.render(ctx, p.withoutExpressions(ctx, raw, place)) // after an error, the terms differ from the plan's
		return v
	}
	if v, known := p.render(ctx, raw); known {
		return v
	}
	before := len(p.places)
	rest := p.withoutExpressions(ctx, raw, place)
	if len(p.places) > before {
		if v, known := p.render(ctx, rest); known && v != plan.UnknownValue {
			return v
		}
	}
	p.places = append(p.places[:before], place)
	return plan.UnknownValue
}

// render returns a value, and whether it is the same at apply.
func (p *partial) render(ctx context.Context, raw any) (v any, known bool) {
	v, _, err := p.Scope(ctx, p.scopeVars).Render(raw)
	uncertain := p.isUncertain(ctx, raw)
	return v, err == nil && !uncertain
}

// isUncertain reports whether the value that was just rendered may differ at apply.
func (p *partial) isUncertain(ctx context.Context, raw any) bool {
	uncertainty := p.takeUncertainty()
	rest, ok := uncertainty.WithoutFixedPaths(raw)
	if !ok {
		return uncertainty.Level > plan.Certain
	}
	_, _, err := p.Scope(ctx, p.scopeVars).Render(rest)
	return p.takeUncertainty().Level > plan.Certain || err != nil
}

// expression matches the expressions of a template. A wrong match does not render, so that the
// whole text counts as unknown.
var expression = lazyregexp.New(`(?s)(\{\{[-+]?)(.*?)([-+]?\}\})`)

// withoutExpressions returns a template in which the unknown expressions give plan.UnknownValue.
func (p *partial) withoutExpressions(ctx context.Context, raw any, place string) any {
	t, ok := raw.(*value.Template)
	if !ok || strings.Contains(t.Text, "endraw") {
		return raw
	}
	number, statements := 0, strings.Contains(t.Text, "{%")
	text := expression.Regexp().ReplaceAllStringFunc(t.Text, func(match string) string {
		number++
		at := fmt.Sprint(place, "#", number)
		if !p.applying {
			single := value.NewTemplate(match, t.Pos)
			_, _, err := p.Scope(ctx, p.scopeVars).Render(single)
			if p.isUncertain(ctx, single) || (err != nil && !statements) { // a statement may define its variables
				p.places = append(p.places, at)
			}
		}
		if !slices.Contains(p.places, at) {
			return match
		}
		return expression.ReplaceAllString(match, "${1} '"+plan.UnknownValue+"' ${3}")
	})
	if text == t.Text {
		return raw
	}
	return value.NewTemplate(text, t.Pos)
}

// becomeUser returns plan.Terms.BecomeUser. k may be nil.
func (k *keywords) becomeUser() string {
	switch {
	case k == nil || !k.Become:
		return ""
	case k.BecomeUser == "":
		return "root"
	}
	return k.BecomeUser
}
