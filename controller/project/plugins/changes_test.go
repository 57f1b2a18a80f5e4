package plugins

import (
	"os"
	"strings"
	"testing"

	"volant/controller/project/lang/template"
	"volant/internal/py/value"
)

const changingFilters = `
from ansible.template import trust_as_template
class FilterModule:
    def filters(self):
        return dict(push=lambda l, v: l.append(v), push_trusted=lambda l, v: l.append(trust_as_template(v)),
                    push_object=lambda l: l.append(object()))
`

func TestChangedArgumentsKeepTheirOrigin(t *testing.T) {
	h, _ := project(t)
	if err := os.WriteFile(h.opt.Dir+"/filter_plugins/changing.py", []byte(changingFilters), 0o600); err != nil {
		t.Fatal(err)
	}
	shared := value.ListOf(int64(1))
	all := mixed{vars{value.DictOf("v", shared)}, map[string]any{"host": strings.Clone("{{ 6 * 7 }}")}}
	e := template.New(template.Options{Plugins: h, Lookups: h.Lookup})
	for _, c := range []struct {
		text, want string
		marked     bool
	}{
		{"{% set _ = v | push(2) %}{{ v }}", "[1, 2]", false},
		{"{% set _ = v | push_trusted(host) %}{{ v[1] }}", "{{ 6 * 7 }}", true},
		{"{{ v }}{% set _ = v | push(host) %}", "[1, '{{ 6 * 7 }}']", true},
		{"{{ v }}{% set _ = v.append(host) %}", "[1, '{{ 6 * 7 }}']", true},
		{"{% set l = lookup('vars', 'v') %}{% set _ = l.append(2), l | push(3) %}{{ l }}", "[1, 2, 3]", false},
		{"{% set name, all = 'push', [v] %}{% set _ = all | map(name, 2) | list %}{{ all }}", "[[1, 2]]", false},
		{"{{ v | push_object }}{{ v }}", "the plugin changed an argument in place", false},
	} {
		v, marked, err := e.Scope(t.Context(), all, template.ScopeOptions{}).Render(value.NewTemplate(c.text, value.Pos{}))
		got := value.Str(v)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || marked != c.marked || shared.Len() != 1 {
			t.Errorf("%s: got %s, from a host: %v, and the variable is %s; expected %s and %v", c.text, got, marked, value.Repr(shared), c.want, c.marked)
		}
	}
}
