package ssh

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/freeport"
)

// Who runs a playbook: ansible-core, or Volant with one of its clients.
const (
	byAnsible = "ansible-core"
	byNative  = "native"
	byOpenSSH = "openssh"
)

// playBy runs a playbook with further variables in the environment.
func playBy(l *harness.Lab, runner, text string, env []string, args ...string) (string, int) {
	l.T.Helper()
	env = slices.Concat(l.Env, env)
	args = append([]string{"-i", l.Inventory(), l.File("site.yml", text)}, args...)
	if runner == byAnsible {
		return l.RunEnv(append(env, harness.RemoteTmp), 3*time.Minute, filepath.Join(harness.Reference(l.T), "bin", "ansible-playbook"), args...)
	}
	return l.RunEnv(append(env, "VOLANT_SSH="+runner), 3*time.Minute, "volant", append([]string{"playbook"}, args...)...)
}

// noMaster keeps ansible-core from leaving a connection to the next run.
const noMaster = "ANSIBLE_SSH_ARGS=-C"

func loginCount(l *harness.Lab) string {
	return l.MustExec("h1", "journalctl --sync; journalctl -q -u ssh --no-pager | grep -c Accepted")
}

// webServer answers every request on this machine's loopback, and returns its address.
func webServer(t *testing.T) string {
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func wantFree(t *testing.T, ports ...int) {
	t.Helper()
	for _, port := range ports {
		if c, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port)); err == nil {
			t.Errorf("port %d is still open after the run (closing: %v)", port, c.Close())
		}
	}
}

// TestExtrasOfEachRun checks that variables and forwards belong to a run, not to the agent.
func TestExtrasOfEachRun(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1") // its server accepts LANG and LC_*
	const play = `
- hosts: h1
  gather_facts: false
  tasks:
    - shell: echo "[$LC_SENT,$LC_SET,$REFUSED]"
      register: r
      failed_when: r.stdout != want
    - {uri: {url: "http://127.0.0.1:{{ local }}", use_proxy: false}, when: local is defined}
`
	port := freeport.Address(t).Port
	options := "-o 'SendEnv LC_SENT REFUSED' -o SetEnv=LC_SET=set"
	for _, run := range []struct{ runner, options, value, vars string }{
		{byNative, options, "one", "want=[one,set,]"},
		{byNative, "", "one", "want=[,,]"},
		{byNative, fmt.Sprintf("%s -L %d:%s", options, port, webServer(t)), "two", fmt.Sprint("want=[two,set,] local=", port)},
	} {
		out, code := playBy(l, run.runner, play, []string{"LC_SENT=" + run.value, "REFUSED=x"}, "--ssh-extra-args="+run.options, "-e", run.vars)
		l.Want(out, code, 0, "failed=0")
	}
	wantFree(t, port)
}

const forwardsPlay = `
- hosts: h1
  gather_facts: false
  become: false
  tasks:
    - &remote
      uri: {url: "http://127.0.0.1:{{ item }}", use_proxy: false}
      loop: [8001, 8002]
    - &local
      wait_for: {port: "{{ local }}", search_regex: OpenSSH, timeout: 10}
      delegate_to: localhost
    - {wait_for: {port: "{{ socks }}", timeout: 10}, delegate_to: localhost}
    - name: Forward a further port for one task
      uri: {url: "http://127.0.0.1:8003", use_proxy: false}
      vars: {ansible_ssh_extra_args: "{{ options }} -R 8003:{{ web }}"}
    - when: disturb is defined
      block:
        - meta: reset_connection
        - *remote
        - name: End the connection that holds the forwards
          shell: kill $(ss -Hltnp sport = 8001 | grep -om1 'pid=[0-9]*' | cut -d= -f2)
          become: true
        - {wait_for: {port: "{{ local }}", state: stopped}, delegate_to: localhost}
        # ssh closes its ports a moment before it exits, which is when the controller notices.
        - {<<: *remote, retries: 10, delay: 1}
        - {reboot: , become: true}
        - *local
        - *remote
`

