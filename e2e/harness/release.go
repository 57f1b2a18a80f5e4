package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// BuildRelease builds volant and volant-agent of a commit, as a release older than any other, and returns
// their directory.
func BuildRelease(t *testing.T, commit string) string {
	t.Helper()
	source, bin := t.TempDir(), t.TempDir()
	root, err := exec.CommandContext(t.Context(), "git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		t.Fatalf("finding the repository: %v", err)
	}
	const release = "0.0.1"
	for _, args := range [][]string{
		{"git", "-C", strings.TrimSpace(string(root)), "archive", "-o", filepath.Join(source, "source.tar"), commit},
		{"tar", "-C", source, "-xf", filepath.Join(source, "source.tar")},
		{"go", "build", "-C", source, "-trimpath", "-buildvcs=false", "-ldflags", "-s -w -X volant/wire.Build=" + release + " -X main.version=" + release, "-o", bin + "/", "./cmd/volant", "./cmd/volant-agent"},
	} {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("building commit %s: %s: %v\n%s", commit, args[0], err, out)
		}
	}
	return bin
}
