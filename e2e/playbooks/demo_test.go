package playbooks

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

func demo(t *testing.T) string {
	t.Helper()
	p, err := filepath.Abs("../../demo/site.yml")
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// TestDemoPlaybook covers the whole path: bootstrap over SSH, a role over QUIC, and a second run
// that changes nothing and makes no SSH connection. The recaps match those of ansible-core on the
// same hosts.
func TestDemoPlaybook(t *testing.T) {
	testneed.Programs(t, "ssh")
	l := harness.NewLab(t, "process", "3")
	metrics := filepath.Join(l.Home, "m.prom")
	first, code := l.Run(3*time.Minute, "volant", "playbook", "-i", l.Inventory(), demo(t))
	l.Want(first, code, 0)
	second, code := l.Run(3*time.Minute, "volant", "playbook", "-i", l.Inventory(), demo(t), "--metrics-file", metrics)
	l.Want(second, code, 0)
	got := harness.Recap(second)
	if len(got) != 3 {
		t.Fatalf("recap of %d hosts:\n%s", len(got), second)
	}
	for host, r := range got {
		if !strings.Contains(r, "changed=0 ") || strings.Contains(harness.Recap(first)[host], "changed=0 ") {
			t.Errorf("%s: first %s, second %s", host, harness.Recap(first)[host], r)
		}
	}
	text, err := os.ReadFile(metrics)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`volant_run_connects{outcome="ok",way="call",`, `volant_run_exit_code{playbook=`, `volant_run_tasks{action=`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("metrics lack %s", want)
		}
	}
	if strings.Contains(string(text), `way="bootstrap"`) {
		t.Error("the second pass went over SSH")
	}
	core := harness.Reference(t)
	theirs, code := l.Run(5*time.Minute, filepath.Join(core, "bin", "ansible-playbook"), "-i", l.Inventory(), demo(t))
	l.Want(theirs, code, 0)
	if !maps.Equal(harness.Recap(theirs), got) {
		t.Errorf("recaps differ\nours   %v\ntheirs %v", got, harness.Recap(theirs))
	}
}

func TestDemoScriptLeavesNothing(t *testing.T) {
	t.Parallel()
	testneed.Programs(t, "ssh", "bash", "ps")
	l := harness.ProjectWith(t, nil)
	tmp, metrics := t.TempDir(), filepath.Join(l.Home, "demo.prom")
	env := append(l.Env, "DEMO_PROCESS=1", "HOSTS=2", "TMPDIR="+tmp, "VOLANT_BIN="+l.Bin)
	out, code := l.RunEnv(env, 3*time.Minute, filepath.Join(harness.Root(t), "scripts/demo.sh"), metrics)
	l.Want(out, code, 0, "+workers = 8", "Plan: 1 to change", "Hosts: 1 undone", "Metrics of the converged run: "+metrics)
	if !regexp.MustCompile(`(?s)hosts=2 ok=\d+ changed=[1-9]\d* in [\d.]+ s.*hosts=2 ok=\d+ changed=0 in [\d.]+ s`).MatchString(out) {
		t.Errorf("expected a first and a converged run with their times:\n%s", out)
	}
	text, err := os.ReadFile(metrics)
	if err != nil || !regexp.MustCompile(`(?m)^volant_run_changed_tasks\{.*\} 0$`).Match(text) {
		t.Errorf("expected the metrics of the converged run, got %v:\n%s", err, text)
	}
	testwait.Until(t, "the end of the demo's processes", func() bool {
		processes, code := l.Run(time.Minute, "/bin/sh", "-c", "ps axeww")
		return code == 0 && !strings.Contains(processes, tmp)
	})
	left, err := os.ReadDir(tmp)
	if err != nil || len(left) > 0 {
		t.Errorf("expected no temporary files, got %v, %v", left, err)
	}
}

// TestProgramsPrintVersion: every binary prints its version.
func TestProgramsPrintVersion(t *testing.T) {
	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	l := &harness.Lab{T: t, Bin: bin, Home: t.TempDir(), Env: os.Environ()}
	out, code := l.Run(time.Minute, "volant", "--version")
	l.Want(out, code, 0, "protocol 1", "follows ansible-core 2.19.", "core_behavior: 2.19 (default)")
	out, code = l.Run(time.Minute, "volant-agent", "version")
	l.Want(out, code, 0, "protocol 1")
}
