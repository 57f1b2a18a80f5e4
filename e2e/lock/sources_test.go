package lock

import (
	"net/http"
	"net/http/cgi" //nolint:gosec // only the test's git connects
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/galaxytest"
	"volant/internal/testkit/gittest"
)

// Every source is private, and all credentials start with secret. No output may contain it.
const secret = "s3cr3t"

type files = galaxytest.Files

// sources are the servers that a project installs from. The index has ansible-core too, so nothing needs a network.
type sources struct {
	t        *testing.T
	galaxy   *galaxytest.Server
	index    *galaxytest.Index
	indexURL string // with credentials
	repos    map[string]repository
}

type repository struct {
	*gittest.Remote
	url string // with credentials
}

// newSources publishes version 1.0.0 of everything.
func newSources(t *testing.T) *sources {
	t.Helper()
	s := &sources{t: t, galaxy: galaxytest.New(t), index: galaxytest.NewIndex(t), repos: map[string]repository{}}
	s.galaxy.RequireToken(secret + "-galaxy")
	s.indexURL = s.index.RequirePassword("ana", secret+"-index")
	s.index.PublishInstalled(harness.Reference(t))
	for _, name := range []string{"acme.tools", "app", "helper"} {
		remote := gittest.New(t)
		s.repos[name] = repository{remote, serveGit(t, remote.Dir, name)}
	}
	tools := s.repos["acme.tools"]
	commit(t, tools.Remote, gitCollection("9.0.0", "main")) // not the branch that the project requires
	tools.Git("checkout", "-q", "-b", "stable")
	s.publish("1.0.0")
	return s
}

// serveGit serves a repository over HTTP, and returns its URL with credentials.
func serveGit(t *testing.T, dir, name string) string {
	t.Helper()
	git, err := exec.LookPath("git")
	check(t, err)
	root := "/" + name + ".git"
	backend := &cgi.Handler{Path: git, Args: []string{"http-backend"}, Root: root, Env: []string{"GIT_PROJECT_ROOT=" + dir, "GIT_HTTP_EXPORT_ALL=1"}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != secret+"-git" {
			w.Header().Set("WWW-Authenticate", `Basic realm="git"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		backend.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return strings.Replace(server.URL, "://", "://ana:"+secret+"-git@", 1) + root
}

// report returns a task that shows the version of a part in the form that wantVersions reads.
func report(name, version string) string {
	return "- debug: {msg: \"<" + name + "=" + version + ">\"}\n"
}

func gitCollection(version, reported string) files {
	return files{
		"galaxy.yml":                  "{namespace: acme, name: tools, version: " + version + ", readme: README.md, authors: [acme]}\n",
		"README.md":                   "Tools\n",
		"meta/runtime.yml":            "requires_ansible: '>=2.14'\n",
		"roles/report/tasks/main.yml": report("acme.tools", reported),
	}
}

// publish adds a version of everything. In git, that is a commit on the same branch.
func (s *sources) publish(version string) {
	s.galaxy.PublishCollection("acme.web", version, map[string]string{"acme.base": ">=1.0.0"}, files{
		"requirements.txt":            "acme-client>=1\n",
		"bindep.txt":                  "libacme-dev [platform:dpkg]\nacme-linter [doc test platform:dpkg]\n",
		"roles/report/tasks/main.yml": report("acme.web", version) + report("acme-client", "{{ 0 | acme.web.client_version }}"),
		"plugins/filter/client.py": "import acme_client\n\nclass FilterModule:\n" +
			"    def filters(self):\n        return {'client_version': lambda _: acme_client.VERSION}\n",
	})
	s.publishBase(version, version)
	s.publishMotd(version, version)
	s.index.Publish("acme-client", version, nil)
	s.index.Publish("acme-util", version, nil)
	commit(s.t, s.repos["acme.tools"].Remote, gitCollection("1.0.0", version))
	commit(s.t, s.repos["helper"].Remote, files{"meta/main.yml": "dependencies: []\n", "tasks/main.yml": report("helper", version)})
	commit(s.t, s.repos["app"].Remote, files{
		"meta/main.yml":  "dependencies: [{name: helper, scm: git, src: '" + s.publicURL("helper") + "'}]\n",
		"tasks/main.yml": report("app", version),
	})
}

// publicURL is for the files of a role, which hold no credentials.
func (s *sources) publicURL(name string) string { return "file://" + s.repos[name].Dir }

func (s *sources) publishBase(version, reported string) {
	s.galaxy.PublishCollection("acme.base", version, nil, files{"roles/report/tasks/main.yml": report("acme.base", reported)})
}

func (s *sources) publishMotd(version, reported string) {
	s.galaxy.PublishRole("acme.motd", version, files{"tasks/main.yml": report("acme.motd", reported)})
}

// versions returns what the project's playbook reports if every part has that version.
func versions(version string) map[string]string {
	all := map[string]string{}
	for _, name := range []string{"acme.web", "acme.base", "acme.tools", "acme.motd", "app", "helper", "acme-client", "acme-util"} {
		all[name] = version
	}
	return all
}

// project returns a repository that requires the newest version of everything.
func (s *sources) project() *gittest.Remote {
	remote := gittest.New(s.t)
	commit(s.t, remote, files{
		"requirements.txt": "--index-url " + s.indexURL + "\nacme-util\n",
		"collections/requirements.yml": "collections:\n  - acme.web\n" +
			"  - {name: '" + s.repos["acme.tools"].url + "', type: git, version: stable}\n",
		"roles/requirements.yml": "- src: acme.motd\n- {name: app, scm: git, src: '" + s.repos["app"].url + "'}\n",
		"site.yml": `
- hosts: localhost
  gather_facts: false
  roles: [acme.web.report, acme.base.report, acme.tools.report, acme.motd, app]
  tasks:
    - command: python3 -c 'import acme_util; print(acme_util.VERSION)'
      register: util
    ` + report("acme-util", "{{ util.stdout }}"),
	})
	return remote
}

// env directs ansible-galaxy and pip to the servers. The password of the index is only in the project's requirements.txt.
func (s *sources) env() []string {
	return append(s.galaxy.Env(), "PIP_INDEX_URL="+s.index.URL, "PIP_CONFIG_FILE="+os.DevNull)
}

func write(t *testing.T, dir string, content files) {
	t.Helper()
	for name, text := range content {
		path := filepath.Join(dir, name)
		check(t, os.MkdirAll(filepath.Dir(path), 0o755))
		check(t, os.WriteFile(path, []byte(text), 0o644)) //nolint:gosec // other users read the project
	}
}

// commit writes files, and commits them with all other changes.
func commit(t *testing.T, remote *gittest.Remote, content files) {
	t.Helper()
	write(t, remote.Dir, content)
	remote.Git("add", "--all")
	remote.Git("commit", "-q", "-m", "a change")
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
