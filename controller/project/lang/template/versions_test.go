package template_test

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/compat"
	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// recordingSink collects warnings and deprecations.
type recordingSink struct {
	usererr.Sink
	texts []string
}

func (h *recordingSink) Warning(err error)                { h.texts = append(h.texts, err.Error()) }
func (h *recordingSink) Deprecated(d usererr.Deprecation) { h.texts = append(h.texts, d.Msg) }

// evaluate returns the text of an expression's value or error.
func evaluate(t *testing.T, e *template.Engine, vars *value.Dict, dir, expression string) string {
	t.Helper()
	out, _, err := e.Scope(t.Context(), varMap{d: vars}, template.ScopeOptions{Basedir: dir}).Render(op("{{ " + expression + " }}"))
	if err != nil {
		return "error: " + err.Error()
	}
	return value.Str(out)
}

// The values were recorded from ansible-core 2.19.15 and 2.22.0. Where before is empty, 2.19 lacks the
// feature and Volant has it under every version.
func TestFiltersFollowTheVersion(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "stored"), []byte("secret salt=abcdefgh\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	vars := value.DictOf(
		"v", &value.Vault{Ciphertext: "CIPHER", Decrypt: func() (string, error) { return "plain", nil }},
		"d", value.DictOf("k", op("{{ v }}")), "unreadable", &value.Vault{Ciphertext: "CIPHER"}, "written", op("x"),
	)
	for _, c := range []struct{ expression, since, before, after string }{
		{"d | to_nice_yaml", "2.21", "k: !vault |-\n    CIPHER", "k: plain"},
		{"d | to_yaml(vault_behavior='decrypt')", "", "", "{k: plain}"},
		{"d | to_yaml(vault_behavior='redact')", "", "", "{k: <redacted>}"},
		{"d | to_yaml(vault_behavior='keep_encrypted')", "", "", "k: !vault |-\n  CIPHER"},
		{"d | to_yaml(vault_behavior='fail')", "", "", "failed: Attempted to dump a vaulted value"},
		{"d | to_yaml(vault_behavior='x')", "", "", "must be one of decrypt, keep_encrypted, redact, fail"},
		{"[unreadable] | to_yaml(vault_behavior='decrypt')", "", "", "- !vault |-\n  CIPHER"},
		{"{'a': [unreadable]} | to_json", "", "", "undecryptable variable"},
		{"'^a.b+?[x]|(y){1}$-' | regex_escape('posix_extended')", "", "", `\^a\.b\+\?\[x\]\|\(y\)\{1\}\$-`},
		{"'a' is regex('a', match_type='findall')", "2.20", "True", "Invalid match_type specified. Expected one of: search, match, fullmatch."},
		{"'%f %z|%Z|%%f' | strftime(1.5, utc=true)", "2.21", "%f +0000|GMT|%f", "500000 +0000|UTC|%f"},
		{"'%:z' | strftime(1, utc=true)", "2.21", "%:z", "+00:00"},
		{"'%z%Z' | strftime(1) == ''", "2.21", "False", "True"},
		{"'%Y' | strftime(1e12, utc=true)", "2.21", "33658", "year 33658 is out of range"},
		{"'secret' | password_hash('md5', 'abcdefgh')", "2.21", "$1$abcdefgh$", "$1$V7qMYJaN$PGfljd6i89PJT5EgLKeA71"},
		{"lookup('password', 'stored encrypt=md5_crypt')", "2.21", "$1$abcdefgh$", "$1$V7qMYJaN$PGfljd6i89PJT5EgLKeA71"},
		{"'secret' | password_hash('sha256', 'abcdefgh', rounds=1)", "2.21", "Could not hash the secret", "$5$rounds=1000$V7qMYJaN$itDlSPeiakgcw6VRYpDE20RMBNU0GFzYJ8XuKkPINx2"},
		{"'secret' | password_hash('sha512', 'abcdef', rounds=5000)", "2.21", "$6$abcdef$", "$6$V7qM$3E7SVNeIYrXybTQzWfykVi5G4XQ3umHgKUq50/QQRuu.zJA.7wdsvUEmrrSzuErI4IYz9V.Gsz37J1uZ2JI8R1"},
		{"'secret' | password_hash('bcrypt', 'abcdefghijklmnopqrstuv', rounds=4)", "2.21", "$2b$04$abcdefghijklmnopqrstuu", "$2b$04$WUHhXETkX0fnYkrqZU3ta.V/MhsBGVkvl.skVEhBTiEdihFBnDQOa"},
		{"'secret' | password_hash('md5', 12345)", "2.21", "$1$12345$", "'int' object is not iterable"},
		{"'secret' | password_hash('md5', 'ab')", "2.21", "$1$ab$", "Failed to generate salt for 'md5_crypt' algorithm"},
		{"'secret' | password_hash('bcrypt', 'abc')", "2.21", "salt too small", "invalid salt size supplied (3), expected 22"},
		{"'secret' | password_hash('yescrypt', 'abcdefghijklmnop', rounds=1)", "", "", "$y$j75$V7qMYJaNbVKOeh4PhtqPk/$aiP0zlKso6cH6kly/ZO/0yHQl1H1qu3MiYgcCY8Upk0"},
		{"[{'a': 'x'}] | subelements('a.b')", "2.22", "the key b should point", "the key 'b' should point to a dictionary, got 'x'"},
		{"[{'a': 1}] | subelements([])", "", "", "because subelements is empty"},
		{"[{'a': [1]}] | subelements(subelement_obj='a') | length", "", "", "1"},
		{"'a' | vault('password', vaultid='x')", "2.20", "$ANSIBLE_VAULT;1.2;AES256;x", "do_vault() got an unexpected keyword argument 'vaultid'"},
		{"lookup('ini', 'a', type='x')", "2.22", "Invalid value 'x' for config 'type'", "from 'Direct' has an invalid value 'x'."},
		{"q('url', 'file:///dev/null', follow_redirects='yes')", "2.22", "[]", "has an invalid value 'yes'."},
		{"written | ansible._protomatter.origin", "", "", "/p/site.yml:3:7"},
		{"[{'a': 1}] | groupby('a') | ansible._protomatter.finalize == [[1, [{'a': 1}]]]", "", "", "True"},
		{"('{' | from_json | ansible._protomatter.dump_object).exception.message is search('Expecting property name')", "", "", "True"},
	} {
		for _, b := range compat.All() {
			want := c.after
			if b.Newer(c.since) {
				want = cmp.Or(c.before, c.after)
			}
			if got := evaluate(t, template.New(template.Options{Behavior: b}), vars, dir, c.expression); !strings.Contains(got, want) {
				t.Errorf("%s under %s: got %q, want it to contain %q", c.expression, b, got, want)
			}
		}
	}
}

