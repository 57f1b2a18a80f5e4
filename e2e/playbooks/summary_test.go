package playbooks

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// summaryProject has five local hosts.
func summaryProject(t *testing.T) *harness.Lab {
	t.Helper()
	l := harness.ProjectWith(t, map[string]string{
		"ansible.cfg": "[defaults]\ninventory = hosts\ngathering = explicit\nnocolor = true\ninterpreter_python = auto_silent\n",
		"hosts":       "web[1:5] ansible_connection=local\n",
	})
	for _, name := range []string{"volant", "ansible-playbook"} {
		if err := os.Symlink(filepath.Join(l.Bin, "volant"), filepath.Join(l.Home, name)); err != nil {
			t.Fatal(err)
		}
	}
	return l
}

// varying matches the duration and the run's ID in a summary, and progress lines that were erased.
var varying = regexp.MustCompile(` in (\d+ min )?[\d.]+ s|  Details: volant runs show \S+|[^\n]*\r\x1b\[K`)

// onTerminal returns what a shell command shows. With exec, it counts as typed by a person.
func onTerminal(l *harness.Lab, line string, dialog ...string) string {
	l.T.Helper()
	cmd := exec.Command("/bin/sh", "-c", line)
	cmd.Env, cmd.Dir = l.Env, l.Home
	out, _ := harness.Typed(l.T, cmd, dialog...)
	return varying.ReplaceAllString(out, "")
}

func wantEnding(t *testing.T, what, got, want string) {
	t.Helper()
	if !strings.HasSuffix(got, want) {
		t.Errorf("%s: expected the ending\n%s\ngot\n%s", what, want, got)
	}
}

const (
	failOnWeb2 = `{fail: {msg: broken}, when: "inventory_hostname == 'web2'"}`
	change     = "{debug: {}, changed_when: true}"
)

func TestSummaryIsOnlyAddedForAPerson(t *testing.T) {
	t.Parallel()
	l := summaryProject(t)
	l.File("site.yml", "- {hosts: web2, tasks: ["+failOnWeb2+"]}")
	plain := onTerminal(l, "exec ./ansible-playbook site.yml")
	wantEnding(t, "ansible-playbook", plain, "ignored=0   \n\n")
	for line, added := range map[string]string{
		"exec ./volant playbook site.yml":                                                                 "failed   web2  [fail]  broken\n1 host: 1 failed.\n",
		"exec ./volant playbook site.yml 2>errors":                                                        "",
		"./volant playbook site.yml | cat":                                                                "",
		"./volant playbook site.yml; true":                                                                "",
		"ANSIBLE_STDOUT_CALLBACK=default exec ./volant playbook site.yml":                                 "",
		"ANSIBLE_CALLBACKS_ENABLED=volant.jsonl VOLANT_JSONL_FILE=events exec ./volant playbook site.yml": "",
	} {
		if got := onTerminal(l, line); got != plain+added {
			t.Errorf("%s: expected\n%s\ngot\n%s", line, plain+added, got)
		}
	}
	if text, err := os.ReadFile(filepath.Join(l.Home, "errors")); err != nil || len(text) > 0 {
		t.Errorf("expected nothing on a redirected standard error, got %q, %v", text, err)
	}
}

