package rules

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"volant/internal/testkit/gittest"
)

// checkout is a small repository with this repository's scripts.
type checkout struct {
	*gittest.Remote
	t *testing.T
}

func newCheckout(t *testing.T, files map[string]string) checkout {
	c := checkout{gittest.New(t), t}
	for _, dir := range []string{"scripts", "internal/testkit/testreport"} {
		if err := os.CopyFS(filepath.Join(c.Dir, dir), os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
	}
	c.expect(true, "", "rm internal/testkit/testreport/*_test.go")
	c.write(".gitignore", ".cache\n")
	for name, content := range files {
		c.write(name, content)
	}
	c.Git("add", ".")
	c.Git("commit", "-m", "first")
	return c
}

func (c checkout) write(name, content string) {
	c.t.Helper()
	path := filepath.Join(c.Dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o755); err != nil {
		c.t.Fatal(err)
	}
}

// expect runs a command, and returns the part of its output that matches the pattern.
func (c checkout) expect(success bool, pattern, command string) string {
	c.t.Helper()
	cmd := exec.CommandContext(c.t.Context(), "bash", "-c", command)
	cmd.Dir = c.Dir
	flags := strings.ReplaceAll(os.Getenv("GOFLAGS"), "-count=1", "")
	cmd.Env = append(os.Environ(), "FULL=", "OMIT=", "SEED=", "VOLANT_TEST_COVER=", "GOFLAGS="+flags)
	out, err := cmd.CombinedOutput()

	want := regexp.MustCompile(pattern)
	if (err == nil) != success || !want.Match(out) {
		c.t.Fatalf("%s: expected success to be %v and the output to match %q, got %v:\n%s", command, success, pattern, err, out)
	}
	return string(want.Find(out))
}

func TestAnEditIsTestedUntilItPasses(t *testing.T) {
	t.Parallel()
	c := newCheckout(t, map[string]string{
		"go.mod":           "module volant\ngo 1.26\n",
		"scripts/slow.txt": "slow\n",
		"child.sh":         "true",
		"rule/rule.go":     "package rule; const Right = true",
		"slow/slow_test.go": `package slow; import ("testing"; "volant/rule")
			func TestRule(t *testing.T) { if !rule.Right { t.Fail() } }`,
		"quick/quick_test.go": `package quick; import ("os/exec"; "testing")
			func TestChild(t *testing.T) { if exec.Command("sh", "../child.sh").Run() != nil { t.Error("first output") } }`,
	})
	const test = "scripts/test.sh default"
	c.expect(true, "1 passed", test)

	c.write("rule/rule.go", "package rule; const Right = false")
	c.expect(false, "failed: slow TestRule", test)
	c.Git("commit", "-am", "a wrong rule")
	c.expect(true, "^rule/rule.go\n$", "scripts/changed.sh")

	c.write("rule/rule.go", "package rule; const Right = !false")
	c.expect(true, `(?s)quick +cached.*2 passed`, test)
	c.expect(true, "^$", "scripts/changed.sh")

	// Go's cache does not know that a child process reads this file. It fails only once.
	c.write("child.sh", "! mkdir ../.cache/once")
	c.expect(true, `(?s)flaky: quick TestChild.*first output`, test)
	c.expect(true, "first output", "cat .cache/results/*.flaky")
}

// newGate returns a checkout with one seeded check. Each step notes its call in .cache/calls and
// runs .cache/step, also from a clone.
func newGate(t *testing.T, step string) checkout {
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
	t.Parallel()
	c := newCheckout(t, map[string]string{
		".cache/step":         step,
		"scripts/seeds.txt":   "# comment\nsimulation 1 20\n",
		"scripts/packages.sh": "",
		"scripts/isolate.sh":  `"$@"`,
	})
	c.write("Makefile", "system-needs native:\n\t@true\ncheck:\n\t@cd "+c.Dir+"/.cache; echo $(NAME) $(SEED) $(RUNS) >>calls; NAME=$(NAME) sh step\n")
	c.Git("add", ".")
	c.Git("commit", "-m", "a Makefile")
	return c
}

func TestReleaseStepIsRepeatedUntilItPassesWithTheSameFiles(t *testing.T) {
	c := newGate(t, "echo 'flaky: a TestA'")
	const release = "scripts/test-release.sh simulation"
	c.expect(false, `simulation +failed +\d+\n(.*\n)*0 of`, release)

	c.write(".cache/step", "true")
	c.expect(true, `(?s)^== simulation\n.*simulation +passed +\d+\n.*\n1 of`, release)
	c.expect(true, `(?s)^\nstep .*simulation +passed`, release)

	c.write("wire/wire.go", "text")
	c.expect(false, "commit your changes first", release)
	c.Git("add", ".")
	c.Git("commit", "-m", "another file")
	c.expect(true, `^== simulation\n`, release)
	c.expect(true, `^(simulation 1 20\n){3}$`, "cat .cache/calls")
}

func TestGateContinuesAfterAFailedStepAndMeasuresLast(t *testing.T) {
	c := newGate(t, "test $NAME != vet")
	c.expect(false, `(?s)vet +failed.*simulation +passed.*latency +passed.*\n2 of`, "scripts/test-release.sh latency simulation vet")
	c.expect(true, "\nlatency\n$", "cat .cache/calls")
}

func TestSeedThatFailsInExploreJoinsTheGate(t *testing.T) {
	c := newGate(t, "true")
	c.expect(true, `simulation SEED=\d+: passed`, "scripts/explore.sh simulation")

	for _, output := range []string{
		"no such file", // not the fault of a seed
		"--- FAIL: TestA (1s)\n    --- PASS: TestA/701 (1s)\n    --- FAIL: TestA/702_variant (1s)",
		"--- FAIL: TestA (1s)",
	} {
		c.write(".cache/step", "echo '"+output+"'; false")
		c.expect(false, "SEED=700: failed", "SEED=700 scripts/explore.sh simulation")
	}

	c.write(".cache/step", "true")
	c.Git("commit", "-am", "the failed seeds")
	c.expect(true, "simulation +passed", "rm .cache/calls && SEED=9 RUNS=9 scripts/test-release.sh simulation")
	c.expect(true, "^simulation 1 20\nsimulation 702 1\nsimulation 700\n$", "cat .cache/calls")
}

func TestWorkflowRunsEveryJob(t *testing.T) {
	var jobs []string
	for _, match := range regexp.MustCompile(`(?m)^#   (\w+) `).FindAllStringSubmatch(pageText(t, ".ci/run"), -1) {
		jobs = append(jobs, match[1])
	}
	matrix := "job: [" + strings.TrimSuffix(strings.Join(jobs, ", "), ", report") + "]"
	for _, want := range []string{matrix, "run: .ci/run report"} {
		if !strings.Contains(pageText(t, ".github/workflows/ci.yml"), want) {
			t.Errorf("expected %q in the workflow", want)
		}
	}
}
