package rules

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// gitGrep searches the tracked and untracked files. It returns "" if nothing matches.
func gitGrep(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "git", append([]string{"grep", "--untracked"}, args...)...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 1 {
		return ""
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

// expectFewAndListed checks the number of names, and that CONTRIBUTING.md has each in the first column of a table.
func expectFewAndListed(t *testing.T, what string, names []string, limit int) {
	t.Helper()
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) == 0 || len(names) > limit {
		t.Errorf("expected 1 to %d %s, got %d: %v", limit, what, len(names), names)
	}
	guide, err := os.ReadFile("CONTRIBUTING.md")
	if err != nil {
		t.Fatal(err)
	}
	listed := strings.Join(regexp.MustCompile(`(?m)^\|[^|]*\|`).FindAllString(string(guide), -1), "")
	for _, name := range names {
		if !strings.Contains(listed, "`"+name+"`") {
			t.Errorf("expected %s in the table of %s in CONTRIBUTING.md", name, what)
		}
	}
}

func TestMakeTargetsAreFewAndListed(t *testing.T) {
	rules := gitGrep(t, "-ohE", `^[a-z][a-z0-9 -]*:([^=]|$)`, "--", "*Makefile", "*.mk", ":!*/testdata/*")
	var targets []string
	for rule := range strings.Lines(rules) {
		names, _, _ := strings.Cut(rule, ":")
		targets = append(targets, strings.Fields(names)...)
	}
	expectFewAndListed(t, "make targets", targets, 30)
}

// A test switch is a variable named VOLANT_TEST_*, or another one that tests read and the programs do not know.
func TestTestSwitchesAreFewAndListed(t *testing.T) {
	switches := strings.Fields(gitGrep(t, "-ohE", `VOLANT_TEST_[A-Z][A-Z0-9_]*`, "--", "*.go", "*.sh", "*.py", "Makefile", ".ci"))
	programs := slices.Concat(productDirs, []string{":!*_test.go", ":!*/testdata/*", ":!internal/testkit"})
	known := strings.Fields(gitGrep(t, append([]string{"-ohE", `VOLANT_[A-Z0-9_]+`, "--"}, programs...)...))
	for call := range strings.FieldsSeq(gitGrep(t, "-ohE", `os\.(Getenv|LookupEnv)\("VOLANT_[A-Z0-9_]+`, "--", "*.go")) {
		_, name, _ := strings.Cut(call, `"`)
		if !slices.Contains(known, name) {
			switches = append(switches, name)
		}
	}
	expectFewAndListed(t, "test switches", switches, 8)
}
