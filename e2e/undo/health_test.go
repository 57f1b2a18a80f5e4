package undo

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/e2e/harness"
)

// stepPlay logs the step, the host and its release. It fails if a signal has the same name.
const stepPlay = `
- hosts: all
  tasks:
    - shell: |
        name=STEP-{{ inventory_hostname }}-$(cat {{ dir }}/conf)
        echo $name >>SIGNALS/log
        test ! -e SIGNALS/$name
`

const releasePlay = `
- hosts: all
  KEYWORD
  tasks:
    - copy: {dest: "{{ dir }}/conf", content: new}
`

// healthLab has hosts with the release "old", and the playbooks drain, verify and undrain.
type healthLab struct {
	*harness.Lab
	t             *testing.T
	root, signals string
	files         map[string]string // by step
	options       []string          // that name them
}

func newHealthLab(t *testing.T, hosts int) *healthLab {
	t.Helper()
	l := &healthLab{t: t, signals: t.TempDir(), files: map[string]string{}}
	l.Lab, l.root = trackedLab(t, fmt.Sprint(hosts))
	for i := range hosts {
		putFile(t, fmt.Sprintf("%s/h%d/conf", l.root, i+1), "old")
	}
	dir := t.TempDir()
	for _, step := range []string{"drain", "verify", "undrain"} {
		l.files[step] = filepath.Join(dir, step+".yml")
		putFile(t, l.files[step], strings.NewReplacer("STEP", step, "SIGNALS", l.signals, "{{ dir }}", l.root+"/{{ inventory_hostname }}").Replace(stepPlay))
		l.options = append(l.options, "--"+step, l.files[step])
	}
	return l
}

// release runs releasePlay, which must exit with code, and returns the ID of the run.
func (l *healthLab) release(keyword string, code int, args ...string) string {
	l.t.Helper()
	before := runIDs(l.Lab)
	out, got := l.Playbook(strings.Replace(releasePlay, "KEYWORD", keyword, 1), args...)
	l.Want(out, got, code)
	l.steps()
	return newRun(l.Lab, before)
}

// failOn makes only these steps fail.
func (l *healthLab) failOn(names ...string) {
	l.t.Helper()
	if err := os.RemoveAll(l.signals); err != nil {
		l.t.Fatal(err)
	}
	for _, name := range append(names, "log") {
		putFile(l.t, filepath.Join(l.signals, name), "")
	}
}

// steps returns those that have run since the last call.
func (l *healthLab) steps() []string {
	text, _ := os.ReadFile(l.signals + "/log") // it is missing if no step has run
	putFile(l.t, l.signals+"/log", "")
	return strings.Fields(string(text))
}

func (l *healthLab) wantSteps(want string) {
	l.t.Helper()
	if got := strings.Join(l.steps(), " "); got != want {
		l.t.Fatalf("expected the steps %q, got %q", want, got)
	}
}

func (l *healthLab) wantRelease(host, release string) {
	l.t.Helper()
	wantFile(l.t, l.root+"/"+host+"/conf", release)
}

// isolated is harness.InPrivateNetwork for a parallel test whose runs take a baseline. That of a
// process host would otherwise have the ports of other tests.
func isolated(t *testing.T) bool {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("needs root for a network namespace")
	}
	t.Parallel()
	return harness.InPrivateNetwork(t)
}

// passes is the log of a host whose undo passes.
func passes(host string) string {
	return strings.ReplaceAll("drain-H-new verify-H-new verify-H-old undrain-H-old", "H", host)
}

