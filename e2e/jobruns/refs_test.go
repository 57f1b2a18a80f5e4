package jobruns_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/cgi" //nolint:gosec // it serves git to the test's own server
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
)

func writeTree(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		name = filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

// serveRepository serves a repository over HTTP to the user deploy-7 with the password walnut.
func serveRepository(t *testing.T, g *gittest.Remote) string {
	t.Helper()
	git, _ := exec.LookPath("git") // gittest has found it
	backend := &cgi.Handler{Path: git, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + g.Dir, "GIT_HTTP_EXPORT_ALL=1"}}
	host := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "deploy-7" || password != "walnut" {
			w.Header().Set("WWW-Authenticate", "Basic")
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		backend.ServeHTTP(w, r)
	}))
	t.Cleanup(host.Close)
	return host.URL + "/.git"
}

// TestRefsAndReload adds a project to a running server, follows its tag, runs another ref, and
// removes the project during a run. On PostgreSQL, a second server executes the runs.
func TestRefsAndReload(t *testing.T) {
	f, g := bareFixture(t), gittest.New(t)
	commit := func(word string) string {
		writeTree(t, g.Dir, map[string]string{"roles/say/tasks/main.yml": "- debug: {msg: the role says " + word + "}\n"})
		g.Git("add", ".")
		g.Git("commit", "-q", "-m", word)
		return g.Git("rev-parse", "HEAD")
	}
	writeTree(t, g.Dir, map[string]string{
		"deploy/ansible.cfg": "[defaults]\nroles_path = ../roles\ninventory = hosts\n",
		"deploy/hosts":       playbooks["hosts"],
		"deploy/slow.yml":    playbooks["slow.yml"],
		"deploy/site.yml":    "- {hosts: all, gather_facts: false, roles: [say]}\n",
		"deploy/volant.yml":  "jobs:\n  site: {playbook: site.yml, push: stable, launch: [ref]}\n  slow: {playbook: slow.yml}\n",
	})
	commit("one")
	g.Git("tag", "-a", "-m", "release", "stable")

	dirs, common := []string{f.dir}, "listen: 127.0.0.1:0\n"
	if f.database != "" {
		dirs, common = append(dirs, t.TempDir()), common+fmt.Sprintf("database: %q\n", f.database)
	}
	var servers []*harness.Server
	for _, dir := range dirs {
		writeTree(t, dir, map[string]string{"server.yml": common, "token": "walnut"})
		if key, err := os.ReadFile(filepath.Join(f.dir, "seal.key")); err == nil {
			writeTree(t, dir, map[string]string{"seal.key": string(key)})
		}
		cmd := harness.ServerCommand(dir)
		cmd.Env = harness.ServerEnviron(f.home)
		servers = append(servers, harness.StartServer(t, cmd))
		if dir == f.dir {
			f.address = servers[0].URL
			f.join("ana", servers[0].FirstLink())
		}
	}
	if f.database != "" {
		if out, err := harness.ServerCommand(f.dir, "drain").CombinedOutput(); err != nil {
			t.Fatalf("draining the first server: %v\n%s", err, out)
		}
	}
	configure := func(text string) {
		for i, dir := range dirs {
			writeTree(t, dir, map[string]string{"server.yml": common + text})
			if err := servers[i].Process.Signal(syscall.SIGHUP); err != nil {
				t.Fatal(err)
			}
		}
	}
	expectRun := func(request, text, ref, commit string) string {
		t.Helper()
		run := f.until(request, "1 host ok")
		f.says("/runs/"+run+"/text", text)
		f.says("/api/v2/runs/"+run, `"branch":"`+ref+`"`, commit)
		return run
	}

	configure("secrets: {token: {file: token, projects: [infra]}}\nprojects:\n  infra: {git: '" + serveRepository(t, g) +
		"', token: token, username: deploy-7, ref: stable, directory: deploy/, poll: 1s, launch_refs: 'release/*'}\n")
	f.says("/jobs", "/jobs/infra/site")
	second := commit("two")
	g.Git("tag", "-f", "stable")
	f.says("/api/v2/requests/1", `"status"`)
	expectRun("/requests/1", "the role says two", "stable", second)

	g.Git("checkout", "-q", "-b", "release/3")
	third := commit("three")
	at, body := f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}, "ref": {"release/3"}})
	if strings.HasPrefix(at, "/jobs/") {
		t.Fatalf("expected a request:\n%s", body)
	}
	run := expectRun(at, "the role says three", "release/3", third)
	fourth := commit("four")
	if err := f.people["ana"].Call(f.address+"/api/v2/runs/"+run+"/rerun", "{}", nil); err != nil {
		t.Fatal(err)
	}
	expectRun("/requests/3", "the role says four", "release/3", fourth)

	at, _ = f.post("ana", "/jobs/infra/slow", url.Values{"what": {"run"}})
	f.during(at, "Take a while")
	configure("")
	f.await("/jobs", "the project to be gone", func(_, body string) bool { return !strings.Contains(body, "/jobs/infra/site") })
	f.says("/api/v2/requests/"+path.Base(at), `"status":"running"`)
	f.post("ana", at+"/cancel", nil)
	f.until(at, ">Canceled<")
}
