// Package testprogram gives tests the programs of this repository. make test does not use Go's
// test cache for the packages that import it.
package testprogram

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Path returns the path of a program of cmd. It is the one in VOLANT_BIN, or else it is built
// for this test.
func Path(t testing.TB, name string) string {
	t.Helper()
	if dir := os.Getenv("VOLANT_BIN"); dir != "" {
		if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
			return path
		}
	}

	path := filepath.Join(t.TempDir(), name)
	build := exec.CommandContext(t.Context(), "go", "build", "-o", path, "volant/cmd/"+name)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building %s: %v\n%s", name, err, out)
	}
	return path
}
