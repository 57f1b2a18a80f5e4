package extensions

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// gateLab is a host and a project whose become plugins run the program testdata/become/gate.
func gateLab(t *testing.T) *harness.Lab {
	t.Helper()
	l := harness.BecomeLab(t, "1")
	if err := os.CopyFS(l.Home, os.DirFS("testdata/become")); err != nil {
		t.Fatal(err)
	}
	l.File("ansible.cfg", "[defaults]\nbecome_password_file = "+l.File("password", "open-sesame")+"\ninventory = "+l.Inventory()+
		"\n[ssh_connection]\npipelining = true\nusetty = false\nssh_args = -o ControlMaster=no\n[gate]\nrealm = from-ini\n")
	// gate changes no user, so ansible-core cannot give files to one.
	l.Env = append(l.Env, "GATE_EXE="+filepath.Join(l.Home, "gate"), "ANSIBLE_ADMIN_USERS=keeper,keyword")
	return l
}

// TestBecomePlugins: become plugins of a project, a role and a collection give the results
// that they give with ansible-core.
func TestBecomePlugins(t *testing.T) {
	testneed.Programs(t, "ssh")
	l := gateLab(t)
	const want = "RESULTS encoded,from-ini,of-h1,variable,replaced keeper keyword / Task failed: Incorrect gate password / Task failed: Missing gate password"
	out, code := l.Run(time.Minute, filepath.Join(harness.Reference(t), "bin", "ansible-playbook"), "site.yml")
	l.Want(out, code, 0, want)
	out, code = l.Run(time.Minute, "volant", "playbook", "site.yml", "-vvvv")
	l.Want(out, code, 0, want)
	if strings.Contains(out, "open-sesame") || strings.Contains(out, "'encoded'") {
		t.Errorf("the password is shown, or the role's plugin is warned of:\n%s", out)
	}

	out, code = l.Playbook(`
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
	l.Want(out, code, 0, "it puts the password on the command line", "could not find matching plugin: 'absent'", "gate_realm was named by a managed host")
}

// TestConsoleKeepsConnections: the tasks of a console share a session. A worker that needed a
// password lives as long as its session. Each task still runs for itself.
func TestConsoleKeepsConnections(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
	testneed.Programs(t, "sudo")
	l := harness.BecomeLab(t, "1")
	l.Env = append(l.Env, "ANSIBLE_BECOME_ALLOW_SAME_USER=1", "ANSIBLE_BECOME_PASS=unused", "ANSIBLE_INVENTORY="+l.Inventory())
	pids := filepath.Join(l.Home, "pids")
	l.File("input", strings.Repeat("!echo $PPID >> "+pids+"\n", 3))
	out, code := l.Run(time.Minute, "/bin/sh", "-c", `"$0" console -b < input`, filepath.Join(l.Bin, "volant"))
	l.Want(out, code, 0)
	text, _ := os.ReadFile(pids)
	if got := strings.Fields(string(text)); len(got) != 3 || got[0] != got[1] || got[0] != got[2] {
		t.Errorf("the workers of three tasks: %q\n%s", got, out)
	}
}

func TestConsoleKeepsFacts(t *testing.T) {
	l := gateLab(t)
	l.File("input", "set_fact a=kept\nsetup gather_subset=!all\ndebug msg={{a}}-{{ansible_system}}\n")
	out, code := l.Run(time.Minute, "/bin/sh", "-c", `"$0" console < input`, filepath.Join(l.Bin, "volant"))
	l.Want(out, code, 0, "kept-Linux")
}

func TestLocalBecomeRunsInPlaybookDirectory(t *testing.T) {
	l := gateLab(t)
	book := l.File("roles/local.yml", "[{hosts: localhost, gather_facts: false, tasks: [{shell: 'echo $GATE_USER in ${PWD##*/}'}]}]")
	l.Env = append(l.Env, "ANSIBLE_COLLECTIONS_PATH="+filepath.Join(l.Home, "collections"))
	out, code := l.Run(time.Minute, "volant", "playbook", "-v", "-b", "--become-method=acme.tools.gate", book)
	l.Want(out, code, 0, "keeper in roles")
}
