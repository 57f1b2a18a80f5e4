package lock

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/galaxytest"
	"volant/internal/testkit/gittest"
)

// k3s-ansible requires collections from Galaxy, DEBIAN12-CIS from GitHub, and Kubespray the Python package ansible.
func TestPublicProjects(t *testing.T) {
	if os.Getenv("CHECKOUTS") == "" || os.Getenv("DEPS") == "" {
		t.Skip("needs CHECKOUTS and DEPS: see bench/public/README.md")
	}
	collections, err := filepath.Glob(filepath.Join(os.Getenv("DEPS"), "collections/ansible_collections/*/*"))
	check(t, err)
	galaxy, github := galaxytest.New(t), t.TempDir()
	for _, dir := range collections {
		galaxy.PublishInstalled(dir)
		repository := gittest.New(t)
		commit(t, repository, galaxytest.ReadDir(t, dir))
		check(t, os.Symlink(repository.Dir, filepath.Join(github, filepath.Base(filepath.Dir(dir))+"."+filepath.Base(dir))))
	}
	env := append(galaxy.Env(), "LOCK=1", "ONLY="+cmp.Or(os.Getenv("ONLY"), "cis,k3s,kubespray"),
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+github+"/.insteadOf", "GIT_CONFIG_VALUE_0=https://github.com/ansible-collections/")
	t.Log(harness.Must(t, env, filepath.Join(harness.Root(t), "bench/public.sh")))
}
