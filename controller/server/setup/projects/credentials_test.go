package projects

import (
	"bytes"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/gittest"
)

const token = "walnut-cabinet-17"

// gitHost serves a repository to the user with the token, and returns its URL.
func gitHost(t *testing.T, g *gittest.Remote, user string, each func()) string {
	t.Helper()
	program, err := exec.LookPath("git")
	must(t, err)
	backend := &cgi.Handler{Path: program, Args: []string{"http-backend"}, Env: []string{"GIT_HTTP_EXPORT_ALL=1", "GIT_PROJECT_ROOT=" + g.Dir}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if name, password, _ := r.BasicAuth(); name != user || password != token {
			w.Header().Set("WWW-Authenticate", "Basic")
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		each()
		backend.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL + "/.git"
}

func addSubmodule(t *testing.T, g *gittest.Remote, url, commit string) string {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(g.Dir, ".gitmodules"), []byte("[submodule \"roles\"]\n\tpath = roles\n\turl = "+url+"\n"), 0o600))
	g.Git("update-index", "--add", "--cacheinfo", "160000,"+commit+",roles")
	g.Git("add", ".gitmodules")
	return g.Commit(siteJob)
}

func TestTokenIsSentWithItsUserAndIsInNoProcessList(t *testing.T) {
	g := gittest.New(t)
	want := g.Commit(siteJob)
	for _, c := range []struct{ user, inURL, setting, token string }{
		{"oauth2", "", "", "secret"}, {"ana", "ana@", "", "secret"}, {"gitlab+deploy-token-1", "ana@", "gitlab+deploy-token-1", "secret"}, {"ana", "ana:" + token + "@", "", ""},
	} {
		url := gitHost(t, g, c.user, sync.OnceFunc(func() {
			for _, name := range []string{"cmdline", "environ"} {
				paths, _ := filepath.Glob("/proc/[0-9]*/" + name)
				for _, path := range paths {
					if b, _ := os.ReadFile(path); bytes.Contains(b, []byte(token)) { // the process may have ended
						t.Errorf("expected no token in %s", path)
					}
				}
			}
		}))
		m := newManager(t, infra(t, settings.Project{Git: strings.Replace(url, "://", "://"+c.inURL, 1), Branch: "main", Token: c.token, Username: c.setting}, token))
		must(t, m.Sync(t.Context(), "infra"))
		expect(t, m, want, "")
	}
}

func TestTokenGoesToNoOtherPort(t *testing.T) {
	var calls atomic.Int32
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		calls.Add(1)
		if _, password, _ := r.BasicAuth(); password != "" {
			t.Errorf("expected no password for %s, got %q", r.URL, password)
		}
		w.Header().Set("WWW-Authenticate", "Basic")
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer other.Close()
	redirect := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, other.URL+"/moved/info/refs?service=git-upload-pack", http.StatusFound)
	}))
	defer redirect.Close()

	g := gittest.New(t)
	url := gitHost(t, g, "oauth2", func() {})
	addSubmodule(t, g, url, addSubmodule(t, g, other.URL+"/nested", g.Commit(siteJob))) // the outer submodule needs the token
	home := t.TempDir()
	must(t, os.WriteFile(filepath.Join(home, ".gitconfig"), []byte("[url \""+other.URL+"\"]\n\tinsteadOf = "+redirect.URL+"/rewritten\n"), 0o600))
	for _, address := range []string{url, redirect.URL + "/moved", redirect.URL + "/rewritten"} {
		m := newManager(t, infra(t, settings.Project{Git: address, Branch: "main", Token: "secret"}, token), "HOME="+home)
		if err := m.Sync(t.Context(), "infra"); err == nil || calls.Swap(0) == 0 {
			t.Errorf("%s: expected the other server to be called and to refuse, got %v", address, err)
		}
	}
}

