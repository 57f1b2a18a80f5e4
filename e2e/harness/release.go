package harness

import (
	"os"
	"os/exec"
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

	return cachedBuild(t, PreviousVersion, buildPreviousRelease)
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

// Releases are the commits of the released versions, oldest first.
var Releases = []struct{ Version, Commit string }{
	{"0.1.0", "4848190"}, {"0.2.0", "a5dd2967"}, {"0.3.0", "f896a2db"}, {"0.4.0", "76aefd67"},
}

// BuildRelease returns a directory with volant and volant-agent of a commit, which report the version 0.0.1
// and so are older than any other build. Each commit is built once, into .cache/releases. Tests share the
// directory and must not modify it.
func BuildRelease(t *testing.T, commit string) string {
	t.Helper()
	return cachedBuild(t, commit, func(t *testing.T, root, bin string) { buildCommit(t, root, commit, bin) })
}

// cachedBuild returns a directory in .cache/releases, which build creates if it is missing.
func cachedBuild(t *testing.T, name string, build func(t *testing.T, root, bin string)) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		t.Fatalf("finding the repository: %v", err)
	}
	root := strings.TrimSpace(string(out))
	bin := filepath.Join(root, ".cache", "releases", name)
	if err := os.MkdirAll(filepath.Dir(bin), 0o755); err != nil {
		t.Fatal(err)
	}
	// The tests of several packages run at once, and need the same commits.
	lock, err := os.Create(bin + ".lock")
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close() //nolint:errcheck // nothing was written
	if err := filelock.Lock(lock); err != nil {
		t.Fatalf("locking %s: %v", lock.Name(), err)
	}
	if !Exists(bin) {
		build(t, root, bin)
	}
	return bin
}

// buildCommit creates the directory bin only when both programs are complete.
func buildCommit(t *testing.T, root, commit, bin string) {
	t.Helper()
	const ldflags = "-s -w -X volant/wire.Build=0.0.1 -X main.version=0.0.1"
	// Compiling takes longer than the tests run these programs, so only the shared libraries are
	// optimized.
	const gcflags = "-gcflags=volant/...=-N -l -dwarf=false"
	source, partial := t.TempDir(), bin+".partial"
	archive := filepath.Join(source, "source.tar")
	for _, args := range [][]string{
		{"rm", "-rf", partial},
		{"git", "-C", root, "archive", "-o", archive, commit},
		{"tar", "-C", source, "-xf", archive},
		{"go", "build", "-C", source, "-trimpath", "-buildvcs=false", gcflags, "-ldflags", ldflags, "-o", partial + "/", "./cmd/volant", "./cmd/volant-agent"},
		{"mv", partial, bin},
	} {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("building commit %s: %s: %v\n%s", commit, args[0], err, out)
		}
	}
}
