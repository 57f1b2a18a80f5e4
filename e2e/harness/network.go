package harness

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// InPrivateNetwork reports whether the test is in a network namespace that has only loopback, where
// other people's programs can reach neither the internet nor a metadata service. If it is not, the
// test has been run in one with the same flags, and the caller must return. It needs root, and
// must be called from a top-level test.
func InPrivateNetwork(t *testing.T) bool {
	t.Helper()
	if os.Getenv("VOLANT_TEST_CHILD") != "" {
		Must(t, nil, "ip", "link", "set", "lo", "up")
		return true
	}

	pattern := "^" + t.Name() + "$"
	flags := slices.DeleteFunc(slices.Clone(os.Args[1:]), func(arg string) bool {
		if selected, ok := strings.CutPrefix(arg, "-test.run="); ok {
			if _, subtests, found := strings.Cut(selected, "/"); found {
				pattern += "/" + subtests
			}
		}
		return strings.HasPrefix(arg, "-test.") && !strings.HasPrefix(arg, "-test.timeout=")
	})

	cmd := exec.CommandContext(t.Context(), "unshare", slices.Concat([]string{"--net", os.Args[0], "-test.v", "-test.run=" + pattern}, flags)...)
	cmd.Env = append(os.Environ(), "VOLANT_TEST_CHILD=1")
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Contains(string(out), "--- SKIP") {
		t.Fatalf("expected the test to pass in a network namespace: %v\n%s", err, out)
	}
	t.Logf("%s", out)
	return false
}
