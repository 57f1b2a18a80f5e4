package rules

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

func TestEveryListedFastPathNamesAnExistingTest(t *testing.T) {
	page, err := os.ReadFile("docs/develop/fast-paths.md")
	if err != nil {
		t.Fatal(err)
	}
	tests, err := exec.CommandContext(t.Context(), "git", "grep", "-h", "--untracked", "^func Test", "--", "*_test.go").Output()
	if err != nil {
		t.Fatal(err)
	}
	name := regexp.MustCompile("`(Test\\w+)`")
	for row := range strings.Lines(string(page)) {
		if !strings.HasPrefix(row, "| ") || strings.HasPrefix(row, "| fast path |") || strings.HasPrefix(row, "| --- |") {
			continue
		}
		named := name.FindAllStringSubmatch(row, -1)
		if len(named) == 0 {
			t.Errorf("expected a test in the row %s", row)
		}
		for _, m := range named {
			if !strings.Contains(string(tests), "func "+m[1]+"(") {
				t.Errorf("expected the test %s to exist", m[1])
			}
		}
	}
}
