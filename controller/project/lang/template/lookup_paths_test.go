package template_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"volant/controller/project/compat"
	"volant/controller/project/lang/template"
	"volant/internal/py/value"
)

// The expected values are those of ansible-core 2.16.20 and 2.19.15.
func TestFileLookupsGiveThePathsAndValuesOfAnsibleCore(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"templates/t.j2": {}, "vars/Debian.yml": {}, "files/v/f": {}, "files/.h/f": {}, "files/[b": {}, "files/^a": {}, "files/ba": {},
		"files/a.ini": {Data: []byte("[s]\nk=caf\u00e9\np=\ue0c3\n")}, "files/b.ini": {Data: []byte("[s]\nj=na\u00efve\n")},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ version, expression, want string }{
		{"2.19", "lookup('fileglob', '../templates/*.j2')", "DIR/files/../templates/t.j2"},
		{"2.19", "lookup('fileglob', 'v/../v/[!g]')", "DIR/files/v/../v/f"},
		{"2.19", "lookup('fileglob', 'DIR/files/../files/v/*')", "DIR/files/v/f"},
		{"2.19", "lookup('fileglob', '[b', '[^x]a')", "DIR/files/[b,DIR/files/^a"},
		{"2.19", "'DIR/./files/v/../*/f' | fileglob | join(',')", "DIR/./files/v/../v/f"},
		{"2.19", "'DIR//files/.*/f' | fileglob | join(',')", "DIR//files/.h/f"},
		{"2.16", "lookup('first_found', '../vars/Debian.yml')", "DIR/files/../vars/Debian.yml"},
		{"2.17", "lookup('first_found', '../vars/Debian.yml')", "DIR/vars/Debian.yml"},
		{"2.19", "q('ini', 'k section=s file=a.ini', 'k file=b.ini encoding=ascii', 'p') | to_json", `["caf\u00e9", "caf\u00e9", "\ue0c3"]`},
		{"2.19", "q('ini', 'j section=s file=b.ini encoding=ascii', 'j file=a.ini encoding=utf-8') | to_json", `["na\udcc3\udcafve", "na\udcc3\udcafve"]`},
	} {
		engine := template.New(template.Options{Behavior: compat.Named(c.version), Dir: dir})
		s := engine.Scope(t.Context(), varMap{d: value.NewDict(0)}, template.ScopeOptions{SearchPath: []string{dir}, Basedir: dir})
		text := "{{ " + strings.ReplaceAll(c.expression, "DIR", dir) + " }}"
		got, _, err := s.Render(value.NewTemplate(text, value.Pos{File: filepath.Join(dir, "site.yml"), Line: 1, Column: 1}))
		if want := strings.ReplaceAll(c.want, "DIR", dir); err != nil || value.Str(got) != want {
			t.Errorf("%s under %s: want %s, got %v and the error %v", c.expression, c.version, want, got, err)
		}
	}
}

func TestOldConditionalsNeedABooleanOnlyIfStrict(t *testing.T) {
	for conditional, isBoolean := range map[string]bool{"1 == 1": true, "{{ 1 == 1 }}": true, "'text'": false, "{{ [1] }}": false, "": false} {
		for _, strict := range []bool{false, true} {
			engine := template.New(template.Options{Behavior: compat.Named("2.16"), StrictOldConditionals: strict})
			s := engine.Scope(t.Context(), varMap{d: value.NewDict(0)}, template.ScopeOptions{})
			holds, err := s.Condition(value.NewTemplate(conditional, value.Pos{}))
			if want := isBoolean || !strict; holds != want || (err == nil) != want {
				t.Errorf("%q with strict = %t: want it to hold: %t, got %t and the error %v", conditional, strict, want, holds, err)
			}
		}
	}
}
