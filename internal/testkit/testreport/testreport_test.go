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
	t.Run("systemd", func(t *testing.T) {
		if os.Getenv("SYSTEM") == "" { t.Log("earlier message"); t.Skip("needs systemd hosts") }
	})
}
func TestCrashes(t *testing.T) {
	if os.Getenv("CRASH") != "" { println("the cause"); os.Exit(3) }
	if os.Getenv("EXIT") != "" { syscall.Exit(0) }
}
`

func write(t *testing.T, path, content string) string {
	t.Helper()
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
	write(t, filepath.Join(dir, "go.mod"), "module volant/sample\n")
	write(t, filepath.Join(dir, "sample_test.go"), sample)
	suite := func(env string, args ...string) (file, printed string) {
		cmd := exec.Command("go", append([]string{"test", "-json", "-vet=off", "-count=1"}, args...)...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), env+"=1")
		events, _ := cmd.Output() // one suite is meant to fail
		file = filepath.Join(dir, env+".json")
		printed, err := report(events, "follow", file)
		if err != nil {
			t.Fatal(err)
		}
		return file, printed
	}
	list := func(content string) string { return write(t, filepath.Join(t.TempDir(), "skips.txt"), content) }
	system := list("# comment\nsystem sample TestHosts/systemd # comment\n")

	selected, err := report(nil, "select", system, "system")
	if want := "-run ^TestHosts$/^systemd$ ./sample\n"; err != nil || selected != want {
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

	for _, c := range []struct {
		args []string
		ok   bool
		want string
	}{
		{[]string{"summary", plain}, true, "skipped (1): needs systemd hosts\n    sample TestHosts/systemd\n4 passed, 0 failed, 1 skipped\n"},
		{[]string{"summary", crashed, plain}, false, "failed: sample"},
		{[]string{"summary", exited}, false, "failed: sample"},
		{[]string{"check", list(""), hosts, plain}, false, "unexpected skip of sample TestHosts/systemd"},
		{[]string{"summary", write(t, filepath.Join(dir, "empty.json"), "[]")}, false, "0 passed"},
		{[]string{"check", system, hosts, plain}, true, "5 passed, 0 failed, 0 skipped\n"},
		{[]string{"check", system, plain}, false, "unexpected skip of sample TestHosts/systemd: needs systemd hosts"},
		{[]string{"check", list(""), plain}, false, "unexpected skip of sample TestHosts/systemd"},
		{[]string{"check", list("release sample TestHosts/systemd"), plain}, true, "1 skipped"},
		{[]string{"check", list("target sample TestHosts"), plain}, true, "1 skipped"},
		{[]string{"check", list("release sample TestRemoved"), plain, hosts}, false, "there is no such test"},
		{[]string{"check", list("\nlater sample TestHosts"), plain}, false, "skips.txt:2: expected"},
		{[]string{"select", system, "release"}, false, "no test is listed"},
	} {
		if got, err := report(nil, c.args...); (err == nil) != c.ok || !strings.Contains(got, c.want) {
			t.Errorf("%v: expected success %v and %q, got:\n%s", c.args, c.ok, c.want, got)
		}
	}
}
