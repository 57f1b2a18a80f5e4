package benchcmd

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/cli"
)

func ended(ok, changed int) benchRun {
	return readRun(fmt.Sprintf("\nTASK [Gathering Facts] ***\n\nTASK [copy] ***\nok: [h1]\n\nPLAY RECAP ***\nh1   : ok=%d    changed=%d    failed=0\n", ok, changed), 0)
}

func resultOf(name string, runs []benchRun) benchResult {
	return benchResult{Name: name, Seconds: []float64{1}, Recap: runs[len(runs)-1].recap, runs: runs}
}

func TestOnlyEqualRunsOfBothEnginesPass(t *testing.T) {
	type runs = []benchRun
	quiet, changed, failed := ended(3, 0), ended(3, 2), ended(3, 0)
	skipped := readRun("\nTASK [copy] ***\nskipping: [h1]\n\nPLAY RECAP ***\nh1 : ok=0 changed=0\n", 0)
	failed.exit = 2
	facts := readRun("\nTASK [Gathering Facts] ***\nok: [h1]\n\nPLAY RECAP ***\nh1 : ok=1 changed=0\n", 0)
	for name, c := range map[string]struct {
		volant, ansible runs
		problem, output string
	}{
		"converged hosts":          {runs{quiet, quiet}, runs{quiet, quiet}, "", "same"},
		"tasks that always change": {runs{changed, changed}, runs{changed, changed}, "", "same"},
		"a new host":               {runs{changed, quiet}, runs{quiet, quiet}, "hosts were not converged", "volant, warm-up run:\n  h1: ok=3 changed=2"},
		"files rewritten by both":  {runs{changed, quiet}, runs{changed, quiet}, "changed what volant had left", "DIFFERS"},
		"files rewritten by one":   {runs{quiet, quiet}, runs{changed, quiet}, "changed what volant had left", "ansible-core, warm-up run:"},
		"a timed run that changes": {runs{quiet, changed, quiet}, runs{quiet, quiet, quiet}, "timed runs differ", "volant, run 1:"},
		"other recaps":             {runs{quiet, quiet}, runs{changed, changed}, "the recaps differ", "DIFFERS"},
		"the same failure":         {runs{failed, failed}, runs{failed, failed}, "exit code 2", "h1: ok=3"},
		"only skipped tasks":       {runs{skipped, skipped}, runs{skipped, skipped}, "ran no task", "not compared"},
		"only facts":               {runs{facts, facts}, runs{facts, facts}, "ran no task", "not compared"},
		"only volant":              {runs{quiet, quiet}, nil, "nothing was compared", "not compared"},
	} {
		results := []benchResult{resultOf(volantName, c.volant)}
		if c.ansible != nil {
			results = append(results, resultOf("ansible-core", c.ansible))
		}
		err := compareBench(results)
		if (err == nil) != (c.problem == "") || !strings.Contains(fmt.Sprint(err), c.problem) {
			t.Errorf("%s: expected the problem %q, got %v", name, c.problem, err)
		}
		var out bytes.Buffer
		if err := printBench(&out, results); err != nil || !strings.Contains(out.String(), c.output) {
			t.Errorf("%s: expected %q in the output, got %v:\n%s", name, c.output, err, &out)
		}
	}
}

func TestOnlyTasksOfThePlaybookCountAsRun(t *testing.T) {
	const facts = "\nTASK [Gathering Facts] ***\nok: [h1]\nok: [h2]\n"
	for output, want := range map[string]bool{
		"":            false,
		facts + facts: false,
		facts + "\nTASK [debug] ***\nskipping: [h1]\n":                                      false,
		facts + "\nTASK [include_tasks] ***\nincluded: /a.yml for h1\n":                     false,
		"\nTASK [web : Validating arguments against arg spec 'main' - Web] ***\nok: [h1]\n": false,
		"\nTASK [Gathering Facts gather_subset=['min']] ***\nok: [h1]\n":                    false,
		facts + "\nTASK [debug] ***\nskipping: [h1]\nok: [h2] => {\n":                       true,
		"\nTASK [copy] ***\nchanged: [h1] => (item=a)\n" + facts:                            true,
		"\nTASK [command] ***\nfatal: [h1]: FAILED! => {}\n...ignoring\n":                   true,
	} {
		if got := readRun(output+"\nPLAY RECAP ***\nh1 : ok=1 changed=0\n", 0).succeeded; got != want {
			t.Errorf("expected that a task ran to be %t for the output:%s", want, output)
		}
	}
}

func TestSettingsDoNotHideTheTasksThatRan(t *testing.T) {
	t.Setenv("ANSIBLE_DISPLAY_OK_HOSTS", "false")
	t.Setenv("ANSIBLE_STDOUT_CALLBACK", "minimal")
	const script = `[ "$ANSIBLE_DISPLAY_OK_HOSTS $ANSIBLE_STDOUT_CALLBACK" != "true default" ] || printf 'TASK [ping]\nok: [h1]\n'; echo 'h1 : ok=1'`
	opt := &benchOptions{Runs: 1, Timeout: time.Minute}
	r, err := benchOne(t.Context(), &cli.Process{Stderr: io.Discard}, opt, contender{argv: []string{"/bin/sh", "-c", script}})
	if err != nil || !r.ranTasks() {
		t.Errorf("expected that the task is seen, got %+v, %v", r, err)
	}
}

func TestNothingRunsWithoutAnsibleCore(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), "ansible-playbook")
	if err := os.Symlink(self, link); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ path, option string }{{t.TempDir(), ""}, {filepath.Dir(link), ""}, {t.TempDir(), link}} {
		t.Setenv("PATH", c.path)
		if _, _, err := findContenders(t.Context(), &benchOptions{Ansible: c.option}); err == nil || !strings.Contains(err.Error(), "no ansible-playbook") {
			t.Errorf("%+v: expected that there is no ansible-playbook to compare with, got %v", c, err)
		}
	}
}
