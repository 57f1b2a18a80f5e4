package rules

import (
	"os"
	"os/exec"
	"path"
	"strings"
	"testing"
)

// A test waits for a condition, with internal/testkit/testwait or testing/synctest. Where elapsed time
// is the input, a comment on the line of the sleep or above it says so.
func TestEverySleepInATestHasAReason(t *testing.T) {
	const call = "time.Sleep" + "(" // in two parts, so that this line is no match
	files, err := exec.Command("git", "grep", "-lF", "--untracked", call, "--", "*_test.go").Output()
	if err != nil {
		t.Fatal(err)
	}
	for file := range strings.FieldsSeq(string(files)) {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(string(source), "\n")
		for i, line := range lines {
			_, after, found := strings.Cut(line, call)
			if found && !strings.Contains(after, "// ") && !strings.HasPrefix(strings.TrimSpace(lines[i-1]), "//") {
				t.Errorf("%s:%d: expected a wait for a condition, or a comment that says why time must pass", file, i+1)
			}
		}
	}
}

// A fixed wait of seconds is wasted on an idle machine, and is too short on a busy one. The rule
// sees only durations that are written in the call.
func TestNoEndToEndTestSleepsForSeconds(t *testing.T) {
	const long = `time\.Sleep\((([0-9]+ ?\* ?)?time\.(Second|Minute|Hour)|[0-9_]{4,} ?\* ?time\.Millisecond)`
	for line := range strings.Lines(gitGrep(t, "-nE", long, "--", "e2e/*.go")) {
		file, _, _ := strings.Cut(line, ":")
		hasFakeClock := gitGrep(t, "-lF", `"testing/synctest"`, "--", ":(glob)"+path.Dir(file)+"/*.go") != ""
		if !hasFakeClock {
			t.Errorf("expected a wait for a condition, or a fake clock, instead of %s", line)
		}
	}
}
