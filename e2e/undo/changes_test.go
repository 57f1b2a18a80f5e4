package undo

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/change"
	"volant/controller/report/record"
	"volant/e2e/harness"
)

// listedChanges returns volant runs changes as one line for each change: hosts, task, and what changed.
func listedChanges(l *harness.Lab, root, run string) []string {
	l.T.Helper()
	var report struct{ Groups []change.Group }
	if out := wantVolant(l, "runs changes --json "+run, 0); json.Unmarshal([]byte(out), &report) != nil {
		l.T.Fatalf("expected JSON, got:\n%s", out)
	}
	var lines []string
	for _, g := range report.Groups {
		for _, s := range g.Steps {
			head := strings.Join(g.Hosts, ",") + " [" + s.Task + "] "
			for _, c := range s.Changes {
				name := ""
				if c.Kind == "file" {
					name = " " + strings.TrimPrefix(c.Name, root)
				}
				lines = append(lines, head+string(c.Kind)+name+" "+string(c.Reversal)+map[bool]string{true: " observed"}[c.Observed])
			}
			if s.NotUndoable != "" {
				lines = append(lines, head+s.NotUndoable)
			}
		}
	}
	return lines
}

func wantChanges(l *harness.Lab, root, run string, want ...string) {
	l.T.Helper()
	if diff := cmp.Diff(want, listedChanges(l, root, run)); diff != "" {
		l.T.Errorf("changes of run %s (-want +got):\n%s", run, diff)
	}
}

func TestRunsChanges(t *testing.T) {
	l, root := trackedLab(t, "2")
	putFile(t, root+"/h1/conf", "old\n")
	metrics := filepath.Join(l.Home, "run.prom")
	run := applyPlay(l, `
- hosts: h1
  vars: {private: "{{ dir }}/private-name"}
  tasks:
    - {name: loop, copy: {content: x, dest: "{{ dir }}/{{ item }}"}, loop: [a, "{{ word }}"], notify: handler}
    - {name: memory, set_fact: {a: 1}, changed_when: true}
    - {name: claimed, stat: {path: /}, changed_when: true}
    - {name: quiet, command: "true", changed_when: false}
    - {name: probe, command: test -e /nonexistent, changed_when: false, ignore_errors: true}
    - {name: retried, command: "false", retries: 2, delay: 0, ignore_errors: true}
    - {name: hidden, copy: {content: x, dest: "{{ private }}"}, no_log: true}
    - {name: delegated, file: {path: "{{ dir }}/a", mode: "0600"}, delegate_to: h2}
    - {name: local, copy: {content: x, dest: "{{ playbook_dir }}/local"}, delegate_to: localhost}
    - {name: previewed, copy: {content: y, dest: "{{ dir }}/a"}, check_mode: true}
  handlers:
    - {name: handler, shell: "echo new > {{ dir }}/conf"}
`, "-e", "word=secret-of-the-run", "--metrics-file", metrics)
	wantChanges(l, root, run,
		"h1 [loop] file /h1/a exact",
		"h1 [loop] file /h1/"+record.Hidden+" exact",
		"h1 [retried] program none",
		"h1 [hidden] file  exact",
		"h1 [handler] file /h1/conf exact observed",
		"h1 [handler] program none",
		"h2 [delegated] file /h1/a exact",
		"localhost [local] "+change.ReasonLocal,
	)
	if out := wantVolant(l, "runs changes last --host h1", 0, "changed 1 host", "h1: 4 reversible, 2 not reversible", "(observed)", "(no_log)"); strings.Contains(out, "h2") {
		t.Errorf("expected only h1:\n%s", out)
	}
	wantVolant(l, "runs changes last --host h3", 1, `did not include the host "h3"`)
	if out := wantVolant(l, "runs events last --format record", 0); strings.Contains(out, "private-name") || strings.Contains(out, "secret-of-the-run") {
		t.Errorf("expected no secret in the record:\n%s", out)
	}
	wantMetric(t, metrics, "volant_run_changes", `reversal="exact"`, 5)

	before := runIDs(l)
	wantVolant(l, "undo "+run+" --limit h2 --metrics-file "+metrics, 0)
	undone := newRun(l, before)
	wantMetric(t, metrics, "volant_run_undo_hosts", `state="undone"`, 1)
	wantVolant(l, "runs show "+run, 0, "undone by", undone+" (1 undone)")
	wantVolant(l, "runs show "+undone, 0, "UNDO OF "+run, "undone on h2")
	wantVolant(l, "runs", 0, "undo "+run+" --limit h2")
}

func wantMetric(t *testing.T, file, name, label string, want int) {
	t.Helper()
	text, err := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, name+"{") && strings.Contains(line, label) && strings.HasSuffix(line, fmt.Sprintf(" %d\n", want)) {
			return
		}
	}
	t.Errorf("expected %s{%s} to be %d (%v)", name, label, want, err)
}

