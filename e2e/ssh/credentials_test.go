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

// credentialCase is a way to log in with a credential that ends.
type credentialCase struct {
	name string
	env  []string
	key  string
}

func pingWith(key string) []string {
	if key == "" {
		return []string{"-m", "ping", "-u", "deploy"}
	}
	return []string{"-m", "ping", "-u", "deploy", "--private-key", key}
}

func (h credentialHost) credentialCases() []credentialCase {
	const certificateFile = "ANSIBLE_SSH_EXTRA_ARGS=-o CertificateFile=id-cert.pub"
	agent, key := "SSH_AUTH_SOCK="+filepath.Join(h.Home, "agent"), "ANSIBLE_PRIVATE_KEY_FILE="+h.key
	return []credentialCase{
		{"beside", nil, "link"},
		{"file", []string{certificateFile, "VOLANT_KEEP_CONNECTIONS=2m"}, "bare"},
		{"identity", []string{"ANSIBLE_SSH_EXTRA_ARGS=-i bare"}, "id-cert.pub"},
		{"agent", []string{agent}, ""},
		{"variable", []string{certificateFile, "ANSIBLE_SSH_AGENT=auto", "ANSIBLE_PRIVATE_KEY=" + readFile(h.T, h.Home, "id") + "\n"}, ""},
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
}

// issue renews the certificate of the key id and the line of the key dated, and returns their end.
// Their time is shorter than the minute for which a login with an unknown end lasts.
func (h credentialHost) issue() time.Time {
	end := time.Now().Add(45 * time.Second).Truncate(time.Second)
	stamp := end.UTC().Format("20060102150405Z")
	const keys = "~deploy/.ssh/authorized_keys"
	h.MustExec("h1", fmt.Sprintf(`sed -i /^expiry-time=/d %[1]s; echo 'expiry-time="%s" %s' >> %[1]s`, keys, stamp, readFile(h.T, h.Home, "dated.pub")))
	h.shell("ssh-keygen -q -s ca -I test -n deploy,ops -V -5m:" + stamp + " id.pub; . ./agent.env; ssh-add -q -D; ssh-add -q id")
	return end
}

// logInBefore runs the first cases, and returns how many have finished before the end.
func (h credentialHost) logInBefore(end time.Time, cases []credentialCase) int {
	const master = "ssh -F ssh_config -S master -l deploy "
	for i, c := range cases {
		out, code := "", 0
		if c.name == "master" {
			out, code = h.Run(time.Minute, "/bin/sh", "-c", master+"-i id -fNM h1 > /dev/null 2>&1")
		}
		if code == 0 {
			out, code = h.volant(c.name, c.env, pingWith(c.key)...)
			if c.name == "master" {
				h.shell(master + "-O exit h1")
			}
		}
		if !time.Now().Before(end) {
			return i
		}
		if code != 0 {
			h.T.Errorf("%s: refused %v before the end: %s", c.name, time.Until(end), out)
		}
	}
	return len(cases)
}

// longRun is a command that has a task before the end of its credential, and one after it.
type longRun struct {
	name, state, key string
	agent            string // of a console, or "" for a playbook
}

// runAcross runs commands together until after the end. It checks those whose first task has
// finished before the end, and returns the others.
func (h credentialHost) runAcross(end time.Time, runs []longRun) (late []longRun) {
	wait := fmt.Sprintf("until [ $(date +%%s) -gt %d ]; do sleep 0.2; done", end.Unix()+1)
	h.File("long.yml", "- {hosts: h1, gather_facts: false, tasks: [{ping: }, {shell: '"+wait+"'}, {ping: }]}\n")
	h.File("console.sh", "echo ping; "+wait+"; echo ping")
	script := fmt.Sprintf(`set +e; early() { [ $(date +%%s) -lt %d ]; }
		watch() { while early && ! grep -qs -e SUCCESS -e '^ok:' $1.out; do sleep 0.2; done; early && touch $1.early; }
		`, end.Unix())
	for _, r := range runs {
		volant := fmt.Sprintf("VOLANT_STATE_DIR=$PWD/state-%s %s", r.state, filepath.Join(h.Bin, "volant"))
		command := volant + " playbook long.yml"
		if r.agent != "" {
			command = "sh console.sh | " + volant + " console -e volant_agent=" + r.agent
		}
		script += fmt.Sprintf("rm -f %[1]s.out; { %s -u deploy --private-key %s > %[1]s.out 2>&1; echo $? > %[1]s.code; } & watch %[1]s &\n", r.name, command, r.key)
	}
	h.shell(script + wait + "; wait")

	for _, r := range runs {
		out := readFile(h.T, h.Home, r.name+".out")
		switch {
		case !harness.Exists(filepath.Join(h.Home, r.name+".early")):
			h.T.Logf("%s: no task has finished before the end: %s", r.name, out)
			late = append(late, r)
		case r.agent == "" && readFile(h.T, h.Home, r.name+".code") != "0":
			h.T.Errorf("%s: expected the playbook to finish: %s", r.name, out)
		case r.agent != "" && (strings.Count(out, "SUCCESS") != 1 || !strings.Contains(out, "Permission denied")):
			h.T.Errorf("%s: expected the console to run only the task before the end: %s", r.name, out)
		}
	}
	return late
}

// TestAccessEndsWithCertificate expects that no run starts after the end of a credential, as under
// ansible-core, and that a run which has started finishes.
func TestAccessEndsWithCertificate(t *testing.T) {
	h := newCredentialHost(t)
	h.shell("for key in ca id dated; do ssh-keygen -q -t ed25519 -N '' -f $key; done; cp id bare; ln -s id link")
	out, code := h.Exec("h1", fmt.Sprintf("echo '%s' > /etc/ssh/ca; echo 'TrustedUserCAKeys /etc/ssh/ca' > /etc/ssh/sshd_config.d/ca.conf; %s",
		readFile(t, h.Home, "ca.pub"), restartSSHD))
	h.Want(out, code, 0)
	out, code = h.volant("installer", nil, "-m", "ping", "-u", "deploy", "--private-key", h.key)
	h.Want(out, code, 0)
	h.shell("ssh-agent -s -a agent > agent.env")
	t.Cleanup(func() { h.shell(". ./agent.env; ssh-agent -k") })

	cases := h.credentialCases()
	runs := []longRun{{"playbook-id", "beside", "id", ""}, {"playbook-dated", "expiry-time", "dated", ""}}
	for _, key := range []string{"id", "dated"} {
		for _, agent := range []string{"resident", "transient"} {
			runs = append(runs, longRun{key + "-" + agent, key + "-" + agent, key, agent})
		}
	}
	// What a busy machine does not start before the end is repeated with new credentials.
	for len(cases)+len(runs) > 0 {
		end := h.issue()
		done := h.logInBefore(end, cases)
		late := runs
		if done == len(cases) { // otherwise the end has passed
			late = h.runAcross(end, runs)
		}
		if done == 0 && len(late) == len(runs) {
			t.Fatalf("nothing has logged in before the end; %d cases and the runs %v are left", len(cases), late)
		}

		testwait.Until(t, "the end", func() bool { return time.Now().Unix() > end.Unix()+1 })
		for _, c := range cases[:done] {
			if out, code := h.volant(c.name, c.env, pingWith(c.key)...); code != 4 {
				t.Errorf("%s: status %d after the end: %s", c.name, code, out)
			}
		}
		cases, runs = cases[done:], late
	}
	for _, c := range h.credentialCases() {
		if out, code := h.core(c.env, pingWith(c.key)...); code != 4 {
			t.Errorf("%s: ansible-core has status %d after the end: %s", c.name, code, out)
		}
	}

	h.shell("ssh-keygen -q -s ca -I test -n deploy -V -5m:+1h id.pub")
	out, code = h.volant("beside", nil, pingWith("link")...)
	h.Want(out, code, 0)
	testwait.Until(t, "a run without a login", func() bool {
		before, _ := h.Exec("h1", "journalctl -q -u ssh --no-pager | grep -c Accepted")
		out, code = h.volant("beside", nil, pingWith("link")...)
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
