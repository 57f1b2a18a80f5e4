package lock

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
	"volant/internal/testkit/galaxytest"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testneed"
)

// The sources are an annotated tag with two collections, a directory, an archive's URL, and
// Python packages from git and from a source archive on PyPI.
func TestOtherSourcesAreLockedAndBundledWithTheNewestCore(t *testing.T) {
	harness.ReleaseTier(t) // it downloads from PyPI and builds wheels
	newest := testneed.NewestCore(t)
	python, err := filepath.EvalSymlinks(filepath.Join(newest, "bin/python3"))
	check(t, err)
	galaxy := galaxytest.New(t)
	galaxy.PublishCollection("acme.base", "1.0.0", nil, files{"roles/report/tasks/main.yml": report("acme.base", "1.0.0")})
	galaxy.PublishRole("acme.motd", "1.0.0", files{"tasks/main.yml": report("motd", "1.0.0")})
	collection := func(dir, name string) {
		write(t, filepath.Join(dir, name), files{
			"galaxy.yml":                  "{namespace: acme, name: " + name + ", version: 1.0.0, readme: README.md, authors: [acme], dependencies: {acme.base: '*'}}\n",
			"README.md":                   name,
			"roles/report/tasks/main.yml": report(name, "1.0.0"),
		})
		check(t, os.Symlink("README.md", filepath.Join(dir, name, "link")))
	}
	several, library, project := gittest.New(t), gittest.New(t), gittest.New(t)
	collection(several.Dir, "one")
	collection(several.Dir, "two")
	commit(t, several, nil)
	several.Git("tag", "-a", "-m", "a release", "v1")
	commit(t, library, files{"pyproject.toml": "[project]\nname = 'acme-util'\nversion = '1.0'\n", "acme_util.py": "VERSION = '1.0.0'\n"})
	collection(project.Dir, "local")
	commit(t, project, files{
		"requirements.txt": "docopt==0.6.2\nacme-util @ git+file://" + library.Dir + "\n",
		"requirements.yml": "collections: ['git+file://" + several.Dir + ",v1', {name: ./local, type: dir}]\n" +
			"roles: [{name: motd, src: '" + galaxy.URL + "/roles/acme.motd-1.0.0.tar.gz'}]\n",
		"site.yml": `
- hosts: localhost
  gather_facts: false
  roles: [acme.base.report, acme.one.report, acme.two.report, acme.local.report, motd]
  tasks:
    - command: python3 -c 'import acme_util, docopt; print(acme_util.VERSION)'
      register: util
    ` + report("acme-util", "{{ util.stdout }}"),
	})
	want := map[string]string{"acme.base": "1.0.0", "one": "1.0.0", "two": "1.0.0", "local": "1.0.0", "motd": "1.0.0", "acme-util": "1.0.0"}
	env := append(append(pypi(), galaxy.Env()...), "PATH=/usr/bin:/bin:"+filepath.Dir(python))

	author := newUser(t, project.Dir, env)
	author.run(t, "lock --core latest")
	commit(t, project, nil)
	commit(t, library, files{"acme_util.py": "VERSION = '1.1.0'\n"})

	u := clone(t, project, env)
	u.run(t, play+" --locked").wantVersions(t, want)
	u.run(t, "lock")
	if diff := cmp.Diff(author.read(t, "volant.lock"), u.read(t, "volant.lock")); diff != "" {
		t.Errorf("expected the same lock (-before +after):\n%s", diff)
	}

	dir := t.TempDir()
	u.run(t, "setup --bundle "+dir+"/bundle.tar.gz")
	harness.Must(t, nil, "tar", "-C", dir, "-xzf", dir+"/bundle.tar.gz")
	check(t, os.RemoveAll(several.Dir))
	check(t, os.RemoveAll(library.Dir))
	other := clone(t, project, append(env, "PIP_INDEX_URL="+galaxytest.NewIndex(t).URL))
	other.run(t, "setup --wheels "+dir+"/bundle")
	other.run(t, play+" --locked").wantVersions(t, want)
}
