package template_test

import (
	"strings"
	"testing"

	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

type lastDeprecation struct {
	told
	text string
}

func (s *lastDeprecation) Deprecated(d usererr.Deprecation) {
	ofTask := events.DeprecationOf(d)
	s.text = ofTask.Text() + ofTask.Excerpt
}

// The texts end as those of ansible-core 2.19.12 do.
func TestDeprecationTextsMatchCore(t *testing.T) {
	const removed = " This feature will be removed from lookup plugin 'template' in ansible-core version 2.23."
	for expr, want := range map[string]string{
		"false | from_yaml":                 "2.23.False",
		"3 | from_yaml_all":                 "2.23.3",
		"q('template', convert_data=false)": "exclusive with this option." + removed,
		"q('template', jinja2_native=true)": "the default and only option." + removed,
	} {
		var s lastDeprecation
		scope := template.New(template.Options{}).Scope(t.Context(), varMap{value.NewDict(0), nil}, template.ScopeOptions{Sink: &s})
		if _, _, err := scope.Render(op("{{ " + expr + " }}")); err != nil || !strings.HasSuffix(s.text, want) {
			t.Errorf("%s: %q, %v", expr, s.text, err)
		}
	}
}
