package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const sample = `package sample

import ("os"; "syscall"; "testing")

func TestPasses(t *testing.T) { t.Log("noise") }
func TestHosts(t *testing.T) {
	t.Run("process", func(t *testing.T) {})
	t.Run("systemd", func(t *testing.T) { SystemTier(t) })
}
func SystemTier(t *testing.T) {
	if os.Getenv("SYSTEM") == "" { t.Log("earlier message"); t.Skip("needs systemd hosts") }
}
func TestCrashes(t *testing.T) {
	if os.Getenv("CRASH") != "" { println("the cause"); os.Exit(3) }
	if os.Getenv("EXIT") != "" { syscall.Exit(0) }
	if os.Getenv("SKIP") != "" { t.Skip("no cause") }
}
`

func write(t *testing.T, path, content string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func report(in []byte, args ...string) (string, error) {
	var out strings.Builder
	err := run(args, bytes.NewReader(in), &out)
	if err != nil {
		out.WriteString(err.Error())
	}
	return out.String(), err
}

func TestReportOfRealRunsNamesSkipsAndFailures(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	write(t, "go.mod", "module volant\n")
	write(t, "sample/sample_test.go", sample)
	suite := func(env string, args ...string) (file, printed string) {
		cmd := exec.Command("go", append([]string{"test", "-json", "-vet=off", "-count=1", "./sample"}, args...)...)
		cmd.Env = append(os.Environ(), env+"=1")
		events, _ := cmd.Output() // one suite is meant to fail
		file = filepath.Join(dir, env+".json")
		printed, err := report(events, "follow", file)
		if err != nil {
			t.Fatal(err)
		}
		return file, printed
	}
	list := func(content string) string { return write(t, filepath.Join(t.TempDir(), "skips.txt"), content) }
	none, promise := list("# comment\n"), list("sample TestHosts/systemd # comment\n")

	selected, err := report(nil, "select", none, "system")
	if want := "-run ^TestHosts$ ./sample\n"; err != nil || selected != want {
		t.Fatalf("select printed %q, want %q", selected, want)
	}
	plain, printed := suite("PLAIN")
	if strings.Contains(printed, "noise") {
		t.Errorf("expected no output of passed tests, got:\n%s", printed)
	}
	hosts, _ := suite("SYSTEM", strings.Fields(selected)[:2]...)
	crashed, printed := suite("CRASH")
	if !strings.Contains(printed, "the cause") {
		t.Errorf("expected the output of the test that crashed, got:\n%s", printed)
	}
	exited, _ := suite("EXIT")
	skipped, _ := suite("SKIP")

	for _, c := range []struct {
		args []string
		ok   bool
		want string
	}{
		{[]string{"summary", plain}, true, "skipped (1): needs systemd hosts\n    sample TestHosts/systemd\n4 passed, 0 failed, 1 skipped\n"},
		{[]string{"summary", crashed, plain}, false, "failed: sample"},
		{[]string{"summary", exited}, false, "failed: sample \nFAIL\tsample: exited before its tests finished\n"},
		{[]string{"check", none, none, hosts, plain, skipped}, false, "unexpected skip of sample TestCrashes: no cause"},
		{[]string{"summary", write(t, filepath.Join(dir, "empty.json"), "[]")}, false, "0 passed"},
		{[]string{"check", none, none, hosts, plain}, true, "5 passed, 0 failed, 0 skipped\n"},
		{[]string{"check", none, none, plain}, true, "1 skipped"},
		{[]string{"check", none, promise, hosts, plain}, true, "0 skipped"},
		{[]string{"check", none, promise, plain}, false, "has not passed: sample TestHosts/systemd"},
		{[]string{"check", none, list("sample TestHosts/renamed"), hosts, plain}, false, "has not passed: sample TestHosts/renamed"},
		{[]string{"promises", none, promise}, true, "-run ^TestHosts$/^systemd$ ./sample\n"},
		{[]string{"promises", none, list("sample TestRenamed")}, false, "skips.txt:1: sample has no test TestRenamed"},
		{[]string{"promises", none, none}, false, "no test is in the tier"},
		{[]string{"check", list("other sample TestHosts/systemd # comment"), none, plain}, true, "1 skipped"},
		{[]string{"check", list("target sample TestHosts"), none, plain}, true, "1 skipped"},
		{[]string{"check", list("target sample TestRemoved"), none, plain, hosts}, false, "there is no such test"},
		{[]string{"check", list("\nlater sample TestHosts"), none, plain}, false, "skips.txt:2: expected"},
		{[]string{"check", list("system sample TestHosts"), none, plain}, false, "needs no line"},
		{[]string{"select", none, "release"}, false, "no test is in the tier"},
	} {
		if got, err := report(nil, c.args...); (err == nil) != c.ok || !strings.Contains(got, c.want) {
			t.Errorf("%v: expected success %v and %q, got:\n%s", c.args, c.ok, c.want, got)
		}
	}
}

func TestTiersAreFoundThroughHelpers(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "e2e/harness/lab.go", `package harness
import "testing"
func NewLab(t *testing.T, kind string) { if kind == "systemd" { SystemTier(t) } }
func Host(t *testing.T) { NewLab(t, "systemd") }
`)
	const tests = `package a
import ("testing"; "volant/e2e/harness"; need "volant/internal/testkit/testneed")
func TestDefault(t *testing.T) { harness.NewLab(t, "process"); Host(t) }
func TestDirect(t *testing.T) { need.SystemTier(t) }
func TestLab(t *testing.T) { harness.NewLab(t, "systemd") }
func TestListed(t *testing.T) { need.ReleaseTier(t) }
func TestMethod(t *testing.T) { fixture{}.start(t) }
func TestRelease(t *testing.T) { harness.Host(t); need.ReleaseTier(t) }
func Host(t *testing.T) { Host(t) }
func (fixture) start(t *testing.T) { harness.Host(t) }
`
	write(t, "a/a_test.go", tests)
	write(t, "a/testdata/a_test.go", tests)
	got, err := report(nil, "list", write(t, "skips.txt", "target a TestListed\n"))
	const want = "system a TestDirect\nsystem a TestLab\ntarget a TestListed\nsystem a TestMethod\nrelease a TestRelease\n"
	if err != nil || got != want {
		t.Errorf("list printed:\n%s\nwant:\n%s", got, want)
	}
}
