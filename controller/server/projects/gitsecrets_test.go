package projects

import (
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/projects/gittest"
	"volant/controller/server/settings"
)

// TestGitToken fetches from a server that wants a token, which is in no argument and no
// environment of git.
func TestGitToken(t *testing.T) {
	g := gittest.New(t)
	want := g.Commit("jobs:\n  site: {playbook: site.yml}\n")
	program, err := exec.LookPath("git")
	if err != nil {
		t.Fatal(err)
	}
	const token = "walnut-cabinet-17"
	asked := 0
	backend := &cgi.Handler{Path: program, Args: []string{"http-backend"}, Env: []string{"GIT_HTTP_EXPORT_ALL=1", "GIT_PROJECT_ROOT=" + g.Dir}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != token {
			w.Header().Set("WWW-Authenticate", "Basic")
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		for _, name := range []string{"cmdline", "environ"} {
			paths, _ := filepath.Glob("/proc/[0-9]*/" + name)
			for _, path := range paths {
				if b, _ := os.ReadFile(path); strings.Contains(string(b), token) { // of a process that has ended
					t.Errorf("%s has the token", path)
				}
			}
		}
		asked++
		backend.ServeHTTP(w, r)
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": {Git: server.URL + "/.git", Token: "token"}}
	set.Secrets = map[string]settings.Secret{"token": {File: file, Projects: []string{"infra"}}}
	m := newManager(t, set)
	if err := m.Sync(t.Context(), "infra"); err != nil {
		t.Fatal(err)
	}
	if p := m.List()[0]; p.Commit != want || asked == 0 {
		t.Errorf("%+v, after %d requests", p, asked)
	}
}
