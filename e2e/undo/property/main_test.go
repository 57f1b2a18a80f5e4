// Package property tests undo with random plays. As root it runs in namespaces of its own, where
// it can mount small file systems.
package property

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/hostagent/modules/sandbox"
)

func TestMain(m *testing.M) { os.Exit(sandbox.Run(m, harness.RemoveBuilt)) }

// systemDirs are the directories that a sandbox shows whole.
var systemDirs = []string{"/bin", "/dev", "/etc", "/home", "/lib", "/lib64", "/proc", "/run", "/sbin", "/srv", "/sys", "/tmp", "/usr", "/var"}

// largeUnusedDirs are the exceptions. They can have half of the files of a build server.
var largeUnusedDirs = []string{"/usr/include", "/usr/lib/google-cloud-sdk", "/usr/share/doc", "/usr/share/icons", "/usr/share/man"}

// newSandbox returns a sandbox that has the system and what the tests need. The undo of an account
// searches the whole host, and caches and checkouts have hundreds of thousands of files.
func newSandbox(t *testing.T) *sandbox.Sandbox {
	t.Helper()
	box := sandbox.New(t, "/run")

	bin, err := harness.Binaries()
	check(t, err)
	workDir, err := os.Getwd()
	check(t, err)
	core := harness.Reference(t)
	python, err := filepath.EvalSymlinks(core + "/bin/python")
	check(t, err)
	pythonPrefix := filepath.Dir(filepath.Dir(python))

	needed := slices.Concat(systemDirs, box.Dirs)
	for _, path := range []string{bin, core, workDir, pythonPrefix, os.TempDir(), cmp.Or(os.Getenv("VOLANT_TEST_COLLECTIONS"), core)} {
		resolved, err := filepath.EvalSymlinks(path)
		check(t, err)
		needed = append(needed, path, resolved)
	}
	hideOthers(t, "/", needed)
	for _, dir := range largeUnusedDirs {
		if harness.Exists(dir) {
			sandbox.Tmpfs(t, dir)
		}
	}

	return box
}

// hideOthers empties the directories below parent that neither are nor lead to a needed one.
func hideOthers(t *testing.T, parent string, needed []string) {
	t.Helper()
	entries, err := os.ReadDir(parent)
	check(t, err)
	for _, entry := range entries {
		dir := filepath.Join(parent, entry.Name())
		if !entry.IsDir() || slices.Contains(needed, dir) {
			continue
		}

		isBelow := func(path string) bool { return strings.HasPrefix(path, dir+"/") }
		if slices.ContainsFunc(needed, isBelow) {
			hideOthers(t, dir, needed)
		} else {
			sandbox.Tmpfs(t, dir)
		}
	}
}
