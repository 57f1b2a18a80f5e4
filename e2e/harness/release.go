package harness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/filelock"
	"volant/internal/testkit/testneed"
)

// The latest release, which is the only old program that tests build.
const (
	PreviousVersion = "0.5.0"
	previousCommit  = "147045ea"
)

// PreviousRelease puts the test into the release tier, and returns a directory with volant,
// volant-agent and volant-lab of the latest release. They report its version, which starts with
// PreviousVersion. They are built once, into .cache/releases. Tests share the directory and must
// not modify it.
func PreviousRelease(t *testing.T) string {
	t.Helper()
	testneed.ReleaseTier(t)

	root := strings.TrimSpace(Must(t, nil, "git", "rev-parse", "--show-toplevel"))
	bin := filepath.Join(root, ".cache", "releases", PreviousVersion)
	if err := os.MkdirAll(filepath.Dir(bin), 0o755); err != nil {
		t.Fatal(err)
	}

	// The tests of several packages run at once.
	lock, err := os.Create(bin + ".lock")
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close() //nolint:errcheck // nothing was written
	if err := filelock.Lock(lock); err != nil {
		t.Fatalf("locking %s: %v", lock.Name(), err)
	}

	if !Exists(bin) {
		buildPreviousRelease(t, root, bin)
	}
	return bin
}

// buildPreviousRelease builds the release with its own Makefile, as its users do.
func buildPreviousRelease(t *testing.T, root, bin string) {
	t.Helper()
	source, partial := t.TempDir(), bin+".partial"

	// The make that runs the tests passes on its own flags and version.
	env := []string{"GOFLAGS=", "MAKEFLAGS=", "VERSION="}
	Must(t, nil, "git", "clone", "--quiet", "--shared", "--no-checkout", root, source)
	Must(t, nil, "git", "-C", source, "checkout", "--quiet", previousCommit)
	Must(t, env, "make", "-C", source, "native", "BIN="+partial)

	// The directory appears only when all programs are complete.
	if err := os.Rename(partial, bin); err != nil {
		t.Fatal(err)
	}
}
