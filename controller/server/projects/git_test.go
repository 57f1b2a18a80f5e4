package projects

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"volant/controller/server/projects/gittest"
	"volant/controller/server/settings"
	"volant/controller/server/store/storetest"
)

// newManager returns the projects of a server whose user has an empty home directory.
func newManager(t *testing.T, set *settings.Settings, environ ...string) *Manager {
	t.Helper()
	dir := t.TempDir()
	db, err := storetest.Open(t, filepath.Join(dir, "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	environ = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}, environ...)
	return New(Config{Dir: dir, Program: "/bin/false", DB: db, Settings: set, Log: slog.New(slog.DiscardHandler), Env: environ})
}

// TestMovedBranch: a repository has submodules beside it, and calls another branch its own.
func TestMovedBranch(t *testing.T) {
	part := gittest.New(t)
	part.Commit("jobs: {}\n")
	g := gittest.New(t)
	if err := os.WriteFile(filepath.Join(g.Dir, ".gitmodules"), []byte("[submodule \"roles\"]\n\tpath = roles\n\turl = ../"+filepath.Base(part.Dir)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	g.Git("update-index", "--add", "--cacheinfo", "160000,"+part.Git("rev-parse", "HEAD")+",roles")
	const jobs = "jobs:\n  site: {playbook: site.yml, push: main}\n  next: {playbook: site.yml, push: next}\n"
	g.Git("add", ".gitmodules")
	g.Commit(jobs)
	home := t.TempDir() // git takes submodules from a folder only if the user says so
	if err := os.WriteFile(filepath.Join(home, ".gitconfig"), []byte("[protocol \"file\"]\n\tallow = always\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": {Git: g.Dir}}
	m := newManager(t, set, "HOME="+home)
	var pushed []string
	m.Pushed = func(_ context.Context, _, branch string) { pushed = append(pushed, branch) }
	if err := m.Sync(t.Context(), "infra"); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(m.Path("infra"), "roles", "site.yml")); err != nil {
		t.Errorf("the submodule: %v", err)
	}
	g.Git("branch", "-m", "main", "next")
	want := g.Commit(jobs + "# more\n")
	if err := m.Sync(t.Context(), "infra"); err != nil {
		t.Fatal(err)
	}
	if p := m.List()[0]; p.Commit != want {
		t.Errorf("after the branch was renamed: %+v", p)
	}
	if !slices.Equal(pushed, []string{"next"}) {
		t.Errorf("expected one push to next, got %q", pushed)
	}
}

// TestHook: only who knows the secret is believed.
func TestHook(t *testing.T) {
	g := gittest.New(t)
	g.Commit("jobs:\n  site: {playbook: site.yml}\n")
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("hunter22\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": {Git: g.Dir, Webhook: "hook"}}
	set.Secrets = map[string]settings.Secret{"hook": {File: file, Projects: []string{"infra"}}}
	m := newManager(t, set)
	body := []byte(`{"ref": "refs/heads/main"}`)
	sign := func(secret string) string {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write(body)
		return hex.EncodeToString(mac.Sum(nil))
	}
	for _, c := range []struct {
		name, value string
		ok          bool
	}{
		{"X-Hub-Signature-256", "sha256=" + sign("hunter22"), true},
		{"X-Gitea-Signature", sign("hunter22"), true},
		{"X-Gitlab-Token", "hunter22", true},
		{"X-Hub-Signature-256", "sha256=" + sign("hunter23"), false},
		{"X-Gitlab-Token", "hunter2", false},
		{"X-Gitea-Signature", "", false},
		{"X-Other", "hunter22", false},
	} {
		if err := m.Webhook(t.Context(), "infra", http.Header{c.name: {c.value}}, body); (err == nil) != c.ok {
			t.Errorf("%s: %s: %v", c.name, c.value, err)
		}
	}
	m.work.Wait()
	if p := m.List()[0]; len(p.Jobs) != 1 {
		t.Errorf("after the hook: %+v", p)
	}
}
