package jobruns_test

import (
	"encoding/pem"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
)

const gitToken = "harbor-thimble-58"

func commitFiles(t *testing.T, g *gittest.Remote, files map[string]string) string {
	t.Helper()
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(g.Dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(g.Dir, name), text)
	}
	g.Git("add", ".")
	g.Git("commit", "-qm", "a change")
	return g.Git("rev-parse", "HEAD")
}

func roleSaying(word string) map[string]string {
	return map[string]string{"meta/main.yml": "dependencies: []\n", "tasks/main.yml": "- debug: {msg: 'the " + word + " role'}\n"}
}

// TestPrivateRequirements installs a role and a collection over HTTPS with the project's token, follows
// the role's branch, and expects another host to get no token.
func TestPrivateRequirements(t *testing.T) {
	harness.ReleaseTier(t)
	needsCore(t)
	f, project, role, collection := bareFixture(t), gittest.New(t), gittest.New(t), gittest.New(t)
	git, _ := exec.LookPath("git") // gittest has found it
	var refused atomic.Int32
	other := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		refused.Add(1)
		if r.Header.Get("Authorization") != "" {
			t.Errorf("expected no credentials for %s on the other host", r.URL)
		}
		w.Header().Set("WWW-Authenticate", "Basic")
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer other.Close()
	backend := &cgi.Handler{Path: git, Args: []string{"http-backend"}, Env: []string{"GIT_HTTP_EXPORT_ALL=1", "GIT_PROJECT_ROOT=" + filepath.Dir(role.Dir)}}
	own := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch user, password, _ := r.BasicAuth(); {
		case strings.HasPrefix(r.URL.Path, "/moved"):
			http.Redirect(w, r, other.URL+r.URL.RequestURI(), http.StatusFound)
		case user != "deploy" || password != gitToken:
			w.Header().Set("WWW-Authenticate", "Basic")
			w.WriteHeader(http.StatusUnauthorized)
		default:
			backend.ServeHTTP(w, r)
		}
	}))
	defer own.Close()
	address := func(g *gittest.Remote) string { return own.URL + "/" + filepath.Base(g.Dir) + "/.git" }
	first := commitFiles(t, role, roleSaying("first"))
	commitFiles(t, collection, map[string]string{
		"galaxy.yml": "{namespace: tests, name: private, version: 1.0.0, readme: README.md, authors: [ana]}\n", "README.md": "\n",
		"roles/r/tasks/main.yml": "- debug: {msg: 'the collection at {{ awx_project_revision }}'}\n",
	})
	revision := commitFiles(t, project, map[string]string{
		"requirements.yml": "roles: [{src: 'git+" + address(role) + "', name: web, version: main}]\ncollections: ['git+" + address(collection) + "']\n",
		"site.yml":         "- {hosts: localhost, gather_facts: false, roles: [web, tests.private.r]}\n",
		"volant.yml":       "defaults: {playbook: site.yml}\njobs: {site: {}, guarded: {approve: leads}}\n",
	})
	dir := t.TempDir()
	write(t, filepath.Join(dir, "token"), gitToken)
	write(t, filepath.Join(dir, "ca"), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate().Raw})))
	f.environ = []string{"GIT_SSL_CAINFO=" + filepath.Join(dir, "ca"), "no_proxy=127.0.0.1"}
	f.with = func(set *settings.Settings) {
		set.Projects = map[string]settings.Project{"infra": {Git: address(project), Token: "token", Username: "deploy"}}
		set.Secrets = map[string]settings.Secret{"token": {File: filepath.Join(dir, "token"), Projects: []string{"infra"}}}
	}
	f.start()
	defer f.stop()
	runs := func(reason string, texts ...string) {
		t.Helper()
		f.post("ana", "/jobs/infra", nil) // a sync
		at, _ := f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}, "reason": {reason}})
		f.says("/runs/"+f.until(at, "1 host ok")+"/text", texts...)
	}
	runs("one", "the first role", "the collection at "+revision)
	guarded, _ := f.post("ana", "/jobs/infra/guarded", url.Values{"what": {"run"}})
	f.says(guarded, " main "+first)
	commitFiles(t, role, roleSaying("second"))
	runs("two", "the second role")
	f.says(guarded, "has changed since this run was requested")

	for _, source := range []string{other.URL + "/role", own.URL + "/moved"} {
		refused.Store(0)
		commitFiles(t, project, map[string]string{"requirements.yml": "- {src: 'git+" + source + "', name: web}\n"})
		f.post("ana", "/jobs/infra", nil)
		f.says("/jobs", "web was NOT installed", source)
		if refused.Load() == 0 {
			t.Errorf("%s: expected the other host to be called", source)
		}
	}
	f.stop()
	holds(t, f.dir, gitToken)
	holds(t, f.home, gitToken)
}

// TestPrivateRoleOverSSH installs a role from a real SSH server with the project's key.
func TestPrivateRoleOverSSH(t *testing.T) {
	harness.ReleaseTier(t)
	needsCore(t)
	f, role := bareFixture(t), gittest.New(t)
	key, inventory := lab(t, f.project)
	commitFiles(t, role, roleSaying("private"))
	f.write(map[string]string{"site.yml": "- {hosts: localhost, gather_facts: false, roles: [web]}\n", "volant.yml": "jobs: {site: {playbook: site.yml}}\n"})
	remote := repository(t, f.project, inventory)
	f.write(map[string]string{"requirements.yml": "- {src: '" + strings.TrimSuffix(remote, f.project) + role.Dir + "', scm: git, name: web}\n"})
	repository(t, f.project, inventory)
	file := filepath.Join(t.TempDir(), "key")
	write(t, file, key)
	f.environ = []string{"PATH=" + sshForGit(t) + ":" + os.Getenv("PATH")}
	f.with = func(set *settings.Settings) {
		set.Projects = map[string]settings.Project{"infra": {Git: remote, Key: "key"}}
		set.Secrets = map[string]settings.Secret{"key": {File: file, Projects: []string{"infra"}}}
	}
	f.start()
	defer f.stop()
	f.post("ana", "/jobs/infra", nil) // a sync
	at, _ := f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	f.says("/runs/"+f.until(at, "1 host ok")+"/text", "the private role")
}
