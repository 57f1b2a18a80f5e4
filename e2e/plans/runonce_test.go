package plans

import (
	"bufio"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/server/work/executor"
	"volant/e2e/harness"
	"volant/internal/jobenv"
)

// converging runs site.yml on two local hosts as a convergence run does.
func converging(t *testing.T, mode, playbook string, args ...string) (l *harness.Lab, out string, code int) {
	t.Helper()
	l = harness.ProjectWith(t, map[string]string{
		"hosts": "h1\nh2\n[all:vars]\nansible_connection=local\n", "site.yml": playbook, "present": "x",
		"inner.yml": "- command: touch made\n", "make.sh": "#!/bin/sh\ntouch made\n",
	})
	out, code = l.RunEnv(append(l.Env, jobenv.Converge+"="+mode), time.Minute, "volant", append([]string{"playbook", "-i", "hosts", "site.yml"}, args...)...)
	return l, out, code
}

func TestConvergenceStopsAtRunOnceThatWouldChange(t *testing.T) {
	t.Parallel()
	for tasks, place := range map[string]string{
		"{copy: {dest: made, content: x}, run_once: true, check_mode: false, changed_when: false}": "site.yml:4",
		"{command: touch made, run_once: '{{ 1 == 1 }}', ignore_errors: true, failed_when: false}": "site.yml:4",
		"{block: [{raw: touch made}], rescue: [{debug: {}}], run_once: true}":                      "site.yml:4",
		"{copy: {dest: '{{ item }}', content: x}, loop: [present, made], run_once: true}":          "site.yml:4",
		"{shell: echo > made, changed_when: false, delegate_to: localhost, run_once: true}":        "site.yml:4",
		"{command: touch made, async: 10, run_once: true}":                                         "site.yml:4",
		"{script: make.sh, run_once: true}":                                                        "site.yml:4",
		"{include_tasks: inner.yml, run_once: true}":                                               "inner.yml:1",
		"{import_tasks: inner.yml, run_once: true}":                                                "inner.yml:1",
		"{debug: {}, changed_when: true, notify: once}\n  - meta: flush_handlers":                  "site.yml:2",
	} {
		l, out, code := converging(t, jobenv.ConvergeGuard, "- hosts: all\n  handlers: [{name: once, command: touch made, run_once: true}]\n  tasks:\n  - "+tasks+
			"\n  - command: touch later\n  gather_facts: false\n")
		if code == 0 || !strings.Contains(out, "run_once at "+place) || !strings.Contains(out, "converge.skip_tags") || !strings.Contains(out, "converge.run_once: true") {
			t.Errorf("%s: expected an error that names %s and the remedies, got %d:\n%s", tasks, place, code, out)
		}
		if harness.Exists(filepath.Join(l.Home, "made")) || harness.Exists(filepath.Join(l.Home, "later")) {
			t.Errorf("%s: expected no change by the task or after it:\n%s", tasks, out)
		}
	}
}

func TestConvergenceRunsRunOnceThatChangesNothing(t *testing.T) {
	t.Parallel()
	l, out, code := converging(t, jobenv.ConvergeGuard, `
- hosts: all
  gather_facts: false
  tasks:
  - run_once: true
    block:
    - debug: {}
    - set_fact: {a: 1}
    - {slurp: {src: present}, register: slurped}
    - stat: {path: present}
    - {command: ./make.sh --version, when: false}
    - {command: cat present, changed_when: false, register: read}
    - copy: {dest: present, content: x}
    - command: {cmd: touch made, creates: present}
    - script: {cmd: make.sh, creates: "{{ playbook_dir }}/present"}
    - {command: touch made, check_mode: true}
    - {command: touch made, tags: migrate}
  - assert: {that: "a == 1 and read.stdout == 'x' and slurped.content == 'eA=='"}
  - command: touch {{ inventory_hostname }}
`, "--skip-tags=migrate")
	l.Want(out, code, 0)
	if _, err := os.Stat(filepath.Join(l.Home, "h2")); err != nil || harness.Exists(filepath.Join(l.Home, "made")) {
		t.Errorf("expected only the last task to make changes, got %v:\n%s", err, out)
	}

	l, out, code = converging(t, jobenv.ConvergeAllow, "- {hosts: all, gather_facts: false, tasks: [{command: touch made, run_once: true}]}\n")
	if code != 0 || !harness.Exists(filepath.Join(l.Home, "made")) {
		t.Errorf("expected an allowed task to run, got %d:\n%s", code, out)
	}
}

func TestListingForAJobMarksSerial(t *testing.T) {
	t.Parallel()
	for playbook, want := range map[string]bool{"- hosts: all\n": false, "- hosts: h1\n- {hosts: h2, serial: 50%}\n": true} {
		l := harness.ProjectWith(t, map[string]string{"hosts": "h1\nh2\n", "site.yml": playbook})
		out, _ := l.RunEnv(append(l.Env, jobenv.MarkSerial+"=true"), time.Minute, "volant", "playbook", "-i", "hosts", "site.yml", "--list-hosts")
		hosts, err := executor.ParseHosts(bufio.NewScanner(strings.NewReader(out)))
		if slices.Contains(strings.Split(out, "\n"), jobenv.SerialMark) != want || err != nil || !slices.Equal(hosts, []string{"h1", "h2"}) {
			t.Errorf("%sexpected h1 and h2, and the mark to be %t; got %q, %v:\n%s", playbook, want, hosts, err, out)
		}
	}
}
