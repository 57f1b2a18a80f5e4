package rules

import (
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// testOutsideCI is a test of the release tier or of scripts/skips.txt.
type testOutsideCI struct{ kind, pkg, test string }

var listTiers = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("go", "run", "./internal/testkit/testreport", "list", "scripts/skips.txt").CombinedOutput()
})

func testsOutsideCI(t *testing.T) (tests []testOutsideCI) {
	t.Helper()
	list, err := listTiers()
	if err != nil {
		t.Fatalf("expected the tiers of the tests: %v\n%s", err, list)
	}
	for line := range strings.Lines(string(list)) {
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
	if counts[all] == 0 {
		t.Error("expected to find the tests of the release tier")
	}
	for scope, limit := range map[string]int{all: 30, "e2e/undo": 3, "e2e/plans": 3, "e2e/rollouts": 3} {
		if counts[scope] > limit {
			t.Errorf("%s: expected at most %d tests in the release tier, got %d; make one fast enough for CI", scope, limit, counts[scope])
		}
	}
}

// CI fails on an unexpected skip, so it runs each test that exists, is not in the release tier and is not in scripts/skips.txt.
func TestCIRunsATestOfEachSafetyFeature(t *testing.T) {
	excluded := testsOutsideCI(t)
	for feature, want := range map[string]struct{ pkg, test, subtest string }{
		"an sshd lockout is reverted":           {"e2e/undo", "TestLockouts", "sshd"},
		"a firewall lockout is reverted":        {"e2e/undo", "TestFirewallLockouts", ""},
		"a healthy armed run is kept":           {"e2e/undo", "TestNoLockout", ""},
		"an interrupted undo can be repeated":   {"e2e/undo", "TestInterruptedUndo", ""},
		"an undo keeps services and data":       {"e2e/undo/truth", "TestTruth", ""},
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
				t.Errorf("%s: expected CI to run %s, but its kind is %s", feature, other.test, other.kind)
			}
		}
	}
}

// A test that read these variables would skip without being selected for a tier.
func TestOnlyTestneedReadsTheTier(t *testing.T) {
	found := gitGrep(t, "-nE", `(Getenv|LookupEnv)\("VOLANT_(SYSTEMD_LAB|TEST_RELEASE)"`, "--", "*.go", ":!internal/testkit/testneed")
	if found != "" {
		t.Errorf("expected a call of testneed.SystemTier or testneed.ReleaseTier instead of:\n%s", found)
	}
}
