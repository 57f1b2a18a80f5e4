package settings

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"volant/controller/project/usererr"
)

func TestPrometheusErrorsHaveALine(t *testing.T) {
	for text, want := range map[string]string{
		"":                                     "url must be a URL",
		"prometheus.example.com":               "url must be a URL",
		"{a: 'ftp://a'}":                       "prometheus.a: url must be a URL",
		"{'a b': 'http://a'}":                  "not a valid name",
		"'https://u:hunter2@a'":                "must not contain credentials",
		"{url: 'http://a', password: hunter2}": "Unknown setting prometheus.password",
		"{url: 'http://a', user: u}":           "user must be set together",
		"{url: 'http://a', token_file: a, token_secret: b}":    "only one of",
		"{url: 'https://a', key: k}":                           "must be set together",
		"{url: 'http://a', ca_file: c}":                        "require an https URL",
		"{url: 'http://a', timeout: 1h}":                       "between 1s and 2m",
		"{url: 'http://a', projects: []}":                      "projects is empty",
		"{url: 'http://a', projects: [web]}":                   `the project "web" is not defined`,
		"{url: 'http://a', headers: {a: \"b\\n\"}}":            "invalid name or value",
		"{url: 'http://a', headers: {authorization: hunter2}}": "instead of the Authorization header",
	} {
		_, err := Parse("", []byte("\nprometheus: "+text))
		e, ok := errors.AsType[*usererr.Error](err)
		if !ok || e.Pos.Line != 2 || !strings.Contains(e.Msg, want) || strings.Contains(e.Msg, "hunter2") || strings.Contains(text, "hunter2") && !e.Redacted {
			t.Errorf("%s: expected %q at line 2 without a password, got %v", text, want, err)
		}
	}
}

func TestPrometheusOfAProject(t *testing.T) {
	s, err := Parse("/data", []byte("projects: {web: {path: w}}\nprometheus: {all: 'http://all', own: {url: 'http://own', token_file: t, projects: web}}"))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range [][3]string{
		{"web", "own", "http://own /data/t"}, {"web", "", "one of all, own"}, {"db", "", "http://all"}, {"db", "own", `no prometheus "own" for the project db; use one of all`},
	} {
		p, err := s.PrometheusFor(c[0], c[1])
		got := p.URL + " " + p.TokenFile
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c[2]) {
			t.Errorf("%q: got %q", c, got)
		}
	}
	next, err := Parse("/data", []byte("projects: {web: {path: w}}\nprometheus: http://only"))
	if err != nil {
		t.Fatal(err)
	}
	changed, _, _ := s.Reloaded(next)
	if p, err := next.PrometheusFor("web", ""); p.URL != "http://only" || !slices.Equal(changed, []string{"prometheus"}) {
		t.Errorf("expected a reload to change the URL, got %q, %q, %v", changed, p.URL, err)
	}
}