func TestSummaryCountsEachHostOnce(t *testing.T) {
	t.Parallel()
	l := summaryProject(t)
	const rescue = "{block: [" + failOnWeb2 + "], rescue: [debug: {}]}"
	l.File("later.yml", "[{hosts: 'web1,web3'}, {import_playbook: last.yml}]")
	l.File("last.yml", "[{hosts: [web4]}]")
	for _, c := range []struct{ plays, args, want string }{
		{"{hosts: 'web1,web2', tasks: [" + failOnWeb2 + "]}", "later.yml", "Stopped early. 4 hosts: 2 not run, 1 incomplete, 1 failed."},
		{"{hosts: all, serial: 1, tasks: [" + failOnWeb2 + "]}", "", "not run  web[3:5]\nStopped early. 5 hosts: 1 ok, 3 not run, 1 failed."},
		{"{hosts: all, any_errors_fatal: true, tasks: [" + failOnWeb2 + ", debug: {}]}", "", "incomplete  web1, web[3:5]\n5 hosts: 4 incomplete, 1 failed."},
		{"{hosts: all, serial: 3, max_fail_percentage: 1, tasks: [" + failOnWeb2 + ", debug: {}]}", "", "5 hosts: 2 not run, 2 incomplete, 1 failed."},
		{"{hosts: web2, tasks: [" + failOnWeb2 + "]}, {hosts: all, tasks: [debug: {}]}", "-l '!web5'", "4 hosts: 3 not run, 1 failed."},
		{"{hosts: all, any_errors_fatal: true, tasks: [" + rescue + "]}", "", "\n\n5 hosts: 5 ok. Errors rescued on 1 host."},
		{"{hosts: web2, tasks: [" + rescue + ", fail: {msg: later}]}", "", "web2  [fail]  later\n1 host: 1 failed. Errors rescued on 1 host."},
		{"{hosts: web2, tasks: [{fail: {msg: broken}, delegate_to: web1}]}", "", "web2  [fail]  (delegated to web1) broken\n1 host: 1 failed."},
		{"{hosts: all, ignore_errors: true, tasks: [" + failOnWeb2 + "]}", "", "\n\n5 hosts: 5 ok. Errors ignored on 1 host."},
		{"{hosts: all, no_log: true, tasks: [" + failOnWeb2 + "]}", "", "web2  [fail]  (hidden by no_log)\n5 hosts: 4 ok, 1 failed."},
		{"{hosts: all, tasks: [" + change + "]}, {hosts: web1, check_mode: false, tasks: [" + change + "]}", "-C", "5 hosts (check mode): 1 changed, 4 would change."},
		{"{hosts: all, tasks: [debug: {}]}", "--tags unknown", "5 hosts: 5 not run."},
		{"{hosts: all, tasks: [debug: {}, meta: end_play, fail: {}]}", "", "5 hosts: 5 ok."},
		{"{hosts: all, tasks: [debug: {}, meta: unknown]}", "", "Stopped by an error. 5 hosts: 5 incomplete."},
	} {
		l.File("site.yml", "["+c.plays+"]")
		wantEnding(t, c.plays, onTerminal(l, "exec ./volant playbook site.yml "+c.args), c.want+"\n")
		wantEnding(t, "the record of "+c.plays, onTerminal(l, "./volant runs show last"), c.want+"\n")
	}
}

func TestChangesOfARescuedLoopAreReported(t *testing.T) {
	t.Parallel()
	l := summaryProject(t)
	l.File("site.yml", `
- hosts: web1,web2
  tasks:
    - block: [{name: Try, debug: {}, loop: [web1, other], changed_when: true, failed_when: item != inventory_hostname}]
      rescue: [debug: {}]
`)
	const totals = "2 hosts: 1 ok, 1 changed."
	l.Want(onTerminal(l, "exec ./volant playbook site.yml"), 0, 0, totals, "web1                       : ok=1    changed=0")
	l.Want(onTerminal(l, "./volant runs show last"), 0, 0, totals, "CHANGED\n  Try on web1 (")
	l.Want(onTerminal(l, "./volant runs --changed --csv"), 0, 0, ",changed,", "site.yml,2,1,0,0")
}

func TestPipedReportSeparatesRescuedErrors(t *testing.T) {
	t.Parallel()
	l := summaryProject(t)
	l.File("site.yml", "- {hosts: web2, tasks: [{block: [{name: Try, fail: {}}], rescue: [{name: Break, fail: {}}]}]}")
	out := onTerminal(l, "./volant playbook site.yml >output; ./volant runs show last | cat")
	l.Want(out, 0, 0, "\nFAILED\n  Break on web2", "\nRESCUED OR IGNORED\n  Try on web2")
}

