package agent

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// TestUsersChangeAfterUse: idle workers do not prevent a module or a command from removing or
// changing their user, whether tasks became that user or logged in as it. Volant leaves no files in
// the user's home.
func TestUsersChangeAfterUse(t *testing.T) {
	l := harness.ParallelHost(t)
	l.File("library/mine.py", "from ansible.module_utils.basic import AnsibleModule\nAnsibleModule({}).exit_json()\n")
	l.File("use.yml", `
- shell: id {{ who }} 2>/dev/null || useradd -m -s /bin/bash {{ who }}; install -d -o {{ who }} /home/{{ who }}/.ssh; cp ~deploy/.ssh/authorized_keys /home/{{ who }}/.ssh/; chown {{ who }} /home/{{ who }}/.ssh/*
  args: {executable: /bin/bash}
  become: true
- {ping: , become: true, become_user: "{{ who }}"}
- {mine: , become: true, become_user: "{{ who }}"}
- shell: cd /home/{{ who }} && find . -newer .ssh/authorized_keys -name "*volant*"
  become: true
  register: left
- assert: {that: not left.stdout}
- block: [{ping: }, {mine: }]
  when: login
  vars: {ansible_user: "{{ who }}"}
`)
	ways := []string{
		"user: {name: w0, state: absent, remove: true}",
		"user: {name: w1, uid: 4001}",
		"user: {name: w2, home: /home/moved, move_home: true}",
		"command: userdel -r w3",
		"shell: id && usermod -l renamed w4",
		"python_user: {name: w5, state: absent}",
		"python_user: {name: w6, uid: 4006}",
		"script: offboard w7",
	}
	l.File("offboard", "#!/bin/sh\nuserdel -r \"$1\"\n")
	l.File("library/python_user.py", `
from ansible.module_utils.basic import AnsibleModule
m = AnsibleModule(dict(name={}, uid={}, state={}))
p = m.params
m.run_command(['usermod', '-u', p['uid'], p['name']] if p['uid'] else ['userdel', p['name']], check_rc=True)
m.exit_json(changed=True)
`)
	for _, login := range []string{"false", "true"} {
		var b strings.Builder
		b.WriteString("- hosts: all\n  gather_facts: false\n  tasks:\n")
		for i, way := range ways {
			fmt.Fprintf(&b, "    - {include_tasks: use.yml, vars: {who: w%d, login: %s}}\n    - %s\n      become: true\n", i, login, way)
		}
		if login == "true" { // their agent made way, which is no uninstall that the run has to respect
			b.WriteString("    - {ping: , vars: {ansible_user: w1}}\n    - {command: userdel -r w1, become: true}\n")
		}
		out, code := l.Run(5*time.Minute, "volant", "playbook", "-i", l.Inventory(), l.File("site.yml", b.String()))
		l.Want(out, code, 0, "failed=0", "unreachable=0")
		if out, code := l.Exec("h1", "for u in w1 w2 renamed w6; do userdel $u; done; groupdel w4; rm -rf /home/w* /home/moved; getent passwd | grep ^w[0-9]"); code != 1 {
			t.Fatalf("still there: %s", out)
		}
	}
}

func TestUndoDataOfABecomeUserOutlastsANewUID(t *testing.T) {
	l := harness.ParallelHost(t)
	hostOutput(t, l, "useradd -m -u 4300 app && useradd old && install -d -o app /srv/app && echo old >/srv/app/note && chown app: /srv/app/note")
	for _, command := range []string{"usermod -u 4400 app && usermod -u 4300 app", "usermod -u 4400 app && usermod -u 4300 app && userdel old"} {
		out, code := l.Playbook("- {hosts: all, gather_facts: false, become: true, become_user: app, tasks: [copy: {dest: /srv/app/note, content: new}]}")
		l.Want(out, code, 0, "changed=1")
		out, code = newOperator(l, "root").Run(time.Minute, "volant", "adhoc", "-i", filepath.Join(l.Dir, "inventory-root.ini"), "all", "-m", "shell", "-a", command)
		l.Want(out, code, 0)

		out, code = l.Run(time.Minute, "volant", "undo", "last")
		l.Want(out, code, 0)
		if got := strings.TrimSpace(hostOutput(t, l, "cat /srv/app/note")); got != "old" {
			t.Fatalf("after %s: expected the old content, got %q", command, got)
		}
	}
}

// These commands stop the login's agent, which they would otherwise find or fail for.
func TestUndoDataOutlastsCommandsAboutItsLogin(t *testing.T) {
	l := harness.ParallelHost(t)
	hostOutput(t, l, "echo old >/srv/note && chown deploy: /srv /srv/note")
	for _, command := range []string{"loginctl user-status deploy; true", "usermod -u 4200 deploy && usermod -u 1000 deploy", "usermod -md /home/moved deploy"} {
		out, code := l.Playbook("- {hosts: all, gather_facts: false, tasks: [copy: {dest: /srv/note, content: new}]}")
		l.Want(out, code, 0, "changed=1")
		out, code = newOperator(l, "root").Run(time.Minute, "volant", "adhoc", "-i", filepath.Join(l.Dir, "inventory-root.ini"), "all", "-m", "shell", "-a", command)
		l.Want(out, code, 0)

		out, code = l.Run(time.Minute, "volant", "undo", "last")
		l.Want(out, code, 0)
		if got := strings.TrimSpace(hostOutput(t, l, "cat /srv/note")); got != "old" {
			t.Fatalf("after %s: expected the old content, got %q", command, got)
		}
	}
}
