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

// expectListed checks that CONTRIBUTING.md has each name in the first column of a table.
func expectListed(t *testing.T, what string, names []string) {
	t.Helper()
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) == 0 {
		t.Errorf("expected to find the %s", what)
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

func TestMakeTargetsAreListed(t *testing.T) {
	rules := gitGrep(t, "-ohE", `^[a-z][a-z0-9 -]*:([^=]|$)`, "--", "*Makefile", "*.mk", ":!*/testdata/*")
	var targets []string
	for rule := range strings.Lines(rules) {
		names, _, _ := strings.Cut(rule, ":")
		targets = append(targets, strings.Fields(names)...)
	}
	expectListed(t, "make targets", targets)
}

// A test switch is a variable named VOLANT_TEST_*, or another one that tests read and the programs do not know.
func TestTestSwitchesAreListed(t *testing.T) {
	switches := strings.Fields(gitGrep(t, "-ohE", `VOLANT_TEST_[A-Z][A-Z0-9_]*`, "--", "*.go", "*.sh", "*.py", "Makefile", ".ci"))
	programs := slices.Concat(productDirs, []string{":!*_test.go", ":!*/testdata/*", ":!internal/testkit"})
	known := strings.Fields(gitGrep(t, append([]string{"-ohE", `VOLANT_[A-Z0-9_]+`, "--"}, programs...)...))
	for call := range strings.FieldsSeq(gitGrep(t, "-ohE", `os\.(Getenv|LookupEnv)\("VOLANT_[A-Z0-9_]+`, "--", "*.go")) {
		_, name, _ := strings.Cut(call, `"`)
		if !slices.Contains(known, name) {
			switches = append(switches, name)
		}
	}
	expectListed(t, "test switches", switches)
}
