package template_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// TestUniqueOfUndefined: if an item is undefined, Jinja's filter stops with a warning. It does not
// report earlier items that are unhashable.
func TestUniqueOfUndefined(t *testing.T) {
	const cannot = "The filter plugin 'ansible.builtin.unique' failed: Jinja2's unique filter failed and we cannot fall back to Ansible's version " +
		"as it does not support the parameters supplied: "
	const fallback = "Falling back to Ansible unique filter as Jinja2 one failed: "
	vars := value.DictOf("bad", op("{{ 1 / 0 }}"))
	for _, tt := range []struct {
		in, err string
		warns   []string
	}{
		{"[1, nosuch]", "'nosuch' is undefined", []string{fallback + "'nosuch' is undefined"}},
		{"[[1], nosuch]", "'nosuch' is undefined", nil},
		{"[1, bad]", "Error rendering template: division by zero", []string{fallback + "A captured exception marker was tripped: Error rendering template: division by zero"}},
		{"[1, nosuch] | unique(case_sensitive=false)", cannot + "'nosuch' is undefined", nil},
		{"[[1], nosuch] | unique(attribute='x')", cannot + "object of type 'list' has no attribute 'x'", nil},
	} {
		var s told
		_, _, err := template.New(template.Options{}).Scope(t.Context(), varMap{vars, nil}, template.ScopeOptions{Sink: &s}).Render(op("{{ " + tt.in + " | unique }}"))
		if err == nil {
			t.Errorf("%s: no error", tt.in)
			continue
		}
		if diff := cmp.Diff(tt.err, usererr.Brief(err)) + cmp.Diff(tt.warns, []string(s)); diff != "" {
			t.Errorf("%s: %s", tt.in, diff)
		}
	}
}

// TestErrorNamesFirstUnhashableItem: the error for a tuple names its first unhashable item.
func TestErrorNamesFirstUnhashableItem(t *testing.T) {
	for text, want := range map[string]string{
		"{{ [('a', (1, {}), [])] is superset([]) }}": "unhashable type: '_AnsibleLazyTemplateDict'",
		"{{ [1] is subset([[1] | zip([[]])]) }}":     "unhashable type: '_AnsibleLazyTemplateList'",
		"{{ {([], {}): 1} }}":                        "unhashable type: 'list'",
	} {
		_, _, err := template.New(template.Options{}).Scope(t.Context(), varMap{d: value.NewDict(0)}, template.ScopeOptions{}).Render(op(text))
		if err == nil || !strings.HasSuffix(usererr.Brief(err), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
