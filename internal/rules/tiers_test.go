package rules

import (
	"path/filepath"
	"strings"
	"testing"
)

// A test that read these variables would skip without being selected for a tier.
func TestOnlyTestneedReadsTheTier(t *testing.T) {
	found := gitGrep(t, "-nE", `(Getenv|LookupEnv)\("VOLANT_(SYSTEMD_LAB|TEST_RELEASE)"`, "--", "*.go", ":!internal/testkit/testneed")
	if found != "" {
		t.Errorf("expected a call of testneed.SystemTier or testneed.ReleaseTier instead of:\n%s", found)
	}
}

// go test omits a test by its name, so another package's test of that name would leave CI too.
func TestEachOmittedNameIsOneTest(t *testing.T) {
	for line := range strings.Lines(pageText(t, "scripts/omitted.txt")) {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		if len(fields) != 2 {
			t.Fatalf("expected a package and a test, got %q", line)
		}
		files := strings.Fields(gitGrep(t, "-l", "^func "+fields[1]+"(", "--", "*_test.go"))
		if len(files) != 1 || filepath.Dir(files[0]) != fields[0] {
			t.Errorf("expected %s only in %s, got it in %q", fields[1], fields[0], files)
		}
	}
}
