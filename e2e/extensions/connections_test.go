package extensions

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// volatileTimes matches values that differ between runs.
var volatileTimes = regexp.MustCompile(`"(delta|end|start)": "[^"]*"`)

// TestConnectionPluginsMatchCore: one run has hosts with an agent and hosts that use a connection plugin of
// ansible-core or of the project. The output for the latter matches ansible-core's.
func TestConnectionPluginsMatchCore(t *testing.T) {
	core := harness.Reference(t)
	l := harness.NewLab(t, "process", "1")
	project := filepath.Join(l.Home, "project")
	if err := os.CopyFS(project, os.DirFS("testdata/elsewhere")); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(filepath.Join(project, "docker"), 0o755); err != nil { //nolint:gosec // it is run
		t.Fatal(err)
	}
	python := filepath.Join(core, "bin", "python3")
	devices := l.File("devices.ini", "[devices]\nsw1 ansible_connection=mine mine_greeting='hello {{ inventory_hostname }}' ansible_host=10.0.0.1\n"+
		"sw2 ansible_connection=mine ansible_host=away\n[devices:vars]\nansible_python_interpreter="+python+"\n")
	site := filepath.Join(project, "site.yml")
	env := append(slices.Clone(l.Env), "ANSIBLE_FORCE_COLOR=0")
	lines := func(program ...string) []string {
		t.Helper()
		_ = os.Remove(filepath.Join(project, "sw1.txt"))
		out, _ := l.RunEnv(env, 3*time.Minute, program[0], append(program[1:], "-i", devices, site)...)
		return strings.Split(volatileTimes.ReplaceAllString(out, "$1"), "\n")
	}
	want, got := lines(filepath.Join(core, "bin", "ansible-playbook")), lines("volant", "playbook")
	slices.Sort(want) // hosts answer in any order
	slices.Sort(got)
	if !slices.Equal(want, got) {
		t.Errorf("ansible-core:\n%s\nvolant:\n%s", strings.Join(want, "\n"), strings.Join(got, "\n"))
	}

	mixed := l.File("mixed.yml", "- hosts: all:!sw2\n  gather_facts: false\n  tasks:\n    - command: echo here\n      register: r\n    - assert: {that: r.stdout == 'here'}\n")
	more := l.File("more.ini", "box ansible_connection=docker ansible_python_interpreter="+python+"\n")
	env = append(env, "PATH="+project+":"+os.Getenv("PATH"), "ANSIBLE_CONNECTION_PLUGINS="+filepath.Join(project, "connection_plugins"))
	out, code := l.RunEnv(env, 3*time.Minute, "volant", "playbook", "-i", l.Inventory(), "-i", devices, "-i", more, mixed)
	l.Want(out, code, 0, "changed: [h1]", "changed: [sw1]", "changed: [box]")
}

// TestAgentlessHostUsesSSHPlugin: a host with volant_agent=none is reached by ansible-core's ssh plugin. Its
// tasks find encrypted files of their role, and its answers are untrusted.
func TestAgentlessHostUsesSSHPlugin(t *testing.T) {
	testneed.Programs(t, "ssh")
	l := harness.NewLab(t, "process", "1")
	l.File("ansible.cfg", "[defaults]\nvault_password_file = "+l.File("password", "of-the-vault")+"\n[ssh_connection]\nssh_args = -o ControlMaster=no\nusetty = false\ntransfer_method = piped\n")
	out, code := l.Run(time.Minute, "volant", "vault", "encrypt", l.File("roles/r/files/say.sh", "#!/bin/sh\nprintf %s "+l.File("private", "not for hosts")))
	l.Want(out, code, 0)
	l.File("roles/r/tasks/main.yml", "- {script: say.sh, register: said}\n- meta: reset_connection\n- debug: {msg: \"{{ lookup('file', said.stdout) }}\"}\n")
	out, code = l.Playbook("- {hosts: all, gather_facts: false, vars: {volant_agent: none}, roles: [r]}\n")
	l.Want(out, code, 2, "changed: [h1]", "named by a managed host")
	if out, code := l.Exec("h1", "test ! -e ~/.local/share/volant-agent"); code != 0 {
		t.Errorf("an agent was installed: %s", out)
	}
}

// TestAgentlessDelegate: a delegate is reached with its own login, not with that of the task's host.
func TestAgentlessDelegate(t *testing.T) {
	testneed.Programs(t, "ssh")
	l := harness.NewLab(t, "process", "1")
	l.File("ansible.cfg", "[ssh_connection]\nssh_args = -o ControlMaster=no\nusetty = false\n")
	hosts := l.File("other.ini", "h1 volant_agent=none\nother ansible_ssh_executable=/bin/false\n")
	site := l.File("site.yml", "- {hosts: other, gather_facts: false, tasks: [{raw: 'true', delegate_to: h1}]}\n")
	out, code := l.Run(time.Minute, "volant", "playbook", "-i", l.Inventory(), "-i", hosts, site)
	l.Want(out, code, 0, "changed: [other -> h1")
}

func TestResumeDoesNotRepeatATaskWithoutAnAgent(t *testing.T) {
	testneed.Programs(t, "ssh")
	l := harness.NewLab(t, "process", "1")
	l.File("ansible.cfg", "[ssh_connection]\nssh_args = -o ControlMaster=no\nusetty = false\npipelining = true\n")
	log, waiting, proceed := filepath.Join(l.Home, "log"), filepath.Join(l.Home, "waiting"), filepath.Join(l.Home, "proceed")
	site := l.File("site.yml", `
- hosts: all
  gather_facts: false
  vars: {volant_agent: none}
  tasks:
    - raw: echo first >> `+log+`
    - raw: echo migrate >> `+log+`; touch `+waiting+`; timeout 60 sh -c 'until [ -e `+proceed+` ]; do sleep 0.1; done'
`)
	out, code := l.Interrupted(func() bool { return harness.Exists(waiting) }, "playbook", "-i", l.Inventory(), site)
	l.Want(out, code, 99)
	l.File("proceed", "")
	out, code = l.Run(time.Minute, "volant", "playbook", "--resume", "last")
	l.Want(out, code, 2, "may or may not have completed")
	if got, _ := os.ReadFile(log); string(got) != "first\nmigrate\n" {
		t.Errorf("expected each task to run once, got %q", got)
	}
}
