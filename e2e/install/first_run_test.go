package install

import (
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/e2e/harness"
)

// withoutCore is a lab whose controller has no ansible-core, and nothing but
// volant.
func withoutCore(t *testing.T) *harness.Lab {
	t.Helper()
	places := []string{"/var/lib/volant/ansible-core"}
	if u, err := user.Current(); err == nil {
		places = append(places, filepath.Join(u.HomeDir, ".local/share/volant/ansible-core"))
	}
	for _, p := range places {
		if _, err := os.Stat(p); err == nil {
			t.Skipf("ansible-core is in %s", p)
		}
	}
	l := harness.NewLab(t, "process", "2")
	program, err := os.ReadFile(filepath.Join(l.Bin, "volant"))
	if err != nil {
		t.Fatal(err)
	}
	path := l.File("bin/volant", string(program)) // beside the original there may be an ansible-core
	if err := os.Chmod(path, 0o755); err != nil {
		t.Fatal(err)
	}
	l.Env = append(l.Env, "VOLANT_ANSIBLE_CORE=", "PATH="+filepath.Dir(path))
	return l
}

// TestFirstRun: without an ansible-core on the controller a run says first how to
// get one. What is native works, facts among it; what is not is refused before
// anything ran.
func TestFirstRun(t *testing.T) {
	l := withoutCore(t)
	volant := filepath.Join(l.Home, "bin", "volant")
	ran := filepath.Join(l.Home, "ran")
	native := l.File("native.yml", `
- hosts: all
  tasks:
    - command: touch `+ran+`
    - assert: {that: "ansible_facts.python_version is version('3.0', '>')"}
`)
	other := l.File("other.yml", "- hosts: all\n  tasks:\n    - command: touch "+ran+"\n    - expect: {command: passwd, responses: {}}\n")
	for _, c := range []struct {
		site string
		code int
		want string
	}{{other, 4, "The action 'expect' cannot run here"}, {native, 0, "failed=0"}} {
		out, code := l.Run(time.Minute, volant, "playbook", "-i", l.Inventory(), c.site)
		l.Want(out, code, c.code, c.want)
		if first, _, _ := strings.Cut(out, "\n"); !strings.Contains(first, "`volant setup`") {
			t.Errorf("the first message is %q", first)
		}
		if _, err := os.Stat(ran); (err == nil) != (c.code == 0) {
			t.Errorf("%s: %v", c.site, err)
		}
	}
	if out, _ := l.Run(time.Minute, volant, "playbook", "-i", l.Inventory(), "--list-tasks", native); strings.Contains(out, "volant setup") {
		t.Errorf("a listing needs no ansible-core: %s", out)
	}
}

// TestFirstRunOffersSetup: on a terminal the user is asked.
func TestFirstRunOffersSetup(t *testing.T) {
	l := withoutCore(t)
	user, program := harness.TerminalPair(t)
	site := l.File("site.yml", "- hosts: all\n  gather_facts: false\n  tasks: [{ping: }]\n")
	cmd := exec.Command(filepath.Join(l.Home, "bin", "volant"), "playbook", "-i", l.Inventory(), site)
	cmd.Env, cmd.Dir = l.Env, l.Home
	cmd.Stdin, cmd.Stdout, cmd.Stderr = program, program, program
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	late := time.AfterFunc(harness.Patience*time.Minute, func() { _ = cmd.Process.Kill() })
	defer late.Stop()
	_ = program.Close() // so that reading ends with the command
	shown, answered := "", false
	b := make([]byte, 4096)
	for {
		n, err := user.Read(b)
		shown += string(b[:n])
		if err != nil {
			break
		}
		if !answered && strings.Contains(shown, "a private copy of ansible-core 2.19? [Y/n]:") {
			answered = true
			if _, err := user.WriteString("no\n"); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := cmd.Wait(); err != nil || !answered || !strings.Contains(shown, "failed=0") {
		t.Errorf("%v\n%s", err, shown)
	}
}