func TestPortForwards(t *testing.T) {
	l := harness.ParallelHost(t)
	web, local, socks := webServer(t), freeport.Address(t).Port, freeport.Address(t).Port
	config := l.File("config", fmt.Sprintf("RemoteForward 8001 %s\nLocalForward %d 127.0.0.1:22\nExitOnForwardFailure yes\n", web, local))
	options := fmt.Sprintf("-F %s -R 8002:%s -D %d", config, web, socks)
	args := []string{"--ssh-extra-args=" + options, "-e", fmt.Sprintf("web=%s local=%d socks=%d options='%s'", web, local, socks, options)}
	const listening = "ss -Hltn '( sport >= 8001 and sport <= 8003 )'"

	for _, run := range [][]string{{byOpenSSH}, {byNative}, {byNative, "-e", "disturb=1"}} {
		out, code := playBy(l, run[0], forwardsPlay, nil, slices.Concat(args, run[1:])...)
		l.Want(out, code, 0, "failed=0")
		if strings.Contains(out, "port forwards") {
			t.Errorf("unexpected warning:\n%s", out)
		}
		wantFree(t, local, socks)
		l.Eventually("h1", listening, "")
	}
	out, code := playBy(l, byAnsible, forwardsPlay+"    - meta: reset_connection\n", nil, args...)
	l.Want(out, code, 0, "failed=0")
	l.Eventually("h1", listening, "")

	const count = `[{hosts: h1, gather_facts: false, tasks: [{shell: "` + listening + `", register: r, failed_when: r.stdout != ''}]}]`
	for _, runner := range []string{byAnsible, byNative, byOpenSSH} {
		for _, c := range []struct {
			options string
			code    int
			text    string
		}{
			{options + " -o ClearAllForwardings=yes", 0, "ok=1"},
			{"-R 22:" + web, 0, "ok=1"},
			{"-R 22:" + web + " -o ExitOnForwardFailure=yes", 4, "remote port forwarding failed for listen port 22"},
			{"-L " + web + ":127.0.0.1:22 -o ExitOnForwardFailure=yes", 4, "Address already in use"},
		} {
			out, code := playBy(l, runner, count, []string{noMaster}, "--ssh-extra-args="+c.options)
			l.Want(out, code, c.code, c.text)
		}
	}
}

// TestOptionsOfForwards checks the keywords that modify a forward.
func TestOptionsOfForwards(t *testing.T) {
	l := harness.ParallelHost(t)
	web, port, socket := webServer(t), freeport.Address(t).Port, filepath.Join(harness.OpenTempDir(t), "s")
	options := fmt.Sprintf("-g -L %d:127.0.0.1:22 -L %s:127.0.0.1:22 -o StreamLocalBindMask=0117 -o StreamLocalBindUnlink=yes "+
		"-R 8004 -o PermitRemoteOpen=%s -o ExitOnForwardFailure=yes", port, socket, web)
	l.File("socks.py", `#!/usr/bin/python3
import socket, struct, sys
s = socket.create_connection(("127.0.0.1", 8004))
s.sendall(struct.pack(">BBH4BB", 4, 1, int(sys.argv[1].split(":")[1]), 127, 0, 0, 1, 0) + b"GET / HTTP/1.0\r\n\r\n")
print(b"200 OK" in s.makefile("rb").read())
`)
	const play = `
- hosts: h1
  gather_facts: false
  become: false
  tasks:
    - {script: "socks.py {{ web }}", register: r, failed_when: "'True' not in r.stdout"}
    - {script: "socks.py {{ forbidden }}", register: r, failed_when: "'True' in r.stdout"}
    - {wait_for: {host: 127.0.0.2, port: "{{ local }}", search_regex: OpenSSH, timeout: 10}, delegate_to: localhost}
    - {stat: {path: "{{ socket }}"}, delegate_to: localhost, register: r, failed_when: r.stat.mode != '0660'}
    - meta: reset_connection
`
	vars := fmt.Sprintf("web=%s forbidden=%s local=%d socket=%s", web, webServer(t), port, socket)
	for _, runner := range []string{byNative, byOpenSSH, byAnsible} { // each meets the socket of the last
		out, code := playBy(l, runner, play, nil, "--ssh-extra-args="+options, "-e", vars)
		l.Want(out, code, 0, "failed=0")
		l.Eventually("h1", "ss -Hltn sport = 8004", "")
	}
}

