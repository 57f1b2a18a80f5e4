package ssh

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// credentialHost is a host with OpenSSH, and an inventory that names no user or key for it.
type credentialHost struct {
	*harness.Lab
	key string // is in the authorized_keys of all accounts
}

func newCredentialHost(t *testing.T) credentialHost {
	t.Helper()
	l := harness.ParallelHost(t)
	inventory, err := os.ReadFile(l.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	_, address, _ := strings.Cut(string(inventory), "ansible_host=")
	l.File("hosts", "h1 ansible_python_interpreter=/usr/bin/python3\n")
	l.File("ssh_config", fmt.Sprintf("HostName %s\nUserKnownHostsFile %s\nIdentityFile none\nHost jump\nUser ops\nIdentityFile %s\nHost lasting\nUser ops\nIdentityFile %s\n",
		strings.Fields(address)[0], filepath.Join(l.Dir, "keys", "known_hosts"), filepath.Join(l.Home, "id"), filepath.Join(l.Dir, "keys", "id")))
	l.Env = append(l.Env, "ANSIBLE_INVENTORY=hosts", "ANSIBLE_SSH_COMMON_ARGS=-F "+filepath.Join(l.Home, "ssh_config"))
	return credentialHost{l, filepath.Join(l.Dir, "keys", "id")}
}

// shell runs a command on the controller.
func (h credentialHost) shell(command string) {
	h.T.Helper()
	out, code := h.Run(time.Minute, "/bin/sh", "-ec", command)
	h.Want(out, code, 0)
}

// volant runs a task as the controller with that name.
func (h credentialHost) volant(controller string, env []string, args ...string) (string, int) {
	h.T.Helper()
	env = slices.Concat(h.Env, env, []string{"VOLANT_STATE_DIR=" + filepath.Join(h.Home, "state-"+controller)})
	return h.RunEnv(env, time.Minute, "volant", append([]string{"adhoc", "h1"}, args...)...)
}

// core runs a task with ansible-core and a new login.
func (h credentialHost) core(env []string, args ...string) (string, int) {
	h.T.Helper()
	// The path of the socket of its ssh-agent has to be short.
	env = slices.Concat(h.Env, env, []string{"ANSIBLE_SSH_ARGS=-o ControlMaster=no", "ANSIBLE_LOCAL_TEMP=" + os.TempDir()})
	return h.RunEnv(env, time.Minute, filepath.Join(harness.Reference(h.T), "bin", "ansible"), append([]string{"h1"}, args...)...)
}

// TestAccessEndsWithCertificate expects that no run starts after the end of a credential, as under
// ansible-core, and that a run which has started finishes.
func TestAccessEndsWithCertificate(t *testing.T) {
	h := newCredentialHost(t)
	h.shell("for key in ca id dated; do ssh-keygen -q -t ed25519 -N '' -f $key; done; cp id bare")
	out, code := h.Exec("h1", fmt.Sprintf("echo '%s' > /etc/ssh/ca; echo 'TrustedUserCAKeys /etc/ssh/ca' > /etc/ssh/sshd_config.d/ca.conf; %s",
		readFile(t, h.Home, "ca.pub"), restartSSHD))
	h.Want(out, code, 0)
	out, code = h.volant("installer", nil, "-m", "ping", "-u", "deploy", "--private-key", h.key)
	h.Want(out, code, 0)

	// The time is shorter than the minute for which a login with an unknown end lasts.
	end := time.Now().Add(45 * time.Second).Truncate(time.Second)
	stamp := end.UTC().Format("20060102150405Z")
	out, code = h.Exec("h1", fmt.Sprintf(`echo 'expiry-time="%s" %s' >> ~deploy/.ssh/authorized_keys`, stamp, readFile(t, h.Home, "dated.pub")))
	h.Want(out, code, 0)
	h.shell("ssh-keygen -q -s ca -I test -n deploy,ops -V -5m:" + stamp + " id.pub; ln -s id link")
	h.shell("ssh-agent -s -a agent > agent.env; . ./agent.env; ssh-add -q id")
	t.Cleanup(func() { h.shell(". ./agent.env; ssh-agent -k") })
	const master = "ssh -F ssh_config -S master -l deploy "
	h.shell(master + "-i id -fNM h1 > /dev/null 2>&1")

	const certificateFile = "ANSIBLE_SSH_EXTRA_ARGS=-o CertificateFile=id-cert.pub"
	agent, key := "SSH_AUTH_SOCK="+filepath.Join(h.Home, "agent"), "ANSIBLE_PRIVATE_KEY_FILE="+h.key
	cases := []struct {
		name string
		env  []string
		key  string
	}{
		{"beside", nil, "link"},
		{"file", []string{certificateFile, "VOLANT_KEEP_CONNECTIONS=2m"}, "bare"},
		{"identity", []string{"ANSIBLE_SSH_EXTRA_ARGS=-i bare"}, "id-cert.pub"},
		{"agent", []string{agent}, ""},
		{"variable", []string{certificateFile, "ANSIBLE_SSH_AGENT=auto", "ANSIBLE_PRIVATE_KEY=" + readFile(t, h.Home, "id") + "\n"}, ""},
		{"openssh", []string{"VOLANT_SSH=openssh"}, "id"},
		{"openssh-agent", []string{"VOLANT_SSH=openssh", agent}, ""},
		{"master", []string{"ANSIBLE_SSH_EXTRA_ARGS=-o ControlPath=" + filepath.Join(h.Home, "master")}, "id"},
		{"jump", []string{key, "ANSIBLE_SSH_EXTRA_ARGS=-J jump"}, ""},
		{"openssh-jump", []string{key, "ANSIBLE_SSH_EXTRA_ARGS=-J jump", "VOLANT_SSH=openssh"}, ""},
		{"proxy", []string{key, `ANSIBLE_SSH_EXTRA_ARGS=-o ProxyCommand="ssh -F ssh_config -q -W %h:%p jump"`}, ""},
		{"expiry-time", nil, "dated"},
		{"expiry-time-pool", []string{"VOLANT_KEEP_CONNECTIONS=2m"}, "dated"},
		{"expiry-time-pool-ssh", []string{"VOLANT_KEEP_CONNECTIONS=2m", "ANSIBLE_SSH_EXTRA_ARGS=-J lasting"}, "dated"},
	}
	ping := func(key string) []string {
		if key == "" {
			return []string{"-m", "ping", "-u", "deploy"}
		}
		return []string{"-m", "ping", "-u", "deploy", "--private-key", key}
	}
	for _, c := range cases {
		if out, code := h.volant(c.name, c.env, ping(c.key)...); code != 0 {
			t.Errorf("%s: refused %v before the end: %s", c.name, time.Until(end), out)
		}
	}
	h.shell(master + "-O exit h1")

	wait := fmt.Sprintf("until [ $(date +%%s) -gt %d ]; do sleep 0.2; done", end.Unix()+1)
	h.File("long.yml", "- {hosts: h1, gather_facts: false, tasks: [{shell: '"+wait+"'}, {ping: }]}\n")
	h.File("console.sh", "echo ping; "+wait+"; echo ping")
	volant := filepath.Join(h.Bin, "volant")
	h.shell(fmt.Sprintf(`VOLANT_STATE_DIR=$PWD/state-beside %[1]s playbook long.yml -u deploy --private-key id & first=$!
		VOLANT_STATE_DIR=$PWD/state-expiry-time %[1]s playbook long.yml -u deploy --private-key dated & second=$!
		for key in id dated; do for agent in resident transient; do
			sh console.sh | VOLANT_STATE_DIR=$PWD/state-$key-$agent %[1]s console -u deploy --private-key $key -e volant_agent=$agent > $key-$agent.out 2>&1 &
		done; done
		wait $first; wait $second; wait`, volant))
	for _, console := range []string{"id-resident", "id-transient", "dated-resident", "dated-transient"} {
		if out := readFile(t, h.Home, console+".out"); strings.Count(out, "SUCCESS") != 1 || !strings.Contains(out, "Permission denied") {
			t.Errorf("%s: expected the console to run only the task before the end: %s", console, out)
		}
	}

	for _, c := range cases {
		if out, code := h.volant(c.name, c.env, ping(c.key)...); code != 4 {
			t.Errorf("%s: status %d after the end: %s", c.name, code, out)
		}
	}
	for _, c := range cases {
		if out, code := h.core(c.env, ping(c.key)...); code != 4 {
			t.Errorf("%s: ansible-core has status %d after the end: %s", c.name, code, out)
		}
	}

	h.shell("ssh-keygen -q -s ca -I test -n deploy -V -5m:+1h id.pub")
	out, code = h.volant("beside", nil, ping("link")...)
	h.Want(out, code, 0)
	testwait.Until(t, "a run without a login", func() bool {
		before, _ := h.Exec("h1", "journalctl -q -u ssh --no-pager | grep -c Accepted")
		out, code = h.volant("beside", nil, ping("link")...)
		h.Want(out, code, 0)
		after, _ := h.Exec("h1", "journalctl -q -u ssh --no-pager | grep -c Accepted")
		return before == after
	})
}

func readFile(t *testing.T, dir, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// TestPasswordFiles expects a password file to work for SSH and sudo if it does with ansible-core.
func TestPasswordFiles(t *testing.T) {
	h := newCredentialHost(t)
	out, code := h.Exec("h1", "echo ops:secret | chpasswd; echo 'PasswordAuthentication yes' > /etc/ssh/sshd_config.d/00.conf; "+restartSSHD)
	h.Want(out, code, 0)
	for i, c := range []struct {
		text  string
		works bool
	}{
		{"secret", true},
		{" \tsecret \r\n\r\n", true},
		{"secret\nuser: ops\n", true},
		{"secret\u00a0\n", false},
		{"\ufeffsecret\n", false},
		{"#!/bin/sh\nprintf 'secret\\r\\n'\n", true},
		{"#!/bin/sh\necho 'secret '\n", false},
	} {
		name := fmt.Sprint("password", i)
		h.File(name, c.text)
		if strings.HasPrefix(c.text, "#!") {
			h.shell("chmod +x " + name)
		}
		for _, options := range [][]string{
			{"--connection-password-file", "$HOME/" + name},
			{"--private-key", h.key, "--become", "--become-password-file", name},
		} {
			args := append([]string{"-m", "raw", "-a", "id", "-u", "ops"}, options...)
			theirs, want := h.core(nil, args...)
			ours, got := h.volant(name, nil, args...)
			if got != want || (got == 0) != c.works {
				t.Errorf("%q with %v: status %d, and %d with ansible-core\n%s\n%s", c.text, options, got, want, ours, theirs)
			}
			h.shell("rm -rf state-" + name) // an enrolled controller needs no password
		}
	}
}
