package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const unsteady = `package sample

import ("os"; "testing")

var mode = os.Getenv("MODE")
var first = os.Mkdir(os.Getenv("MARK"), 0o755) == nil

func TestMain(m *testing.M) {
	m.Run()
	if first && mode == "leak" { os.Exit(1) }
}
func TestUnsteady(t *testing.T) {
	t.Run("case", func(t *testing.T) {
		switch {
		case mode == "leak":
		case first && mode == "race": t.Fatal("WARNING: DATA " + "RACE")
		case first && mode == "panic": panic("the first output")
		case first: t.Fatal("the first output")
		case mode == "broken": t.Fatal("the second output")
		case mode == "skip": t.Skip("no cause")
		}
	})
}
func TestOther(t *testing.T) {
	if !first || mode == "both" { t.Fatal("expected no repetition") }
}
`

func TestOnlyATestThatPassesAloneIsFlaky(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "go.mod", "module volant\n")
	write(t, "sample/sample_test.go", unsteady)

	for _, c := range []struct {
		mode          string
		passes, flaky bool
		want          string
	}{
		{"flaky", true, true, "flaky: sample TestUnsteady/case\n"},
		{"broken", false, false, "the second output"},
		{"both", false, true, "failed: sample TestOther\n"},
		{"skip", false, false, "failed: sample TestUnsteady/case\n"},
		{"race", false, false, "not repeating sample, because it has a data race"},
		{"panic", false, false, "not repeating sample, because its tests did not finish"},
		{"leak", false, false, "failed: sample \n"},
	} {
		t.Run(c.mode, func(t *testing.T) {
			suite := filepath.Join(t.TempDir(), "suite")
			t.Setenv("MODE", c.mode)
			t.Setenv("MARK", suite)
			events, err := exec.Command("go", "test", "-json", "-vet=off", "-count=1", "./sample").Output()
			if err == nil {
				t.Fatal("expected the first run to fail")
			}
			if _, err := report(events, "follow", suite+".json"); err != nil {
				t.Fatal(err)
			}

			repeated, repeatErr := report(nil, "repeat", suite+".json", "-vet=off", "-run", "Test")
			summary, summaryErr := report(nil, "summary", suite+".json")
			if (repeatErr == nil) != c.passes || (summaryErr == nil) != c.passes {
				t.Errorf("expected success to be %v, got %v and %v", c.passes, repeatErr, summaryErr)
			}
			if !strings.Contains(repeated+summary, c.want) {
				t.Errorf("expected %q, got:\n%s%s", c.want, repeated, summary)
			}
			file, _ := os.ReadFile(suite + ".flaky")
			if strings.Contains(string(file), "the first output") != c.flaky {
				t.Errorf("expected the first output in the file to be %v, got %q", c.flaky, file)
			}
		})
	}
}

func TestPackageFailsIfGoTestIsInterrupted(t *testing.T) {
	results, err := follow(strings.NewReader(`{"Action": "start", "Package": "volant/sample"}`), t.Output())
	if err != nil || len(results) != 1 || !results[0].failed() {
		t.Errorf("expected one failure, got %v, %v", results, err)
	}
}
