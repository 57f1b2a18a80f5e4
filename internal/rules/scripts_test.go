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
	cmd.Env = append(os.Environ(), "FULL=", "SEED=", "VOLANT_TEST_COVER=", "GOFLAGS="+flags)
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

func TestReleaseStepKeepsItsResultUntilAnInputChanges(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
	t.Parallel()
	c := newCheckout(t, map[string]string{
		"Makefile":            "simulation:\n\t@sh .cache/step\n",
		".cache/step":         "echo 'flaky: a TestA'",
		"scripts/packages.sh": "",
		"scripts/isolate.sh":  `"$@"`,
	})
	const release = "scripts/test-release.sh simulation"
	const start = `== make simulation SEED=\d+\n`
	previous := c.expect(false, start, release)

	c.write(".cache/step", "true")
	c.expect(true, previous, release) // the seed stays until the step passes

	for _, unrelated := range []string{"README.md", "docs/undo.md", "wire/wire_test.go"} {
		c.write(unrelated, "text")
	}
	c.Git("add", ".")
	c.Git("commit", "-m", "unrelated")
	c.expect(true, `(?s)^\nstep .*simulation +passed`, release)

	for _, input := range []string{"wire/wire.go", "wire/testdata/a.md", "e2e/simulation/a_test.go"} {
		c.write(input, "text")
		if c.expect(true, start, release) == previous {
			t.Errorf("expected a new seed after a change of %s, got %s", input, previous)
		}
	}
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
