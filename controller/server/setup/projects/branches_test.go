package projects

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/lock"
	"volant/controller/server/setup/settings"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

func TestGitSources(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "more.yml"), []byte("- git+https://h/more\n- include: more.yml\n"), 0o600))
	for text, want := range map[string]string{
		"- a.b\n- git+https://u:pw@h/a,dev,name\n- {src: 'git@h:b', scm: git, version: 1.10}\n- include: more.yml":                                   "[https://u:pw@h/a dev git@h:b 1.10 https://h/more HEAD]",
		"roles: [{src: 'https://github.com/a/b'}, {src: 'https://github.com/a/b.tar.gz'}, {name: 'https://h/c', scm: git}, {src: 'hg+https://h/d'}]": "[https://github.com/a/b HEAD https://h/c HEAD]",
		"collections: [a.b, 'git+https://h/a#/sub,dev', {name: 'git@h:b', version: '*'}, {name: a.b, source: 'https://h/c', type: git, version: x}]": "[https://h/a dev git@h:b HEAD https://h/c x]",
		"collections: [{name: a.b, source: 'https://h/api'}, {name: ./local, type: git}, [1]]\nroles:":                                               "[]",
		"roles: [{src: /opt/r.tar.gz}, {src: ../r.tar.gz}, 'git+https://h/a']\ncollections: [/opt/c.tar.gz, 'a.b:>=1', 'git+https://h/b']":           "[https://h/a HEAD https://h/b HEAD]",
		"{": "[]",
	} {
		must(t, os.WriteFile(filepath.Join(dir, "r.yml"), []byte(text), 0o600))
		if got := strings.NewReplacer("{", "", "}", "").Replace(fmt.Sprint(lock.GitSources(dir, "r.yml"))); got != want {
			t.Errorf("%s: expected %s, got %s", text, want, got)
		}
	}
}

// requiring returns a synced server whose project requires a role at a version. Its installations are empty.
func requiring(t *testing.T, role *gittest.Remote, version string) (*Manager, *gittest.Remote) {
	t.Helper()
	g := gittest.New(t)
	must(t, os.WriteFile(filepath.Join(g.Dir, "requirements.yml"), fmt.Appendf(nil, "- {src: 'git+file://%s', version: '%s'}", role.Dir, version), 0o600))
	g.Git("add", ".")
	g.Commit(siteJob)
	m := newManager(t, infra(t, settings.Project{Git: g.Dir}, ""))
	m.Program = "/bin/true"
	must(t, m.Sync(t.Context(), "infra"))
	return m, g
}

func TestRequirementsFollowABranch(t *testing.T) {
	role := gittest.New(t)
	first := role.Commit("1")
	m, g := requiring(t, role, "main")
	sync := func(program, commit, failures string) {
		t.Helper()
		m.Program = program
		must(t, m.Sync(t.Context(), "infra"))
		expect(t, m, g.Git("rev-parse", "HEAD"), failures)
		if c, _, err := m.Content(m.Get("infra")); err != nil || !strings.HasSuffix(c.Branches, " main "+commit) {
			t.Fatalf("expected the role at %s, got %+v, %v", commit, c, err)
		}
	}
	sync("/bin/false", first, "") // nothing is installed again
	old := m.Get("infra").WithBranches(m.Branches(m.Get("infra")))
	second := role.Commit("2")
	g.Commit(siteJob + "# changed\n")
	sync("/bin/false", first, "requirements")
	sync("/bin/true", second, "")
	before, err := m.RunEnviron(old)
	after, afterErr := m.RunEnviron(m.Get("infra"))
	must(t, err, afterErr)
	if fmt.Sprint(before) == fmt.Sprint(after) {
		t.Errorf("expected two installations, got %v twice", after)
	}
	role.Git("branch", "-m", "other")
	sync("/bin/true", second, "requirements")
}

func TestATagIsLookedUpOnce(t *testing.T) {
	role := gittest.New(t)
	role.Commit("1")
	role.Git("tag", "v1")
	m, g := requiring(t, role, "v1")
	must(t, os.RemoveAll(role.Dir), m.Sync(t.Context(), "infra"))
	expect(t, m, g.Git("rev-parse", "HEAD"), "")
	if m.Branches(m.Get("infra")) != "" {
		t.Error("expected a tag not to be followed")
	}
}

func TestOtherServersFollowABranch(t *testing.T) {
	role := gittest.New(t)
	role.Commit("1")
	m, _ := requiring(t, role, "")
	other := restored(t, m)
	must(t, other.Sync(t.Context(), "infra"))
	want := role.Commit("2")
	must(t, m.Sync(t.Context(), "infra"))
	if behind, err := other.Behind(t.Context(), "infra"); err != nil || behind != m.DB.Shared() {
		t.Fatalf("expected a server to be behind only on a shared database, got %v, %v", behind, err)
	}
	if m.DB.Shared() {
		run(t, other)
		testwait.Until(t, "the other server to follow", func() bool { return strings.HasSuffix(other.Branches(other.Get("infra")), want) })
	}
}
