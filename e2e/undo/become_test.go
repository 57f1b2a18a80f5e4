package undo

import (
	"os"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// TestBecomeUsers undoes a run whose logins and become users are in no inventory, and which
// granted the access that its undo uses.
func TestBecomeUsers(t *testing.T) {
	l := harness.ParallelHost(t)
	password, err := os.ReadFile(l.Dir + "/ops.password")
	if err != nil {
		t.Fatal(err)
	}
	onHost := func(cmd, want string) {
		t.Helper()
		if out, _ := l.Exec("h1", cmd); strings.TrimSpace(out) != want {
			t.Fatalf("expected %s to print %q, got %q", cmd, want, out)
		}
	}
	l.File("users.yml", "app: deploy\nansible_become_password: "+harness.Quoted(strings.TrimSpace(string(password)))+"\n")
	run := applyPlay(l, `
- hosts: all
  gather_facts: false
  vars: {ansible_user: ops}
  vars_files: [users.yml]
  become: true
  tasks:
    - file: {path: /srv/app, state: directory, owner: deploy}
    - name: Write as the application
      copy: {dest: /srv/app/conf, content: "one\n"}
      become_user: "{{ app }}"
    - lineinfile: {path: /srv/app/conf, line: two}
    - copy: {dest: /srv/app/other, content: "one\n"}
      become_user: "{{ app }}"
    - copy: {dest: ~/login, content: "one\n"}
      become: false
`)
	wantVolant(l, "blame h1 /srv/app/other", 0, run)
	wantVolant(l, "undo last --check", 0, "undone: h1")
	if err := os.Rename(l.Home+"/users.yml", l.Home+"/moved.yml"); err != nil {
		t.Fatal(err)
	}
	wantVolant(l, "undo last", 2, "left alone: h1", "cannot be reversed: undo data", "-K")
	onHost("cat /srv/app/conf /home/ops/login", "one\ntwo\none")
	wantVolant(l, "undo last -e @moved.yml", 0, run, "undone: h1")
	onHost("ls -d /srv/app /home/ops/login 2>/dev/null", "")

	// The undo removes a user, whose store has a part of what reverses the undo.
	applyPlay(l, `
- hosts: all
  gather_facts: false
  become: true
  tasks:
    - user: {name: app}
    - copy: {dest: /home/app/conf, content: "one\n"}
      become_user: app
`)
	out := wantVolant(l, "undo last", 0)
	onHost("getent passwd app; ls /home/app 2>/dev/null", "")
	wantVolant(l, printed(l, out, "To reverse this undo"), 0)
	onHost("id -un app; cat /home/app/conf", "app\none")

	// The undo needs no password only until it has removed this file.
	started := "systemctl show -P InvocationID ssh"
	run = applyPlay(l, `
- hosts: all
  gather_facts: false
  vars: {ansible_user: ops}
  become: true
  tasks:
    - copy: {dest: /etc/sudoers.d/zz, content: "ops ALL=(ALL) NOPASSWD: ALL\n", mode: "0440"}
    - service: {name: ssh, state: restarted}
`, "--become-password-file", l.File("password", string(password)))
	before, _ := l.Exec("h1", started)
	if err := os.Remove(l.Home + "/password"); err != nil {
		t.Fatal(err)
	}
	wantVolant(l, "undo "+run, 0, "restarted     service ssh")
	onHost("ls /etc/sudoers.d/zz 2>/dev/null", "")
	if after, _ := l.Exec("h1", started); after == before {
		t.Error("expected the undo to restart sshd")
	}
}
