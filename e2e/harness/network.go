package harness

import (
	"os"
	"os/exec"
	"regexp"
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
			pattern += subtestsOf(t.Name(), selected)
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

// subtestsOf returns the part of a pattern of -test.run that selects the subtests of a test, with
// its slash, or "". The alternatives for other tests must not be passed on, or those would run too.
func subtestsOf(test, pattern string) string {
	for alternative := range strings.SplitSeq(strings.ReplaceAll(pattern, "|^Test", "\n^Test"), "\n") {
		name, subtests, found := strings.Cut(alternative, "/")
		if matches, _ := regexp.MatchString(name, test); matches && found { // go test has checked it
			return "/" + subtests
		}
	}
	return ""
}
