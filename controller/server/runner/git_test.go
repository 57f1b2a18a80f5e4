package runner

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/record"
	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/history"
	"volant/controller/server/live"
	"volant/controller/server/settings"
	"volant/controller/server/store/storetest"
)

// remote is a git repository that somebody pushes to.
type remote struct {
	t   *testing.T
	dir string
}

func newRemote(t *testing.T) *remote {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	g := &remote{t, t.TempDir()}
	g.git("init", "-q", "-b", "main")
	return g
}

func (g *remote) git(args ...string) string {
	g.t.Helper()
	cmd := exec.Command("git", append([]string{"-c", "user.name=ana", "-c", "user.email=ana@example.com"}, args...)...)
	cmd.Dir, cmd.Env = g.dir, []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1", "GIT_CONFIG_GLOBAL=" + os.DevNull}
	out, err := cmd.CombinedOutput()
	if err != nil {
		g.t.Fatalf("git %v: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (g *remote) commit(volantYML string) string {
	g.t.Helper()
	for name, text := range map[string]string{"volant.yml": volantYML, "site.yml": "- hosts: all\n"} {
		if err := os.WriteFile(filepath.Join(g.dir, name), []byte(text), 0o600); err != nil {
			g.t.Fatal(err)
		}
	}
	g.git("add", "volant.yml", "site.yml")
	g.git("commit", "-q", "-m", "a change")
	return g.git("rev-parse", "HEAD")
}

// environ is the environment of a server whose user has an empty home directory.
func environ(t *testing.T) []string {
	return []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}
}

func newRunner(t *testing.T, set *settings.Settings) *Runner {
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
	log := slog.New(slog.DiscardHandler)
	people, err := auth.New(db, log, auth.Options{})
	if err != nil {
		t.Fatal(err)
	}
	h := history.New(db, record.Dir(filepath.Join(dir, "records")))
	var member *cluster.Member
	if storetest.OnPostgres() {
		member = join(t, db, dir, set)
	}
	return New(Config{Dir: dir, Program: "/bin/false", DB: db, Cluster: member, History: h, Live: live.New(h, log), Access: people, Settings: set, Log: log, Environ: environ(t), Now: time.Now})
}

// TestGit follows a repository: a broken commit keeps the last good one, and a push runs
// jobs, once for several.
func TestGit(t *testing.T) {
	g := newRemote(t)
	good := g.commit("jobs:\n  site: {playbook: site.yml, push: main}\n")
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": {Git: g.dir, Branch: "main"}}
	r := newRunner(t, set)
	fetch := func() *Project {
		t.Helper()
		if err := r.Fetch(t.Context(), "infra"); err != nil {
			t.Fatal(err)
		}
		return r.Projects()[0]
	}
	if p := fetch(); len(p.Jobs) != 1 || p.Commit != good || len(p.Mistakes) > 0 {
		t.Fatalf("the first commit: %+v", p)
	}
	g.commit("jobs:\n  site: {playbook: gone.yml, push: main}\n")
	if p := fetch(); len(p.Jobs) != 1 || p.Commit != good || len(p.Mistakes) != 1 || !strings.HasPrefix(p.Mistakes[0], "volant.yml:2:20: ") {
		t.Errorf("a broken commit: %+v", p)
	}
	if open, err := r.Open(t.Context()); err != nil || len(open) > 0 {
		t.Errorf("a broken commit runs %v, %v", open, err)
	}
	for range 2 {
		newest := g.commit("jobs:\n  site: {playbook: site.yml, push: main}\n  other: {playbook: site.yml}\n# " + time.Now().String())
		if p := fetch(); len(p.Jobs) != 2 || p.Commit != newest || len(p.Mistakes) > 0 {
			t.Errorf("a good commit: %+v", p)
		}
	}
	open, err := r.Open(t.Context())
	if err != nil || len(open) != 1 || open[0].Job != "site" || open[0].Who != "push" {
		t.Errorf("after two pushes: %v, %v", open, err)
	}
	set.Projects["gone"] = settings.Project{Git: filepath.Join(g.dir, "nothing")}
	if err := r.Fetch(t.Context(), "gone"); err == nil {
		t.Error("a repository that is not there was fetched")
	}
}

// TestMovedBranch: a repository has submodules beside it, and calls another branch its own.
func TestMovedBranch(t *testing.T) {
	part := newRemote(t)
	part.commit("jobs: {}\n")
	g := newRemote(t)
	if err := os.WriteFile(filepath.Join(g.dir, ".gitmodules"), []byte("[submodule \"roles\"]\n\tpath = roles\n\turl = ../"+filepath.Base(part.dir)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	g.git("update-index", "--add", "--cacheinfo", "160000,"+part.git("rev-parse", "HEAD")+",roles")
	const jobs = "jobs:\n  site: {playbook: site.yml, push: main}\n  next: {playbook: site.yml, push: next}\n"
	g.git("add", ".gitmodules")
	g.commit(jobs)
	home := t.TempDir() // git takes submodules from a folder only if the user says so
	if err := os.WriteFile(filepath.Join(home, ".gitconfig"), []byte("[protocol \"file\"]\n\tallow = always\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": {Git: g.dir}}
	r := newRunner(t, set)
	r.Environ = append(slices.DeleteFunc(r.Environ, func(kv string) bool { return strings.HasPrefix(kv, "HOME=") }), "HOME="+home)
	if err := r.Fetch(t.Context(), "infra"); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(r.place("infra"), "roles", "site.yml")); err != nil {
		t.Errorf("the submodule: %v", err)
	}
	g.git("branch", "-m", "main", "next")
	want := g.commit(jobs + "# more\n")
	if err := r.Fetch(t.Context(), "infra"); err != nil {
		t.Fatal(err)
	}
	if p := r.Projects()[0]; p.Commit != want {
		t.Errorf("after the branch was renamed: %+v", p)
	}
	open, err := r.Open(t.Context())
	if err != nil || len(open) != 1 || open[0].Job != "next" {
		t.Errorf("a push to next runs %v, %v", open, err)
	}
}

// TestHook: only who knows the secret is believed.
func TestHook(t *testing.T) {
	g := newRemote(t)
	g.commit("jobs:\n  site: {playbook: site.yml}\n")
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("hunter22\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": {Git: g.dir, Webhook: "hook"}}
	set.Secrets = map[string]settings.Secret{"hook": {File: file, Projects: []string{"infra"}}}
	r := newRunner(t, set)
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
		if err := r.Hook(t.Context(), "infra", http.Header{c.name: {c.value}}, body); (err == nil) != c.ok {
			t.Errorf("%s: %s: %v", c.name, c.value, err)
		}
	}
	r.work.Wait()
	if p := r.Projects()[0]; len(p.Jobs) != 1 {
		t.Errorf("after the hook: %+v", p)
	}
}

// TestApprovedCommit: who agreed to one commit has not agreed to the next.
func TestApprovedCommit(t *testing.T) {
	g := newRemote(t)
	const job = "jobs:\n  site: {playbook: site.yml, approve: leads}\n"
	g.commit(job)
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": {Git: g.dir}}
	set.Groups = map[string][]string{"leads": {"ben"}}
	r := newRunner(t, set)
	as := func(name string) context.Context {
		return auth.With(t.Context(), &auth.Person{Name: name, Role: auth.Operator})
	}
	ask := func() int64 {
		t.Helper()
		if err := r.Fetch(t.Context(), "infra"); err != nil {
			t.Fatal(err)
		}
		q, err := r.Ask(as("ana"), "infra", "site", Options{}, "")
		if err != nil {
			t.Fatal(err)
		}
		return q.ID
	}
	first := ask()
	g.commit(job + "# changed\n")
	second := ask()
	if err := r.Approve(as("ben"), first); err == nil || !strings.Contains(err.Error(), "has changed") {
		t.Errorf("a commit that is not the one that was asked for: %v", err)
	}
	if err := r.Approve(as("ben"), second); err != nil {
		t.Errorf("the present commit: %v", err)
	}
}

// TestCommitAfterApprovalPreventsStart: an approval is for one commit, also while the run is queued.
func TestCommitAfterApprovalPreventsStart(t *testing.T) {
	g := newRemote(t)
	const job = "jobs:\n  site: {playbook: site.yml, approve: leads}\n"
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": {Git: g.dir}}
	set.Groups = map[string][]string{"leads": {"ben"}}
	r := newRunner(t, set)
	push := func(text string) {
		t.Helper()
		g.commit(text)
		if err := r.Fetch(t.Context(), "infra"); err != nil {
			t.Fatal(err)
		}
	}
	push(job)
	q := ask(auth.With(t.Context(), &auth.Person{Name: "ana", Role: auth.Operator}), t, r, Options{})
	if err := r.Approve(auth.With(t.Context(), &auth.Person{Name: "ben", Role: auth.Operator}), q.ID); err != nil {
		t.Fatal(err)
	}
	push(job + "# changed\n")
	steps(t, r)
	if got := r.stateOf(t, q.ID); got.State != Broken || !strings.Contains(got.Error, "project has changed") {
		t.Errorf("expected the run not to start because the project changed, got state %s, error %q", got.State, got.Error)
	}
}
