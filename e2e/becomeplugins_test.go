package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/internal/testneed"
)

// gateLab is a host and a project whose become plugins run the program testdata/become/gate.
func gateLab(t *testing.T) *lab {
	t.Helper()
	l := becomeLab(t, "1")
	if err := os.CopyFS(l.home, os.DirFS("testdata/become")); err != nil {
		t.Fatal(err)
	}
	l.file("ansible.cfg", "[defaults]\nbecome_password_file = "+l.file("password", "open-sesame")+"\ninventory = "+l.inventory()+
		"\n[ssh_connection]\npipelining = true\nusetty = false\nssh_args = -o ControlMaster=no\n[gate]\nrealm = from-ini\n")
	// gate changes no user, so ansible-core cannot give files to one.
	l.env = append(l.env, "GATE_EXE="+filepath.Join(l.home, "gate"), "ANSIBLE_ADMIN_USERS=keeper,keyword")
	return l
}

// TestBecomePlugins: become plugins of a project, a role and a collection give the results
// that they give with ansible-core.
func TestBecomePlugins(t *testing.T) {
	testneed.Programs(t, "ssh")
	l := gateLab(t)
	const want = "RESULTS encoded,from-ini,of-h1,variable,replaced keeper keyword / Task failed: Incorrect gate password / Task failed: Missing gate password"
	out, code := l.run(time.Minute, filepath.Join(reference(t), "bin", "ansible-playbook"), "site.yml")
	l.want(out, code, 0, want)
	out, code = l.run(time.Minute, "volant", "playbook", "site.yml", "-vvvv")
	l.want(out, code, 0, want)
	if strings.Contains(out, "open-sesame") || strings.Contains(out, "'encoded'") {
		t.Errorf("the password is shown, or the role's plugin is warned of:\n%s", out)
	}

	out, code = l.playbook(`
- hosts: all
  gather_facts: false
  become: true
  become_method: acme.tools.gate
  tasks:
    - {command: printenv GATE_PID, register: first}
    - {command: printenv GATE_PID, register: second, failed_when: first.stdout == second.stdout}
    - {ping: , become_method: careless, ignore_errors: true}
    - {ping: , become_method: absent, ignore_errors: true}
    - {ping: , delegate_to: localhost}
    - {ping: , connection: local, vars: {gate_realm: "{{ first.stdout }}"}, ignore_errors: true}
`)
	l.want(out, code, 0, "it puts the password on the command line", "could not find matching plugin: 'absent'", "gate_realm was named by a managed host")
}

// TestConsoleKeepsConnections: the tasks of a console share a session. A worker that needed a
// password lives as long as its session. Each task still runs for itself.
func TestConsoleKeepsConnections(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
	testneed.Programs(t, "sudo")
	l := becomeLab(t, "1")
	l.env = append(l.env, "ANSIBLE_BECOME_ALLOW_SAME_USER=1", "ANSIBLE_BECOME_PASS=unused", "ANSIBLE_INVENTORY="+l.inventory())
	pids := filepath.Join(l.home, "pids")
	l.file("input", strings.Repeat("!echo $PPID >> "+pids+"\n", 3))
	out, code := l.run(time.Minute, "/bin/sh", "-c", `"$0" console -b < input`, filepath.Join(l.bin, "volant"))
	l.want(out, code, 0)
	text, _ := os.ReadFile(pids)
	if got := strings.Fields(string(text)); len(got) != 3 || got[0] != got[1] || got[0] != got[2] {
		t.Errorf("the workers of three tasks: %q\n%s", got, out)
	}
}

func TestConsoleKeepsFacts(t *testing.T) {
	l := gateLab(t)
	l.file("input", "set_fact a=kept\nsetup gather_subset=!all\ndebug msg={{a}}-{{ansible_system}}\n")
	out, code := l.run(time.Minute, "/bin/sh", "-c", `"$0" console < input`, filepath.Join(l.bin, "volant"))
	l.want(out, code, 0, "kept-Linux")
}

func TestLocalBecomeRunsInPlaybookDirectory(t *testing.T) {
	l := gateLab(t)
	book := l.file("roles/local.yml", "[{hosts: localhost, gather_facts: false, tasks: [{shell: 'echo $GATE_USER in ${PWD##*/}'}]}]")
	l.env = append(l.env, "ANSIBLE_COLLECTIONS_PATH="+filepath.Join(l.home, "collections"))
	out, code := l.run(time.Minute, "volant", "playbook", "-v", "-b", "--become-method=acme.tools.gate", book)
	l.want(out, code, 0, "keeper in roles")
}