func TestProgressCountsQueuedHostsAndAnInterruptKeepsResults(t *testing.T) {
	t.Parallel()
	l := summaryProject(t)
	l.File("first.yml", "- {hosts: web1, tasks: []}")
	l.File("site.yml", `- {hosts: all, tasks: [{name: Wait, command: "sleep {{ 0 if inventory_hostname == 'web1' else 600 }}", throttle: 3}]}`)
	cmd := exec.Command("./volant", "playbook", "--grouped", "first.yml", "site.yml")
	cmd.Env, cmd.Dir = l.Env, l.Home
	out, code := harness.Typed(t, cmd, "waiting for web[2:4]  [Wait]", "\x03")
	l.Want(out, code, 99, "1 of 5 hosts done", "TASK [Wait]   changed 1\n  changed  web1\n")
	const want = "incomplete  web[1:4]\nnot run     web5\nInterrupted. 5 hosts: 1 not run, 4 incomplete.\n"
	wantEnding(t, "the run", varying.ReplaceAllString(out, ""), want)
	wantEnding(t, "its record", onTerminal(l, "./volant runs show last"), want)
}

func TestProgressIsFixedUnderAnsibleNamesAndConfiguredCallbacks(t *testing.T) {
	t.Parallel()
	l := summaryProject(t)
	l.File("site.yml", `- {hosts: all, tasks: [{command: sleep 600, throttle: 4}]}`)
	for _, line := range []string{"exec ./ansible-playbook site.yml", "ANSIBLE_STDOUT_CALLBACK=default exec ./volant playbook site.yml"} {
		cmd := exec.Command("/bin/sh", "-c", line)
		cmd.Env, cmd.Dir = l.Env, l.Home
		out, code := harness.Typed(t, cmd, " s, waiting for web1, web2, web3 and 1 more", "\x03")
		l.Want(out, code, 99, "0 of 4 hosts done after ")
	}
}

func TestShowSeparatesARescuedErrorFromALaterFailure(t *testing.T) {
	t.Parallel()
	l := summaryProject(t)
	l.File("site.yml", "- {hosts: web2, tasks: [{block: [{fail: {msg: broken}, loop: [1]}], rescue: [debug: {}]}, fail: {msg: later}]}")
	got := onTerminal(l, "./volant playbook site.yml >log; ./volant runs show last")
	if want := regexp.MustCompile(`RESCUED OR IGNORED\n.*\n +broken\s+FAILED\n.*\n +later\n`); !want.MatchString(got) {
		t.Errorf("expected a match for %s, got\n%s", want, got)
	}
}

func TestGroupedOutputShowsEqualResultsOnce(t *testing.T) {
	t.Parallel()
	l := summaryProject(t)
	l.File("motd", "old\n")
	l.File("motd.j2", "new\n")
	l.File("site.yml", `
- hosts: all
  strategy: "{{ how }}"
  tasks:
    - template: {src: motd.j2, dest: ./motd}
    - {copy: {content: secret, dest: ./motd}, no_log: true}
    - {debug: {msg: "{{ item }}"}, loop: [secret], no_log: true}
    - {debug: {msg: "\e[2J{{ item }}"}, loop: [a, b]}
    - block: [fail: {msg: "no disk in {{ inventory_hostname }}"}]
      rescue: [`+failOnWeb2+`]
`)
	const want = `
      @@ -1 +1 @@
      -old
      +new
TASK [copy]   would change 5
  would change  web[1:5]
TASK [debug]   ok 5
TASK [debug]   ok 5
  ok       web[1:5]:
      (item=a) ?[2Ja
      (item=b) ?[2Jb
TASK [fail]   rescued 5
  rescued  web[1:5]: no disk in HOST
TASK [fail]   skipped 4   failed 1
  failed   web2: broken

failed   web2  [fail]  broken
5 hosts (check mode): 4 would change, 1 failed. Errors rescued on 5 hosts.
`
	for _, line := range []string{
		"./volant playbook site.yml -CD -e how=linear --grouped",
		"./volant runs log last --grouped",
		"ANSIBLE_STDOUT_CALLBACK=volant.grouped ./volant playbook site.yml -CD -e how=free",
		"./volant runs follow --grouped",
	} {
		out := onTerminal(l, line+" 2>/dev/null | cat")
		wantEnding(t, line, out, want)
		if n := strings.Count(out, "+new"); n != 1 {
			t.Errorf("%s: expected the diff once, got it %d times:\n%s", line, n, out)
		}
	}
	wantEnding(t, "adhoc", onTerminal(l, "./volant adhoc all -a 'echo hi' --grouped"), "  changed  web[1:5]: hi\n\n5 hosts: 5 changed.\n")
}
