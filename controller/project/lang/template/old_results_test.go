package template_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/compat"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/trust"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// oldScope returns a scope that behaves like 2.16, in which the variables named in hosts came from a host.
func oldScope(t *testing.T, dir string, vars *value.Dict, hosts ...string) (*template.Scope, *recordingSink) {
	t.Helper()
	marks := map[string]bool{}
	for _, name := range hosts {
		marks[name] = true
	}
	sink := &recordingSink{Sink: usererr.Discard}
	e := template.New(template.Options{Behavior: compat.Named("2.16"), Sink: sink, StringTypeFilters: []string{"string", "to_json"}})
	return e.Scope(t.Context(), varMap{vars, marks}, template.ScopeOptions{Basedir: dir}), sink
}

// The values are those of ansible-core 2.16.20, except that `__mro__` stays closed.
func TestOldResultsAreTextOrParsed(t *testing.T) {
	vars := value.DictOf("base", int64(80), "n", op("{{ base + 1 }}"), "m", op("{% if false %}x{% endif %}"),
		"b", op("[{% for p in ['a','b'] %}'{{ p }}',{% endfor %}]"), "nothing", nil, "pair", value.Tuple{int64(1), int64(2)}, "json", op("{{ {'a': 1} | to_json }}"),
		"broken", value.DictOf("a", int64(1), "b", op("{{ missing }}")))
	for text, want := range map[string]string{
		"x {{ {'p': n} | to_json }}":           `'x {"p": "81"}'`,
		"x {{ {'m': m} | to_json }}":           `'x {"m": ""}'`,
		"x {{ b | join(' ') }}":                `'x a b'`,
		"{{ base }}":                           "80",
		"{{ nothing }}":                        "None",
		"{{ [nothing][0] }}":                   "''",
		"{{ json }}":                           `'{"a": 1}'`,
		"{{ json | trim }}":                    "{'a': 1}",
		"{{ broken.a | default(2) }}":          "'2'",
		"{{ missing is string }}":              "False",
		"{{ missing | items }}":                "[]",
		"{{ [5] | sort(attribute='a') }}":      "[5]",
		"x{{ pair }}":                          "'x[1, 2]'",
		"{{ b.__class__.__name__ }}":           "'list'",
		"{{ b.__class__.__mro__ is defined }}": "False",
		"{{ b.count('a') }}":                   "'1'",
		"{{ '' | default('d', 1) }}":           "'d'",
		"{{ query('sequence', '0x2') }}":       "['1', '2']",
		"{{ range(2) }}":                       "[0, 1]",
		"{{ 'maybe' | bool }}":                 "False",
		"{{ missing | default(omit) }}":        "<<Omit>>",
		"{{ [omit] | length }}":                "'1'",
		"{{ lookup('list', '{{ n }}') }}.":     "'81.'",
	} {
		s, sink := oldScope(t, "", vars)
		got, _, err := s.Render(op(text))
		if err != nil || value.Repr(got) != want || len(sink.texts) > 0 {
			t.Errorf("%s: got %s, %v and the warnings %q; want %s and no warning", text, value.Repr(got), err, sink.texts, want)
		}
	}
}

