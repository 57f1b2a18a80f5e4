package template_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/lang/template"
	"volant/controller/project/lang/yaml"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// checkRecorded evaluates the expressions of a file that has ansible-core's answers.
func checkRecorded(t *testing.T, s *template.Scope, path string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	_, cases, _ := strings.Cut(strings.TrimSpace(string(data)), "\n")
	for line := range strings.SplitSeq(cases, "\n") {
		expr, want, _ := strings.Cut(line, "\t")
		got, _, err := s.Render(op("{{ (" + expr + ") | to_json }}"))
		message, fails := strings.CutPrefix(want, "! ")
		switch {
		case fails && (err == nil || !strings.Contains(usererr.Brief(err), message)):
			t.Errorf("%s gives %v, %v; want the error %s", expr, got, err, message)
		case !fails && (err != nil || got != want):
			t.Errorf("%s gives %v, %v; want %s", expr, got, err, want)
		}
	}
}

func TestDatesMatchAnsibleCore(t *testing.T) {
	vars, err := yaml.Load([]byte(`
z: 2024-03-01T10:00:00+02:00
same: 2024-03-01T08:00:00Z
u: 2024-03-01T10:00:00Z
n: 2024-03-01 10:00:00
f: 2024-03-01T10:00:00.1234567+02:00
sp: 2001-12-14 21:59:43.10 -5
neg: 2024-03-01T10:00:00-03:30
far: 9999-12-31 23:59:59
d: 2024-03-01
d2: 2023-01-01
`), yaml.Options{})
	if err != nil {
		t.Fatal(err)
	}
	checkRecorded(t, scope(t, vars.(*value.Dict)), "testdata/dates.txt")
}

func TestLookupsReadSavedTextAsAnsibleCore(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"bom.txt":    "\ufefftext\r\n",
		"crlf.txt":   "\r\none\r\ntwo\r\n \r\n",
		"bom.json":   "\ufeff{}",
		"bom.csv":    "\ufeffcity,Zürich\r\n\r\nlong,\"one\r\ntwo\"\r\n",
		"flag.ini":   "[main]\r\nflag\r\n",
		"cr.csv":     "a,1\rb,2\r",
		"cp1252.csv": "city,Z\xfcrich \x80\r\n",
		"utf16.csv":  "\xff\xfea\x00,\x001\x00\r\x00\n\x00",
		"bom.ini":    "\ufeff[main]\r\ncity = Zürich\u00a0\r\nlong = one\r\n\r\n  two\r\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := template.New(template.Options{}).Scope(t.Context(), varMap{d: value.NewDict(0)}, template.ScopeOptions{SearchPath: []string{dir}, Basedir: dir})
	checkRecorded(t, s, "testdata/saved.txt")
}