func TestUndoUsesThePlaybooksOfTheRun(t *testing.T) {
	if !isolated(t) {
		return
	}
	l := newHealthLab(t, 3)
	run := l.release("", 0, l.options...)
	putFile(t, l.root+"/h2/conf", "old")

	wantVolant(l.Lab, "undo --check "+run, 0, "The drain playbook would run on h1, h3. The verify playbook would run on h1, h2, h3.")
	l.wantSteps("")

	before := runIDs(l.Lab)
	wantVolant(l.Lab, "undo "+run, 0, "The undrain playbook passed on h1, h3.", "Hosts: 3 undone.")
	l.wantSteps(passes("h3") + " verify-h2-old verify-h2-old " + passes("h1"))

	undo := newRun(l.Lab, before)
	lines, err := record.ReadHealth(record.Dir(filepath.Join(l.Home, "state", "records")).Path(undo))
	var verdicts []string
	for _, line := range lines {
		if line.Host == "h1" {
			verdicts = append(verdicts, fmt.Sprint(line.Step, " ", line.Verdict))
		}
	}
	if got := strings.Join(verdicts, ", "); err != nil || got != "drain passed, baseline passed, verify passed, undrain passed" {
		t.Errorf("expected four passed steps of h1 in the record, got %q (%v)", got, err)
	}

	if err := os.Remove(l.files["verify"]); err != nil {
		t.Fatal(err)
	}
	wantVolant(l.Lab, "undo "+undo, 1, "verify.yml", "--no-verify")
	putFile(t, l.files["undrain"], "- hosts: all\n  taks: []\n")
	wantVolant(l.Lab, "undo --no-verify "+undo, 4, "taks", "--no-drain")
	l.wantRelease("h1", "old")
	wantVolant(l.Lab, "undo --no-verify --no-drain "+undo, 0)
	l.wantSteps("")
	l.wantRelease("h1", "new")
}

func TestUndoStopsAtAFailedPlaybook(t *testing.T) {
	t.Parallel()
	l := newHealthLab(t, 2)
	undo := "undo " + l.release("", 0) + " " + strings.Join(l.options, " ")

	for _, tc := range []struct {
		fails, steps, release, reason string
	}{
		{"drain-h2-new", "drain-h2-new", "new", "so the host was not changed"},
		{"verify-h2-old", "drain-h2-new verify-h2-new verify-h2-old", "new", "so the run's state was put back"},
		{"verify-h2-old verify-h2-new", "drain-h2-new verify-h2-new verify-h2-old", "old", "did not pass before the undo either"},
		{"undrain-h2-old", "verify-h2-old verify-h2-old undrain-h2-old", "old", "the undrain playbook failed"},
	} {
		l.failOn(strings.Fields(tc.fails)...)
		out := wantVolant(l.Lab, undo, 2, "failed: h2", tc.reason, "the undo left the host drained", "not reached: h1")
		if strings.Contains(out, "[ERROR]") {
			t.Errorf("%s: expected no error block:\n%s", tc.fails, out)
		}
		l.wantSteps(tc.steps)
		l.wantRelease("h2", tc.release)
		l.wantRelease("h1", "new")
	}

	l.failOn()
	wantVolant(l.Lab, undo, 0, "Hosts: 2 undone.")
	l.wantSteps("verify-h2-old verify-h2-old undrain-h2-old " + passes("h1"))
}

func TestUndoReturnsAHostThatTheRunLeftDrained(t *testing.T) {
	if !isolated(t) {
		return
	}
	l := newHealthLab(t, 2)
	l.failOn("verify-h1-new")
	run := l.release("", 2, l.options...)
	wantVolant(l.Lab, "undo --check --no-drain "+run, 0, "these hosts stay drained: h1")
	wantVolant(l.Lab, "undo "+run, 0, "Hosts: 1 undone.")
	l.wantSteps(passes("h1"))

	// The run does not change h2, which has to return before h1 is drained.
	l.failOn("drain-h2-old")
	run = l.release("", 2, l.options...)
	l.failOn()
	wantVolant(l.Lab, "undo "+run, 0, "Hosts: 2 undone.")
	l.wantSteps("verify-h2-old verify-h2-old undrain-h2-old " + passes("h1"))
}

func TestUndoDrainsAsManyHostsAsSerialAllowed(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := newHealthLab(t, 3)
	run := l.release("serial: 2", 0)
	wantVolant(l.Lab, "undo "+run+" "+strings.Join(l.options, " "), 0, "1. h3\n  2. h1, h2\n", "Hosts: 3 undone.")
	if steps := l.steps(); len(steps) != 12 || !strings.HasPrefix(steps[4], "drain-") || !strings.HasPrefix(steps[5], "drain-") {
		t.Errorf("expected h1 and h2 to be drained together, got %q", steps)
	}
}
