//go:build portable

// Package portable tests the controller as it is built for macOS. `scripts/test.sh portable`
// builds that program for Linux and names it in VOLANT_BIN.
package portable

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

func volant(l *harness.Lab, code int, args string, texts ...string) {
	l.T.Helper()
	out, got := l.Run(time.Minute, "volant", strings.Fields(args)...)
	l.Want(out, got, code, texts...)
}

func TestServerRequiresLinux(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{"volant.yml": "jobs:\n  site:\n    playbook: site.yml\n", "site.yml": "- hosts: all\n"})
	volant(l, 2, "serve", "volant serve requires Linux")
	volant(l, 2, "serve backup file", "volant serve requires Linux")
	volant(l, 2, "agent enrol", "volant agent enroll requires Linux")
	volant(l, 0, "serve check", "1 job")
	volant(l, 0, "completion zsh", "playbook")
}

func TestRemoteHostsVaultAndRuns(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "2")
	l.File("password", "sesame\n")
	l.File("secret.yml", "word: swordfish\n")
	volant(l, 0, "vault encrypt --vault-password-file password secret.yml")
	out, code := l.Playbook(`
- hosts: all
  vars_files: [secret.yml]
  tasks:
    - copy: {content: "{{ word }}", dest: ./file}
    - {command: cat file, register: got}
    - assert: {that: got.stdout == 'swordfish'}
`, "--vault-password-file", "password")
	l.Want(out, code, 0, "ok=4")
	volant(l, 0, "runs", "site.yml")
	volant(l, 0, "runs show last", "copy on h1, h2")
	volant(l, 0, "adhoc all -m ping -i "+l.Inventory(), "pong")
	volant(l, 0, "adhoc localhost -m ping", "pong")
}

func TestPoolAtLongPath(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	state, metrics := filepath.Join(l.Home, strings.Repeat("s", 120)), filepath.Join(l.Home, "run.prom")
	l.Env = append(l.Env, "VOLANT_KEEP_CONNECTIONS=1m", "VOLANT_STATE_DIR="+state, "VOLANT_METRICS_FILE="+metrics)
	key, err := os.ReadFile(filepath.Join(l.Dir, "keys", "id.pub"))
	if err != nil {
		t.Fatal(err)
	}
	out, code := l.Exec("h1", "mkdir -p ~/.ssh && echo '"+string(key)+"' > ~/.ssh/authorized_keys")
	l.Want(out, code, 0)
	pooled := regexp.MustCompile(`(?m)^volant_run_connects\{.*way="pool".*\} 1$`)
	testwait.Until(t, "a pooled connection", func() bool {
		volant(l, 0, "adhoc all -m ping -i "+l.Inventory(), "pong")
		text, _ := os.ReadFile(metrics)
		return pooled.Match(text)
	})
	volant(l, 0, "agent uninstall all -i "+l.Inventory())
	testwait.Until(t, "the end of the pool", func() bool {
		sockets, _ := filepath.Glob(filepath.Join(state, "pool*.sock"))
		return len(sockets) == 0
	})
}

func TestResumeSkipsFinishedTasks(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	log, waiting, proceed := filepath.Join(l.Home, "log"), filepath.Join(l.Home, "waiting"), filepath.Join(l.Home, "proceed")
	site := l.File("site.yml", `
- hosts: all
  gather_facts: false
  tasks:
    - shell: echo remote >> `+log+`
    - {shell: echo local >> `+log+`, delegate_to: localhost}
    - shell: touch `+waiting+`; [ -e `+proceed+` ] || exec sleep 600
    - shell: echo last >> `+log+`
`)
	out, code := l.Interrupted(func() bool { return harness.Exists(waiting) }, "playbook", "-i", l.Inventory(), site)
	l.Want(out, code, 99)
	l.File("proceed", "")
	volant(l, 0, "playbook --resume last", "failed=0")
	if got, _ := os.ReadFile(log); string(got) != "remote\nlocal\nlast\n" {
		t.Errorf("expected every task to run once, got %q", got)
	}
}
