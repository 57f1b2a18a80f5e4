package lock

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/galaxytest"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testneed"
)

// pypi returns the variables by which pip reaches PyPI, or the mirror that the machine uses.
func pypi() []string {
	return slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(strings.ToUpper(variable), "=")
		return !strings.HasPrefix(name, "PIP_") && !strings.HasPrefix(name, "SSL_CERT_") && !strings.HasSuffix(name, "_PROXY")
	})
}

// The Python packages come from PyPI, because a bundle has wheels for several versions of Python.
func TestExecutionEnvironmentRunsOfflineWithoutRoot(t *testing.T) {
	harness.SystemTier(t)
	testneed.Programs(t, "unshare", "setpriv", "ip")
	t.Parallel()
	galaxy := galaxytest.New(t)
	galaxy.PublishCollection("acme.base", "1.0.0", nil, files{"roles/report/tasks/main.yml": report("acme.base", "1.0.0")})
	galaxy.PublishRole("acme.motd", "1.0.0", files{"tasks/main.yml": report("acme.motd", "1.0.0")})
	app, project := gittest.New(t), gittest.New(t)
	commit(t, app, files{"meta/main.yml": "dependencies: []\n", "tasks/main.yml": report("app", "1.0.0")})
	commit(t, project, files{
		"execution-environment.yml": `
version: 3
dependencies:
  ansible_core: {package_pip: ansible-core==2.16.14}
  galaxy: ee/galaxy.yml
  python: [jmespath==1.0.1]
  system: ["libacme-dev [platform:dpkg]"]
`,
		"ee/galaxy.yml": "collections: [acme.base]\nroles: [acme.motd, {name: app, scm: git, src: 'file://" + app.Dir + "'}]\n",
		"site.yml": `
- hosts: localhost
  gather_facts: false
  vars: {sum: "{{ 1 + 1 }}"}
  roles: [acme.base.report, acme.motd, app]
  tasks:
    ` + report("ansible-core", "{{ ansible_version.full }}") + `
    ` + report("sum", "{{ sum | type_debug }}") + `
    ` + report("jmespath", `{{ lookup('pipe', 'jp.py --help >/dev/null && python3 -c \"import jmespath; print(jmespath.__version__)\"') }}`),
	})
	// With the behavior of 2.16, a template gives a string.
	want := map[string]string{"ansible-core": "2.16.14", "sum": "str", "jmespath": "1.0.1", "acme.base": "1.0.0", "acme.motd": "1.0.0", "app": "1.0.0"}

	author := newUser(t, project.Dir, append(pypi(), galaxy.Env()...))
	author.run(t, "lock", "ansible-core: 2.16.14")
	if locked := author.read(t, "volant.lock"); !strings.Contains(locked, "libacme-dev") {
		t.Errorf("expected the system package in the lock:\n%s", locked)
	}
	commit(t, project, nil)

	home, err := os.MkdirTemp("", "volant-offline-") //nolint:usetesting // another user cannot enter t.TempDir
	check(t, err)
	t.Cleanup(func() { check(t, os.RemoveAll(home)) })
	author.run(t, "setup --bundle "+filepath.Join(home, "bundle.tar.gz"), "glibc")
	project.Git("clone", "-q", ".", filepath.Join(home, "project"))
	harness.Must(t, nil, "tar", "-C", home, "-xzf", filepath.Join(home, "bundle.tar.gz"))
	harness.Must(t, nil, "chown", "-R", "65534:65534", home)
	check(t, os.RemoveAll(app.Dir))

	nobody := &user{dir: filepath.Join(home, "project"), program: "unshare", env: []string{"HOME=" + home, "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C.UTF-8"}}
	offline := func(args ...string) *process {
		const script = `ip link set lo up && exec setpriv --reuid 65534 --regid 65534 --clear-groups ../bundle/volant "$@"`
		return nobody.start(t, append([]string{"--net", "sh", "-c", script, "sh"}, args...)...).wait(t, true)
	}
	offline("setup", "--wheels", "../bundle")
	offline("playbook", "--locked", "site.yml").wantVersions(t, want)
}