func TestKeyGoesOnlyToTheProjectsHostAndPort(t *testing.T) {
	g, bin := gittest.New(t), t.TempDir()
	log := filepath.Join(bin, "log")
	// This ssh logs the key that it was given, and runs the command here.
	must(t, os.WriteFile(filepath.Join(bin, "ssh"), []byte(`#!/bin/sh
key=none port=22
while [ $# -gt 2 ]; do case $1 in -i) key=$(cat "$2");; -p) port=$2;; esac; shift; done
echo "$1 $port $key" >>`+log+`
exec sh -c "git ${2#git-}"
`), 0o700)) //nolint:gosec // a program
	commit := g.Commit(siteJob)
	for _, host := range []string{"other.invalid:2222", "git.invalid", "Git.invalid:2222"} {
		commit = addSubmodule(t, g, "ssh://git@"+host+g.Dir, commit)
	}
	m := newManager(t, infra(t, settings.Project{Git: "ssh://git@git.invalid:2222" + g.Dir, Branch: "main", Key: "secret"}, "KEY"), "PATH="+bin+":"+os.Getenv("PATH"))
	must(t, m.Sync(t.Context(), "infra"))
	got, err := os.ReadFile(log)
	if want := "git@git.invalid 2222 KEY\ngit@Git.invalid 2222 KEY\ngit@git.invalid 22 none\ngit@other.invalid 2222 none\n"; err != nil || string(got) != want {
		t.Errorf("expected the calls\n%sgot\n%s%v", want, got, err)
	}
}

func TestParseRemote(t *testing.T) {
	for address, want := range map[string]string{
		"https://ana:pw@example.com/a.git": "https://example.com example.com:22",
		"http://example.com:8080/a.git":    "http://example.com:8080 example.com:22",
		"git@Example.com:ops/a@b.git":      "https://Example.com:443 example.com:22",
		"example.com:a.git":                "https://example.com:443 example.com:22",
		"[git@example.com:2222]:a.git":     "https://example.com:443 example.com:2222",
		"git@[2001:db8::1]:a.git":          "https://[2001:db8::1]:443 2001:db8::1:22",
		"ssh://git@[2001:db8::1]:2222/a":   "https://[2001:db8::1]:443 2001:db8::1:2222",
		"/srv/a:b":                         " ",
		"file:///srv/a":                    " ",
	} {
		if r := parseRemote(address); r.origin+" "+r.ssh != want || strings.Contains(r.url, "pw") {
			t.Errorf("%s: expected %q and no password, got %+v", address, want, r)
		}
	}
}

func TestOnlyAllowedVariablesArePassed(t *testing.T) {
	dir := t.TempDir()
	m := newManager(t, infra(t, settings.Project{Path: dir}, ""),
		"https_proxy=http://proxy", "GIT_SSL_CAINFO=/ca", "OTHER=1", "VOLANT_ANSIBLE_CORE=/core", "ANSIBLE_COLLECTIONS_PATH=/shared")
	environ := func() string {
		more, err := m.RunEnviron(m.Get("infra"))
		must(t, err)
		return strings.Join(append(m.Environ("infra"), more...), "\n") + "\n"
	}
	got := environ()
	for _, want := range []string{"https_proxy=http://proxy\n", "GIT_SSL_CAINFO=/ca\n", "VOLANT_ANSIBLE_CORE=/core\n", "ANSIBLE_COLLECTIONS_PATH=/shared:"} {
		if !strings.Contains(got, want) || strings.Contains(got, "OTHER=") {
			t.Errorf("expected %q and not OTHER in\n%s", want, got)
		}
	}
	must(t, os.WriteFile(filepath.Join(dir, "ansible.cfg"), []byte("[defaults]\ncollections_path = /own\n[volant]\nansible_core = /own\n"), 0o600))
	if got := environ(); !strings.Contains(got, "ANSIBLE_COLLECTIONS_PATH=/own:/shared\n") || strings.Contains(got, "VOLANT_ANSIBLE_CORE=") {
		t.Errorf("expected ansible.cfg to take precedence, got\n%s", got)
	}
}
