package settings

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"volant/internal/testkit/testwait"
)

func parsed(t *testing.T, text string) *Settings {
	t.Helper()
	s, err := Parse("/srv", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestInvalidRepositoryKeys(t *testing.T) {
	for keys, want := range map[string]string{
		"git: u, ref: -x":               "not the name of a branch",
		"git: u, ref: main~1":           "not the name of a branch",
		"git: u, ref: refs/pull/1/head": "not the name of a branch",
		"git: u, ref: a, branch: b":     "either ref or branch",
		"git: u, directory: a/../..":    "inside the repository",
		"git: u, directory: /etc":       "inside the repository",
		"git: u, launch_refs: ['']":     "not a pattern",
		"path: p, directory: a":         "require git",
	} {
		if _, err := Parse("/srv", []byte("projects: {p: {"+keys+"}}")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: expected %q, got %v", keys, want, err)
		}
	}
}

func TestReloadedKeepsRestartKeys(t *testing.T) {
	next := parsed(t, "listen: 127.0.0.1:1\nruns_at_once: 3\n")
	changed, restart, err := Defaults().Reloaded(next)
	if err != nil || !slices.Equal(changed, []string{"max_concurrent_runs"}) || !slices.Equal(restart, []string{"listen"}) || next.Listen != Defaults().Listen {
		t.Errorf("expected max_concurrent_runs to change and listen to stay, got %q, %q, %s, %v", changed, restart, next.Listen, err)
	}
}

func TestReloadedIgnoresPositions(t *testing.T) {
	const text = `proxies: [10.0.0.0/8]
ldap: {url: "ldaps://ldap.example.com", bind_dn: cn=volant, bind_password_file: f, user_base: dc=example, groups: {ops: viewer}}
teams: {ops: {users: [ana]}}
projects: {p: {path: /p, access: {run: ops}}}
`
	if changed, restart, err := parsed(t, text).Reloaded(parsed(t, "# comment\n"+text)); len(changed)+len(restart) > 0 || err != nil {
		t.Errorf("expected a comment to change nothing, got %q, %q, %v", changed, restart, err)
	}
	changed, restart, err := parsed(t, text).Reloaded(parsed(t, strings.NewReplacer("ana", "ben", "run:", "view:", "/8", "/9", "viewer", "operator").Replace(text)))
	if !slices.Equal(changed, []string{"projects", "teams"}) || !slices.Equal(restart, []string{"trusted_proxies", "ldap"}) || err != nil {
		t.Errorf("expected all four keys to differ, got %q, %q, %v", changed, restart, err)
	}
}

func TestCheckComplete(t *testing.T) {
	const head = "groups: {ops: [ana]}\nprojects:\n  p:\n    path: /p\n"
	old := parsed(t, head+"    access: {run: ops}\n")
	for _, c := range []struct {
		text            string
		confirmed, want bool
	}{
		{"", true, false},
		{"---\n# comment\n", true, false},
		{"{}\n", false, true},
		{head, false, false},
		{head, true, true},
		{"groups: {ops: [ana]}\n", false, false},
		{"# new\n" + head[:len(head)-1], false, false},
		{"# new\n" + head, false, true},
	} {
		if err := old.CheckComplete(parsed(t, c.text), c.confirmed); (err == nil) != c.want {
			t.Errorf("%q, confirmed %t: expected acceptance to be %t, got %v", c.text, c.confirmed, c.want, err)
		}
	}
}

func TestTruncatedFileKeepsUser(t *testing.T) {
	const head = "projects:\n  p:\n    path: /p\n    access: {}\n"
	old := parsed(t, head+"    user: p\n")
	for _, confirmed := range []bool{false, true} {
		if err := old.CheckComplete(parsed(t, head), confirmed); (err == nil) != confirmed {
			t.Errorf("expected acceptance without the user to be %t, got %v", confirmed, err)
		}
	}
}

func TestWatcherFollowsLinksAndWaitsForWriters(t *testing.T) {
	t.Chdir(t.TempDir())
	w := Watcher{Dir: "."}
	expect := func(want string, errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
		testwait.Until(t, "the content "+want, func() bool {
			text, changed, err := w.Check()
			return changed && err == nil && string(text) == want
		})
		if _, changed, _ := w.Check(); changed {
			t.Errorf("expected %s to be reported once", want)
		}
	}
	swap := func(version string) error { // as the kubelet updates a ConfigMap
		return errors.Join(os.Mkdir(version, 0o700), os.WriteFile(filepath.Join(version, Name), []byte(version), 0o600), os.Symlink(version, "..new"), os.Rename("..new", "..data"))
	}
	expect("a", swap("a"), os.Symlink("..data/"+Name, Name))
	expect("b", swap("b"))
	expect("c", os.WriteFile("new", []byte("c"), 0o600), os.Rename("new", Name))
	f, err := os.OpenFile(Name, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	if runtime.GOOS == "linux" && !hasWriter(Name) {
		t.Error("expected the writer to be noticed")
	}
	_, err = f.WriteString("d")
	expect("cd", err, f.Close())
}