func TestSyntaxErrorInFileHasItsLine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "bad.j2")
	if err := os.WriteFile(path, []byte("a\nb\n{% sorry\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for version, want := range map[string]int{"2.20": 0, "2.21": 3} {
		s := template.New(template.Options{Behavior: compat.Of(version)}).Scope(t.Context(), varMap{d: value.NewDict(0)}, template.ScopeOptions{})
		_, _, err := s.TemplateFile(path, "bad.j2", template.FileOptions{}, value.NewDict(0))
		if e, ok := errors.AsType[*usererr.Error](err); !ok || e.Pos != (value.Pos{File: path, Line: want}) {
			t.Errorf("under %s: got %#v, want an error at line %d", version, err, want)
		}
	}
}

func TestReadingDeprecatedValueWarns(t *testing.T) {
	for expression, want := range map[string]bool{"r.old": true, "r": true, "r.list[0]": true, "r.same": false, "r.keys() | length": false} {
		sink := &recordingSink{Sink: usererr.Discard}
		e := template.New(template.Options{Sink: sink})
		gone := usererr.Deprecation{Error: usererr.Error{Msg: "gone"}}
		r := value.DictOf("old", e.DeprecateValue("text", gone), "same", "text", "list", e.DeprecateValue(value.Strings("a"), gone))
		evaluate(t, e, value.DictOf("r", r), "", expression)
		if got := len(sink.texts) > 0; got != want {
			t.Errorf("%s warned %q, want a warning: %v", expression, sink.texts, want)
		}
	}
}

func TestUntrustedTemplateIsNeverRendered(t *testing.T) {
	for setting, want := range map[string]string{
		"ignore": "{{ 1 }}", "warning": "{{ 1 }}Encountered untrusted template or expression.", "error": "error: Encountered untrusted template or expression.",
	} {
		sink := &recordingSink{Sink: usererr.Discard}
		e := template.New(template.Options{Sink: sink, UntrustedTemplates: setting})
		got := evaluate(t, e, value.DictOf("r", value.DictOf("sent", "{{ 1 }}")), "", "r.sent")
		if got += strings.Join(sink.texts, ""); got != want {
			t.Errorf("with %s: got %q, want %q", setting, got, want)
		}
	}
}

// The values are those of ansible-core 2.19.15 and 2.22.0, except that 2.19 fails the last case.
func TestFirstFoundFollowsTheVersion(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "files"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"both", "files/both", "files/below"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for args, want := range map[string][2]string{
		"'both'":                   {"['/both']", "['/files/both']"},
		"['below', 'both']":        {"['/both']", "['/files/below']"},
		"'below', skip=true":       {"[]", "['/files/below']"},
		"'below', errors='ignore'": {"[]", "['/files/below']"},
		"'below'":                  {"['/files/below']", "['/files/below']"},
	} {
		for version, i := range map[string]int{"2.19": 0, "2.20": 0, "2.21": 1, "2.22": 1} {
			got := evaluate(t, template.New(template.Options{Behavior: compat.Of(version)}), value.NewDict(0), dir, "query('first_found', "+args+")")
			if got = strings.ReplaceAll(got, dir, ""); got != want[i] {
				t.Errorf("%s under %s: got %s, want %s", args, version, got, want[i])
			}
		}
	}
}
