package lock

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/controller/project/lock"
	"volant/e2e/harness"
	"volant/internal/testkit/galaxytest"
	"volant/internal/testkit/gittest"
)

func TestErrorsNameTheRequirementThatFails(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newSources(t)
	u := newUser(t, gittest.New(t).Dir, s.env())
	index := "--index-url " + s.indexURL + "\n"

	write(t, u.dir, files{"requirements.txt": index + "ansible-core==2.15.9\n"})
	u.refused(t, "lock --core 2.19", "--core 2.19 conflicts with the project's requirement ansible-core==2.15.9 (requirements.txt:2)")
	u.refused(t, "lock", "requires ansible-core==2.15.9 (requirements.txt:2)", "Volant supports, 2.16 to")

	s.index.Publish("acme-outer", "1.0.0", nil, "acme-inner")
	s.index.Publish("acme-inner", "1.0.0", nil, "acme-missing")
	s.galaxy.PublishCollection("acme.broken", "1.0.0", nil, files{"requirements.txt": "acme-outer\n"})
	write(t, u.dir, files{"requirements.txt": index, "requirements.yml": "collections: [acme.web, acme.broken]\n"})
	u.refused(t, "lock", "acme-missing", "Collections require:\n  acme-outer # from the collection acme.broken\nTo do without")
}

// Both cases need a build, and so share one lock.
func TestManifestCollectionIsBuiltWithAnotherPython(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	galaxy, index, collection := galaxytest.New(t), galaxytest.NewIndex(t), gittest.New(t)
	vendored, err := filepath.Glob(filepath.Join(harness.Reference(t), "lib/python3*/site-packages/pip/_vendor/distlib"))
	check(t, err)
	distlib := files{}
	for name, text := range galaxytest.ReadDir(t, vendored[0]) {
		distlib["distlib/"+name] = text
	}
	index.PublishInstalled(harness.Reference(t))
	index.Publish("distlib", "0.3.6", distlib)
	index.Publish("acme-util", "1.0.0", nil)
	content := gitCollection("1.0.0", "1.0.0")
	content["galaxy.yml"] = strings.Replace(content["galaxy.yml"], "}", ", manifest: {directives: ['exclude README.md']}}", 1)
	content["requirements.txt"] = "acme-util; python_version >= '3.10'\n"
	commit(t, collection, content)
	u := newUser(t, gittest.New(t).Dir, append(galaxy.Env(), "PIP_INDEX_URL="+index.URL, "PIP_CONFIG_FILE="+os.DevNull))
	write(t, u.dir, files{"requirements.yml": "collections: ['git+file://" + collection.Dir + "']\n"})
	u.run(t, "lock")

	// The lock becomes one that was resolved on a machine with an earlier Python.
	f, err := lock.Read(filepath.Join(u.dir, lock.Name))
	check(t, err)
	save := func() {
		text, err := f.Bytes()
		check(t, err)
		write(t, u.dir, files{lock.Name: string(text)})
	}
	util := slices.IndexFunc(f.Packages, func(e lock.Entry) bool { return e.Name == "acme-util" })
	f.Python, f.Packages[util].Marker = []string{"3.10"}, `(python_version == "3.10")`
	save()
	built := strings.TrimSpace(u.run(t, "lock --install", "[WARNING]: volant.lock was resolved for Python 3.10, but is built with 3.").stdout.String())
	for pattern, want := range map[string]int{"lib/*/site-packages/acme_util.py": 1, "collections/*/acme/tools/meta": 1, "collections/*/acme/tools/README.md": 0} {
		if found, err := filepath.Glob(filepath.Join(built, pattern)); err != nil || len(found) != want {
			t.Errorf("expected %d of %s, got %v and %v", want, pattern, found, err)
		}
	}

	f.Packages = slices.Delete(f.Packages, util, util+1)
	save()
	u.refused(t, "lock --install", "is for Python 3.10, and lacks packages that Python 3.", "acme-util")
}
