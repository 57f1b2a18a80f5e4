package testprogram

import (
	"bytes"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// CopyAsLater copies volant or volant-agent to path as a later release, such as 9.9.9, and returns
// the version that the copy reports. The agents that are packed in volant keep their version.
func CopyAsLater(t testing.TB, program, path string) string {
	t.Helper()
	return copyWithDigit(t, program, path, "9")
}

// CopyAsEarlier is CopyAsLater for an earlier release, such as 0.0.0.
func CopyAsEarlier(t testing.TB, program, path string) string {
	t.Helper()
	return copyWithDigit(t, program, path, "0")
}

// copyWithDigit replaces each digit of the release's number. The number keeps its length, so the
// program stays valid, and it need not be linked again.
func copyWithDigit(t testing.TB, program, path, digit string) string {
	t.Helper()
	number, _, _ := strings.Cut(versionOf(t, program), "-")
	other := regexp.MustCompile(`\d`).ReplaceAllString(number, digit)

	content, err := os.ReadFile(program) //nolint:gosec // a program of this repository
	if err != nil {
		t.Fatal(err)
	}
	content = bytes.ReplaceAll(content, []byte(number), []byte(other))

	// A file that this process writes could be inherited by the child of a parallel test, and
	// could then not be executed.
	write := exec.CommandContext(t.Context(), "install", "-m", "755", "/dev/stdin", path)
	write.Stdin = bytes.NewReader(content)
	if out, err := write.CombinedOutput(); err != nil {
		t.Fatalf("writing %s: %v\n%s", path, err, out)
	}

	version := versionOf(t, path)
	if !strings.HasPrefix(version, other) {
		t.Fatalf("expected the copy of %s to report %s, got %s", program, other, version)
	}
	return version
}

func versionOf(t testing.TB, program string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program, "version").Output()
	version := regexp.MustCompile(`\d+\.\d+\.\d+[\w.+-]*`).Find(out)
	if err != nil || version == nil {
		t.Fatalf("expected %s to print its version, got %q (%v)", program, out, err)
	}
	return string(version)
}