func TestChangesOfOtherRuns(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l, root := trackedLab(t, "1")
	putFile(t, root+"/h1/conf", "old\n")
	run := func(do func()) string {
		before := runIDs(l)
		do()
		return newRun(l, before)
	}
	adhoc := run(func() {
		wantVolant(l, "adhoc h1 -i "+l.Inventory()+` -m copy -a {"content":"x","dest":"`+root+`/h1/adhoc"}`, 0)
	})
	wantChanges(l, root, adhoc, "h1 [copy] file /h1/adhoc exact")

	console := run(func() {
		cmd := exec.CommandContext(t.Context(), filepath.Join(l.Bin, "volant"), "console", "-i", l.Inventory())
		cmd.Env, cmd.Dir, cmd.Stdin = l.Env, l.Home, strings.NewReader("copy content=x dest="+root+"/h1/console\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("expected the console to succeed: %v\n%s", err, out)
		}
	})
	wantChanges(l, root, console, "h1 [copy] file /h1/console exact")

	// Without a journal, which would collect the result of a canceled sub-task anyway.
	var timedOut string
	harness.WithEnoughTime(t, "the command's change", func(seconds int) bool {
		putFile(t, root+"/h1/conf", "old\n")
		timedOut = run(func() {
			out, code := volant(l, "adhoc", "h1", "-i", l.Inventory(), "--task-timeout", strconv.Itoa(seconds), "-m", "shell", "-a", "echo new > "+root+"/h1/conf; sleep 600")
			l.Want(out, code, 2)
		})
		text, err := os.ReadFile(root + "/h1/conf")
		return err == nil && string(text) == "new\n"
	})
	wantChanges(l, root, timedOut, "h1 [shell] file /h1/conf exact observed", "h1 [shell] program none")

	l.File("action_plugins/api.py", "from ansible.plugins.action import ActionBase\n\n\nclass ActionModule(ActionBase):\n"+
		"    def run(self, tmp=None, task_vars=None):\n        return {'changed': True}\n")
	wantChanges(l, root, applyPlay(l, "- hosts: h1\n  tasks: [api: ]\n"), "h1 [api] "+change.ReasonPlugin)

	site := l.File("resumed.yml", `
- hosts: h1
  tasks:
    - {name: first, copy: {content: x, dest: "{{ dir }}/first"}}
    - {name: second, copy: {content: x, dest: "{{ dir }}/{{ item }}"}, loop: [a, b], loop_control: {pause: "{{ 0 if (playbook_dir ~ '/go') is exists else 600 }}"}}
`)
	resumed := run(func() {
		out, code := l.Interrupted(func() bool { return harness.Exists(root + "/h1/a") }, "playbook", "-i", l.Inventory(), site)
		l.Want(out, code, 99)
	})
	l.File("go", "")
	wantVolant(l, "playbook --resume "+resumed, 0)
	wantChanges(l, root, resumed, "h1 [first] file /h1/first exact", "h1 [second] file /h1/a exact", "h1 [second] file /h1/b exact")

	wantVolant(l, "agent keys --rotate -i "+l.Inventory(), 0)
	wantVolant(l, "undo "+resumed, 0, "Hosts: 1 undone.")
	for _, name := range []string{"first", "a", "b"} {
		wantFile(t, root+"/h1/"+name, absent)
	}
}

func TestHostDataDoesNotChooseARecordedLogin(t *testing.T) {
	t.Parallel()
	l, root := trackedLab(t, "1")
	putFile(t, root+"/h1/conf", "old\n")
	run := applyPlay(l, `
- hosts: h1
  vars:
    port: "{{ hostvars.h1.ansible_port }}"
  tasks:
    - {command: "echo {{ ansible_host }}", register: address, changed_when: false}
    - add_host: &added {name: chosen, ansible_host: "{{ address.stdout }}", ansible_port: "{{ port }}", ansible_user: "{{ ansible_user }}",
        ansible_ssh_private_key_file: "{{ ansible_ssh_private_key_file }}", ansible_ssh_common_args: "{{ ansible_ssh_common_args | default('') }}"}
    - add_host: {<<: *added, name: written, ansible_host: "{{ ansible_host }}"}
    - {copy: {content: x, dest: "{{ dir }}/{{ item }}"}, delegate_to: "{{ item }}", loop: [chosen, written]}
`)
	list, err := change.List(record.Dir(filepath.Join(l.Home, "state", "records")).Path(run))
	if err != nil || len(list.Hosts) != 3 {
		t.Fatalf("expected three hosts, got %+v (%v)", list, err)
	}
	if got := list.Hosts[0].Logins[0]; !got.Untrusted || got.Address != "" || got.Port != 0 {
		t.Errorf("expected no address for the host chosen, got %+v", got)
	}
	if got := list.Hosts[2].Logins[0]; got.Untrusted || got.Address == "" || got.Port == 0 {
		t.Errorf("expected an address for the host written, got %+v", got)
	}
}
