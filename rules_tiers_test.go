package volant

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

// testOutsideCI is a line of scripts/skips.txt whose test CI does not run.
type testOutsideCI struct{ kind, pkg, test string }

func testsOutsideCI(t *testing.T) (tests []testOutsideCI) {
	t.Helper()
	list, err := os.ReadFile("scripts/skips.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(list)) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		if len(fields) == 3 && fields[0] != "system" {
			tests = append(tests, testOutsideCI{fields[0], fields[1], fields[2]})
		}
	}
	return tests
}

func TestReleaseTierStaysWithinItsLimits(t *testing.T) {
	const all = "all packages"
	counts := map[string]int{}
	for _, test := range testsOutsideCI(t) {
		if test.kind == "release" {
			counts[all]++
			counts[test.pkg]++
		}
	}
	for scope, limit := range map[string]int{all: 30, "e2e/undo": 3, "e2e/plans": 3, "e2e/rollouts": 3} {
		if counts[scope] > limit {
			t.Errorf("%s: expected at most %d tests in the release tier, got %d; make one fast enough for CI", scope, limit, counts[scope])
		}
	}
}

// CI fails on a skip that scripts/skips.txt does not list, so it runs each test that exists and is not excluded there.
func TestCIRunsATestOfEachSafetyFeature(t *testing.T) {
	excluded := testsOutsideCI(t)
	for feature, want := range map[string]struct{ pkg, test, subtest string }{
		"an sshd lockout is reverted":           {"e2e/undo", "TestLockouts", "sshd"},
		"a firewall lockout is reverted":        {"e2e/undo", "TestFirewallLockouts", ""},
		"a healthy armed run is kept":           {"e2e/undo", "TestNoLockout", ""},
		"an interrupted undo can be repeated":   {"e2e/undo", "TestInterruptedUndo", ""},
		"a rollout changes hosts and is undone": {"e2e/jobruns", "TestRolloutIsApprovedAndUndone", ""},
		"a failed gate undoes a rollout":        {"e2e/rollouts", "TestFailedGateUndoesTheCanary", ""},
		"a stale plan is refused":               {"e2e/plans", "TestStalePlans", ""},
		"an edit is found and repaired":         {"e2e/rollouts", "TestEditIsFoundAndRepaired", ""},
		"old and new programs work together":    {"e2e/upgrade", "TestReleasedBuilds", ""},
	} {
		args := []string{"grep", "-qF", "--untracked", "--all-match", "-e", "func " + want.test + "("}
		if want.subtest != "" {
			args = append(args, "-e", strconv.Quote(want.subtest))
		}
		if err := exec.CommandContext(t.Context(), "git", append(args, "--", want.pkg)...).Run(); err != nil {
			t.Errorf("%s: expected the test %v to exist (%v)", feature, want, err)
		}
		for _, other := range excluded {
			parent, _, _ := strings.Cut(other.test, "/")
			if other.pkg == want.pkg && parent == want.test {
				t.Errorf("%s: expected CI to run %s, but scripts/skips.txt lists it as %s", feature, other.test, other.kind)
			}
		}
	}
}