func TestOldBehaviorNeverEvaluatesForeignText(t *testing.T) {
	dir := t.TempDir()
	proof := filepath.Join(dir, "evaluated")
	call := `lookup("password", "` + proof + `")` // creates the file
	if err := os.WriteFile(filepath.Join(dir, "fetched"), []byte(call), 0o600); err != nil {
		t.Fatal(err)
	}
	vars := value.DictOf("code", call, "braces", "{{ "+call+" }}", "list", "['{{ "+call+" }}', '/etc/hostname']", "calls", "["+call+"]",
		"unsafe", trust.Keep(call), "indirect", op("{{ code }}"), "parsed", op("{{ list }}"), "facts", &template.Facts{
			Dict: value.DictOf("code", call), Trusted: func(string, any) bool { return true },
		})
	hosts := []string{"code", "braces", "list", "calls"}
	for _, text := range []string{
		"{{ code }}", "{{ code }} != ''", "{{ indirect }}", "{{ braces }}", "{{ parsed[0] }}", "{{ unsafe }}", "{{ facts.code }}",
		"{{ lookup('file', 'fetched') }}", "{% set x = code %}{{ x }}", "{{ vars['code'] }}", "{{ calls }}",
	} {
		s, _ := oldScope(t, dir, vars, hosts...)
		_, _, _ = s.Render(op("{{ indirect }}")) // a cached result must not hide its source
		if _, err := s.Condition(op(text)); err == nil || !strings.Contains(err.Error(), "untrusted") {
			t.Errorf("when: %s: got %v, want it refused as untrusted", text, err)
		}
		if _, _, err := s.ExpressionReplacing(op(text)); err == nil || !strings.Contains(err.Error(), "untrusted") {
			t.Errorf("var: %s: got %v, want it refused as untrusted", text, err)
		}
	}
	s, _ := oldScope(t, dir, vars, hosts...)
	for _, text := range []string{"'{{ code }}' == code", "{{ list }}", "parsed[0] == braces", "calls is string"} {
		if holds, err := s.Condition(op(text)); !holds || err != nil {
			t.Errorf("when: %s: got %v, %v; want true, with the host's text as data", text, holds, err)
		}
	}
	got, marked, err := s.Render(op("{{ parsed }}"))
	list, ok := got.(*value.List)
	if err != nil || !ok || !marked || list.Items[0] != vars.Lookup("braces") || trust.Known(list.Items[1].(string)) || trust.Path(list.Items[1].(string)) {
		t.Errorf("a host's text that looks like a list gave %s, marked %v, %v; want a marked list of untrusted data", value.Repr(got), marked, err)
	}
	if got, _, err := s.Render(op("{{ lookup('file', parsed[1]) }}")); err == nil {
		t.Errorf("a path that was parsed from a host's text gave %q, want it refused", got)
	}
	if _, err := os.Stat(proof); err == nil {
		t.Error("foreign text was evaluated, want it to stay data")
	}
}

func TestHostCannotOmitAnArgument(t *testing.T) {
	s, _ := oldScope(t, "", value.NewDict(0))
	placeholder, _, _ := s.Render(op("{{ omit }}."))
	sent := strings.TrimSuffix(value.Str(placeholder), ".")
	s, _ = oldScope(t, "", value.DictOf("sent", sent), "sent")
	args, err := s.RenderArgs(value.DictOf("a", op("{{ sent | default(omit) }}"), "b", op("{{ {'c': sent, 'd': omit} }}"), "e", op("{{ sent.x | default(omit) }}")))
	if want := value.DictOf("a", sent, "b", value.DictOf("c", sent)); err != nil || !value.Equal(args.Dict, want) {
		t.Errorf("got %s, %v; want %s", value.Repr(args.Dict), err, value.Repr(want))
	}
}

func TestOldVarsAreListedWithoutRenderingThem(t *testing.T) {
	trace := filepath.Join(t.TempDir(), "trace")
	vars := value.DictOf("base", int64(80), "port_a", op("a{{ base }}"), "slow", op("{{ lookup('pipe', 'touch "+trace+"') }}"),
		"nested", value.ListOf(op("{{ slow }}")), "undefined", op("{{ missing }}"))
	s, _ := oldScope(t, "", vars)
	got, _, err := s.Render(op("{{ vars | dict2items | selectattr('key', 'match', 'port_') | list | items2dict }}"))
	if want := "{'port_a': 'a80'}"; err != nil || value.Repr(got) != want {
		t.Errorf("expected %s, got %s, %v", want, value.Repr(got), err)
	}
	if _, err := os.Stat(trace); err == nil {
		t.Error("expected no lookup in a variable that is not selected")
	}
}
