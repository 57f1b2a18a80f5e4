package template

// This file has how filters and tests differed before ansible-core 2.19.

import (
	"slices"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
)

// selectingFilters return one of the values that they are given, with its tags.
var selectingFilters = []string{"default", "d", "ternary", "mandatory", "first", "last", "random", "min", "max", "extract"}

// taggingFilter makes the result of a filter verbatim if the filter is a string type filter under
// that name. The text that other filters make is not, even if they changed nothing.
func (t *table) taggingFilter(name string, p *jinja.Plugin) *jinja.Plugin {
	verbatim := slices.Contains(t.stringFilters, name)
	if base, _ := short(name); !verbatim && slices.Contains(selectingFilters, base) {
		return p
	}
	tagging := *p
	if name == "items" { // which gives no items for an undefined value
		tagging.Markers = true
	}
	tagging.Call = func(c *jinja.Context, a jinja.Args) (any, error) {
		if name == "items" && len(a.Pos) > 0 {
			if u, ok := a.Pos[0].(*value.Undefined); ok && u.Err != nil {
				return u, nil
			}
		}
		v, err := p.Call(c, a)
		text, isText := v.(string)
		if _, failed := v.(*value.Undefined); failed || err != nil || !isText && !verbatim {
			return v, err
		}
		if !isText {
			text, err = c.Str(v)
		}
		return trust.WithVerbatim(text, verbatim), err
	}
	return &tagging
}

// typeTests only ask for the type of a value.
var typeTests = []string{"string", "number", "integer", "float", "boolean", "true", "false", "none", "mapping", "sequence", "sameas", "escaped"}

// tolerantTest makes a type test false for an undefined value.
func tolerantTest(p *jinja.Plugin) *jinja.Plugin {
	if !slices.Contains(typeTests, strings.TrimPrefix(p.Name, "ansible.builtin.")) {
		return p
	}
	tolerant := *p
	tolerant.Markers, tolerant.Lazy = true, true
	tolerant.Call = func(c *jinja.Context, a jinja.Args) (any, error) {
		for _, v := range a.Pos {
			if isUndefined(v) {
				return false, nil
			} else if u, failed := v.(*value.Undefined); failed {
				return u, nil
			}
		}
		return p.Call(c, a)
	}
	return &tolerant
}

// keepsNone reports whether the filters that convert a value return None for None.
func keepsNone(c *jinja.Context) bool {
	return has(c, compat.NoneSurvivesFilters) && !has(c, compat.PluginsCheckTypes)
}

// oldTypeName is type_debug with the names of the classes that ansible-core had for text.
func oldTypeName(c *jinja.Context, v any) any {
	switch v := v.(type) {
	case *value.Undefined:
		if v.Err != nil {
			return v
		}
		return "AnsibleUndefined"
	case *value.Template:
		return "AnsibleUnicode"
	case string:
		switch tags := trust.TagsOf(v); {
		case tags.Verbatim:
			return "NativeJinjaText"
		case tags.Ciphertext != "":
			return "AnsibleVaultEncryptedUnicode"
		case tags.Source:
			return "AnsibleUnicode"
		case c.Untrusted() && !trust.Known(v):
			return "AnsibleUnsafeText"
		}
	}
	return value.TypeName(v)
}
