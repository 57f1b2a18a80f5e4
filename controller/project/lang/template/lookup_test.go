package template_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"volant/controller/project/compat"
	"volant/controller/project/lang/template"
	"volant/internal/py/value"
	"volant/internal/testkit/testwait"
)

// TestPipeEnds: a command that ignores SIGTERM is killed two seconds after its task is canceled.
func TestPipeEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	dir := t.TempDir()
	s := template.New(template.Options{}).Scope(ctx, varMap{d: value.NewDict(0)}, template.ScopeOptions{Basedir: dir})
	ended := make(chan error, 1)
	go func() { // ends with ctx
		_, _, err := s.Render(op("{{ lookup('pipe', 'trap \"\" TERM; : > ready; sleep 300') }}"))
		ended <- err
	}()
	testwait.Until(t, "the command to ignore SIGTERM", func() bool {
		_, err := os.Stat(filepath.Join(dir, "ready"))
		return err == nil
	})
	cancel()
	select {
	case err := <-ended:
		if err == nil {
			t.Error("expected the canceled lookup to fail")
		}
	case <-time.After(testwait.Timeout):
		t.Error("expected the lookup to return after its cancellation")
	}
}

func TestURL(t *testing.T) {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, pass, ok := r.BasicAuth(); ok {
			_, _ = w.Write([]byte(user + ":" + pass + "\n"))
			return
		}
		if r.URL.Path == "/none" {
			http.NotFound(w, r)
			return
		}
		_, _ = w.Write([]byte("{{ n }}\ntwo\n"))
	}))
	defer srv.Close()
	vars := value.DictOf("u", srv.URL, "n", int64(5))
	for text, want := range map[string]string{
		"{{ lookup('url', u) }}":                                                    "'{{ n }},two'",
		"{{ query('url', u, split_lines=false) }}":                                  "['{{ n }}\\ntwo\\n']",
		"{{ lookup('url', u, username='a', password='b', force_basic_auth=true) }}": "'a:b'",
		"{{ lookup('url', u ~ '/none', errors='ignore') }}":                         "None",
		"{{ lookup('url', 'http://127.0.0.1:1/', errors='ignore') is none }}":       "True",
	} {
		got, _, err := scope(t, vars).Render(op(text))
		if err != nil || value.Repr(got) != want {
			t.Errorf("%s: got %s %v", text, value.Repr(got), err)
		}
	}
}

// TestItemsOfGroups: with_items takes the groups of groupby apart, as other tuples.
func TestItemsOfGroups(t *testing.T) {
	vars := value.DictOf("l", value.ListOf(value.DictOf("v", int64(1)), value.DictOf("v", int64(2))))
	got, _, err := scope(t, vars).Render(op("{{ query('items', *(l | groupby('v'))) }}"))
	if want := "[1, [{'v': 1}], 2, [{'v': 2}]]"; err != nil || value.Repr(got) != want {
		t.Errorf("got %s %v, want %s", value.Repr(got), err, want)
	}
}

func TestINIAsASCIIEscapesOtherBytes(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"a.ini": "[global]\ncity = Zürich\u00a0\nü = 1\n", "b.ini": "[global]\n\u00a0\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for text, want := range map[string]string{
		"lookup('ini', 'city', file='a.ini', encoding='ascii')":                     "Zürich\u00a0",
		"lookup('ini', 'city', file='a.ini', encoding='ascii') | b64encode":         "WsO8cmljaMKg",
		"lookup('ini', 'city', file='a.ini', encoding='ascii') | to_json":           `"Z\udcc3\udcbcrich\udcc2\udca0"`,
		"query('ini', 'c', re=true, file='a.ini', encoding='ascii') | to_json":      `["Z\udcc3\udcbcrich\udcc2\udca0"]`,
		"lookup('ini', 'ü', default='é', file='a.ini', encoding='ascii') | to_json": `"\u00e9"`,
		"lookup('ini', 'city', file='b.ini', encoding='ascii')":                     `[line  2]: '\udcc2\udca0\n'`,
	} {
		s := template.New(template.Options{}).Scope(t.Context(), varMap{d: value.NewDict(0)}, template.ScopeOptions{Basedir: dir})
		got, _, err := s.Render(op("{{ " + text + " }}"))
		if got != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: expected %q, got %q, %v", text, want, got, err)
		}
	}
}

func TestPasswordIsKept(t *testing.T) {
	dir := t.TempDir()
	s := template.New(template.Options{}).Scope(t.Context(), varMap{d: value.NewDict(0)}, template.ScopeOptions{Basedir: dir})
	text := "{{ lookup('password', 'sub/pw length=12 chars=digits') }}"
	first, _, err := s.Render(op(text))
	if err != nil {
		t.Fatal(err)
	}
	second, _, err := s.Render(op(text))
	if err != nil || first != second || len(first.(string)) != 12 {
		t.Errorf("got %v then %v, %v", first, second, err)
	}
	st, err := os.Stat(filepath.Join(dir, "sub", "pw"))
	if err != nil || st.Mode().Perm() != 0o600 {
		t.Errorf("kept as %v, %v", st, err)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "sub", "*lockfile")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestFindFile(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"role/files/a", "role/b", "play/files/c", "play/d", "role/tasks/main.yml", "role/templates/files"} {
		p := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(p, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := template.New(template.Options{}).Scope(t.Context(), varMap{d: value.NewDict(0)}, template.ScopeOptions{
		SearchPath: []string{dir + "/role", dir + "/role/tasks"}, RolePath: dir + "/role", Basedir: dir + "/play",
	})
	for name, want := range map[string]string{"a": "role/files/a", "files/a": "role/files/a", "b": "role/b", "c": "play/files/c", "d": "play/d", "zz": ""} {
		got, tried, ok := s.FindFile("files", name)
		if want == "" {
			if ok || len(tried) == 0 {
				t.Errorf("%s: found %s", name, got)
			}
			continue
		}
		if got != filepath.Join(dir, want) {
			t.Errorf("%s: found %s", name, got)
		}
	}
}

func TestFindFileRepeatsItsDirectoryBefore221(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{"files/a": {}, "files/files/a": {}}); err != nil {
		t.Fatal(err)
	}
	for version, want := range map[string]string{"2.16": "files/files/a", "2.20": "files/files/a", "2.21": "files/a"} {
		engine := template.New(template.Options{Behavior: compat.Named(version)})
		s := engine.Scope(t.Context(), varMap{d: value.NewDict(0)}, template.ScopeOptions{Basedir: dir})
		if got, _, _ := s.FindFile("files", "files/a"); got != filepath.Join(dir, want) {
			t.Errorf("%s: want %s, got %s", version, want, got)
		}
	}
}
