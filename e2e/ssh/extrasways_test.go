package ssh

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/testkit/testwait"
)

// waysPlay shows what a host and a delegate get. Only the delegate has a port forward.
const waysPlay = `
- hosts: h1
  gather_facts: false
  become: false
  tasks:
    - shell: &show echo "$LC_SENT,$LC_SET,$(ssh-add -l 2>&1 | grep -o lent)"
      register: own
    - {shell: *show, register: other, delegate_to: h2}
    - debug: {msg: "[{{ own.stdout }} {{ other.stdout }}]"}
    - {wait_for: {port: "{{ forwarded }}", timeout: 10}, delegate_to: h2}
`

var bothPooled = regexp.MustCompile(`(?m)^volant_run_connects\{.*way="pool".* 2$`)

// waysBench runs waysPlay with a new value of the sent variable each time.
type waysBench struct {
	*harness.Lab
	port, runs int
	key        string // what ssh-add lists
}

// newWaysBench gives both hosts the options, and the delegate a forward in the direction -L or -R.
func newWaysBench(l *harness.Lab, options, direction, key string) *waysBench {
	b := &waysBench{Lab: l, port: freeport.Address(l.T).Port, key: key}
	const vars = "ansible_ssh_extra_args: '%s -o SendEnv=LC_SENT -o SetEnv=LC_SET=%s'\n"
	l.File("host_vars/h1.yml", fmt.Sprintf(vars, options, "h1"))
	l.File("host_vars/h2.yml", fmt.Sprintf(vars, fmt.Sprintf("%s %s %d:%s", options, direction, b.port, webServer(l.T)), "h2"))
	return b
}

func (b *waysBench) run(runner string, env ...string) {
	b.T.Helper()
	b.runs++
	out, code := playBy(b.Lab, runner, waysPlay, append(env, fmt.Sprint("LC_SENT=", b.runs)), "-e", fmt.Sprint("forwarded=", b.port))
	b.Want(out, code, 0, fmt.Sprintf("[%d,h1,%s %[1]d,h2,%[2]s]", b.runs, b.key))
	wantFree(b.T, b.port)
}

// runPooled repeats the run until it has both connections from the pool.
func (b *waysBench) runPooled(runner string, env ...string) {
	b.T.Helper()
	file := filepath.Join(b.Home, "ways.prom")
	testwait.Until(b.T, "pooled connections", func() bool {
		b.run(runner, slices.Concat(env, []string{"VOLANT_KEEP_CONNECTIONS=5m", "VOLANT_METRICS_FILE=" + file})...)
		text, err := os.ReadFile(file)
		return err == nil && bothPooled.Match(text)
	})
}

// TestExtrasWithoutOwnLogin checks variables and forwards with an agent that the run starts, and
// with connections that an earlier run made.
func TestExtrasWithoutOwnLogin(t *testing.T) {
	t.Parallel()
	b := newWaysBench(harness.NewLab(t, "process", "2"), "", "-L", "")
	b.run(byNative, "VOLANT_AGENT=transient")
	b.runPooled(byNative, "VOLANT_AGENT_LISTEN=none")
}

// TestExtrasInEachWay adds what needs sshd or ansible-core: -R, -A, and hosts without an agent.
func TestExtrasInEachWay(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	b := newWaysBench(harness.NewLab(t, "systemd", "2"), "-A", "-R", "lent")
	b.Env = append(b.Env, "SSH_AUTH_SOCK="+keyring(t))
	released := func() {
		t.Helper()
		b.Eventually("h2", fmt.Sprintf("ss -Hltn sport = %d; ss -Hlx | grep -o '/ssh-.*/agent.*' || true", b.port), "")
	}
	b.run(byAnsible, noMaster)
	released()
	b.run(byNative, "VOLANT_AGENT=none", noMaster)
	released()
	for _, runner := range []string{byNative, byOpenSSH} {
		b.run(runner, "VOLANT_AGENT=transient")
		released()
	}
	b.runPooled(byNative)
	released()
	for _, runner := range []string{byNative, byOpenSSH} {
		b.runPooled(runner, "VOLANT_AGENT_LISTEN=none")
		released()
	}
}