func TestSendEnv(t *testing.T) {
	l := harness.ParallelHost(t)
	l.MustExec("h1", `echo 'AcceptEnv APP_*' > /etc/ssh/sshd_config.d/env.conf; echo APP_PAM=one >> /etc/environment
echo 'Defaults env_keep += APP_KEPT' > /etc/sudoers.d/keep; `+restartSSHD)
	const play = `
- hosts: h1
  gather_facts: false
  vars: {show: 'echo "[$APP_KEPT,$APP_SET,$APP_PAM,$OTHER]"'}
  tasks:
    - {shell: "{{ show }}", become: false, register: login}
    - {shell: "{{ show }}", become: true, register: root}
    - {shell: "{{ show }}", become: false, register: own, environment: {APP_KEPT: own}}
    - debug: {msg: "{{ login.stdout }} {{ root.stdout }} {{ own.stdout }}"}
    - {raw: "{{ show }}", become: false, register: r, failed_when: login.stdout not in r.stdout}
    - {command: "true", become: false, notify: kept for undo}
  handlers:
    - {name: kept for undo, command: "true", become: false}
`
	options := "-F " + l.File("config", "SendEnv OTHER APP_*\nSetEnv APP_SET=set\n")
	check := func(runner, options, value, want string) {
		t.Helper()
		env := []string{noMaster, "APP_KEPT=" + value, "APP_PAM=" + value, "OTHER=" + value}
		out, code := playBy(l, runner, play, env, "--ssh-extra-args="+options)
		l.Want(out, code, 0, want)
	}
	for _, runner := range []string{byAnsible, byOpenSSH, byNative} {
		l.MustExec("h1", restartSSHD) // the next run logs in
		check(runner, options, "one", "[one,set,one,] [one,,,] [own,set,one,]")
		before := loginCount(l)
		check(runner, options, "two", "[two,set,one,] [two,,,] [own,set,one,]")
		check(runner, "", "two", "[,,one,] [,,,] [own,,one,]")
		if after := loginCount(l); runner != byAnsible && after != before {
			t.Errorf("%s: later runs logged in: the count went from %s to %s", runner, before, after)
		}
	}

	check(byNative, options, "s3cret", "[s3cret,set,one,]")
	l.Within("h1", "grep -rlsa s3cret /home/deploy /var/lib/volant* --exclude-dir=bin", "", 0)

	l.MustExec("h1", "echo 'AcceptEnv OTHER' > /etc/ssh/sshd_config.d/env.conf; "+restartSSHD)
	for _, runner := range []string{byAnsible, byOpenSSH} {
		check(runner, "-o SendEnv=OTHER -o SendEnv=APP_*", "two", "[,,one,two] [,,,] [own,,one,two]")
	}
}

func TestForwardAgentWithBecome(t *testing.T) {
	l := harness.ParallelHost(t)
	l.Env = append(l.Env, "SSH_AUTH_SOCK="+keyring(t), noMaster)
	const play = `
- hosts: h1
  become: false
  gather_subset: [env, '!all', '!min']
  tasks:
    - {command: ssh-add -l, become: true, register: plain, failed_when: false}
    - {command: ssh-add -l, become: true, become_flags: -H -S -n -E, register: preserved, failed_when: false}
    - debug: {msg: "plain={{ 'lent' in plain.stdout }} -E={{ 'lent' in preserved.stdout }} fact={{ 'SSH_AUTH_SOCK' in ansible_facts.env }}"}
`
	check := func(options, want string) {
		t.Helper()
		for _, runner := range []string{byAnsible, byNative, byOpenSSH} { // the last one meets warm workers
			out, code := playBy(l, runner, play, nil, "--ssh-extra-args="+options)
			l.Want(out, code, 0, want)
		}
	}
	check("-A", "plain=False -E=True fact=True")
	l.MustExec("h1", "echo 'Defaults env_keep += SSH_AUTH_SOCK' > /etc/sudoers.d/keep")
	check("-A", "plain=True -E=True fact=True")
	check("", "plain=False -E=False fact=False")
}
