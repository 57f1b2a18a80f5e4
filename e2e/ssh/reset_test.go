package ssh

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// resetPlugin resets the connection, which never fails, and then runs a command.
const resetPlugin = `from ansible.errors import AnsibleConnectionFailure
from ansible.plugins.action import ActionBase

class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        self._connection.reset()
        try:
            return self._low_level_execute_command('true')
        except AnsibleConnectionFailure:
            if self._task.args.get('catch'):
                return {}
            raise
`

// loginTest is one way to test the login: its tasks, and their outcome when no login is possible.
type loginTest struct{ name, tasks, outcome string }

var loginTests = []loginTest{
	// With pipelining, ansible-core reports a broken pipe if ssh exits before reading the module.
	{"reset_connection", "  - meta: reset_connection\n  - {ping: , register: r, vars: {ansible_pipelining: false}}\n", "unreachable"},
	{"wait_for_connection", "  - {wait_for_connection: {timeout: 1}, register: r, ignore_errors: true}\n", "failed"},
	{"plugin", "  - {reset_and_run: , register: r}\n", "unreachable"},
}

const resetPlay = "- hosts: all\n  gather_facts: false\n  ignore_unreachable: true\n  tasks:\n"

// reportTask is a task that prints the outcome of the registered task, and whether its message
// has reason.
func reportTask(name, reason string) string {
	const outcome = `{{ 'unreachable' if r is unreachable else 'failed' if r is failed else 'ok' }}`
	return fmt.Sprintf("  - debug: {msg: \"<%s: %s {{ '%s' in r.msg | default('') }}>\"}\n", name, outcome, reason)
}

var reportLine = regexp.MustCompile(`"msg": "<(.*)>"`)

// wantReports compares the lines of the report tasks in out.
func wantReports(t *testing.T, out string, want ...string) {
	t.Helper()
	var got []string
	for _, m := range reportLine.FindAllStringSubmatch(out, -1) {
		got = append(got, m[1])
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s\nin\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"), out)
	}
}

// localTask is a task that runs a shell command on the controller.
func localTask(command string) string {
	return "  - {raw: " + harness.Quoted(command) + ", delegate_to: localhost}\n"
}

// TestResetNeedsALogin stops sshd while the agent answers. The second run has answers to read
// ahead.
func TestResetNeedsALogin(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	l.File("action_plugins/reset_and_run.py", resetPlugin)
	sshd := fmt.Sprintf("%s/volant-lab sshd --dir %s ", l.Bin, l.Dir)
	book := resetPlay + "  - ping:\n"
	var works, lockedOut []string
	for _, c := range loginTests {
		book += localTask(sshd+"{{ first }}") + "  - {ping: , ignore_unreachable: false}\n" + c.tasks + reportTask(c.name, "refused")
		book += "  - {reset_and_run: {catch: true}, ignore_unreachable: false}\n"
		book += localTask(sshd+"{{ then }}") + "  - {ping: , ignore_unreachable: false}\n"
		works, lockedOut = append(works, c.name+": ok False"), append(lockedOut, c.name+": "+c.outcome+" True")
	}

	out, _ := l.Playbook(book, "-e", "first=--help then=--help")
	wantReports(t, out, works...)
	out, code := l.Playbook(book, "-e", "first=stop then=start")
	wantReports(t, out, lockedOut...)
	l.Want(out, code, 0)
}

// underBoth runs a playbook with ansible-core and with Volant, and passes the output of each to
// check.
func underBoth(l *harness.Lab, book string, check func(t *testing.T, out string)) {
	t := l.T
	controls, err := os.MkdirTemp("/tmp", "cp") // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(controls) })
	env := append(slices.Clone(l.Env), "ANSIBLE_PIPELINING=1", "ANSIBLE_SSH_CONTROL_PATH_DIR="+controls, "ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3",
		"ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	args := []string{"-i", l.Inventory(), l.File("site.yml", book)}
	t.Run("ansible-core", func(t *testing.T) {
		out, _ := l.RunEnv(env, 5*time.Minute, filepath.Join(harness.Reference(t), "bin", "ansible-playbook"), args...)
		check(t, out)
	})
	t.Run("volant", func(t *testing.T) {
		out, _ := l.RunEnv(env, 5*time.Minute, "volant", append([]string{"playbook"}, args...)...)
		check(t, out)
	})
}

// outsideSSH is a task that runs a command as root on h1, through the lab.
func outsideSSH(l *harness.Lab, command string) string {
	return localTask(fmt.Sprintf("%s/volant-lab exec --dir %s h1 '%s'", l.Bin, l.Dir, command))
}

const installIPTables = "apt-get update -qq && apt-get install -qq --no-install-recommends iptables"

// TestLockedOutLogins compares each way to test the login after each way to lose it.
func TestLockedOutLogins(t *testing.T) {
	l := harness.ParallelHost(t)
	l.MustExec("h1", installIPTables+" && mkdir /root/keys && cp -a /etc/ssh/ssh_host_* /root/keys")
	l.MustExec("h1", "echo PerSourcePenalties no >/etc/ssh/sshd_config.d/test.conf; "+restartSSHD) // sshd would ban the test
	l.File("action_plugins/reset_and_run.py", resetPlugin)
	const rule = " INPUT -p tcp --dport 22 --syn -j REJECT"
	const keys = "/home/deploy/.ssh/authorized_keys"
	book := resetPlay
	var want []string
	for _, c := range []struct{ name, lockOut, repair, reason string }{
		{"blocked port", "iptables -A" + rule, "iptables -D" + rule, "Connection refused"},
		{"stopped sshd", "systemctl stop ssh", restartSSHD, "Connection refused"},
		{"removed key", "mv " + keys + " /root/away", "mv /root/away " + keys, "Permission denied"},
		{"locked account", "usermod --expiredate 1 deploy", "usermod --expiredate -1 deploy", "account has expired"},
		{
			"changed host key", "rm /etc/ssh/ssh_host_*; ssh-keygen -A; " + restartSSHD,
			"cp -a /root/keys/* /etc/ssh; " + restartSSHD, "Host key verification failed",
		},
	} {
		for _, test := range loginTests {
			name := c.name + ", " + test.name
			book += "  - {raw: id, ignore_unreachable: false}\n" + outsideSSH(l, c.lockOut) + test.tasks + reportTask(name, c.reason) + outsideSSH(l, c.repair)
			want = append(want, name+": "+test.outcome+" True")
		}
	}
	underBoth(l, book, func(t *testing.T, out string) { wantReports(t, out, want...) })
}

// TestResetIgnoresControlMaster: a connection that another program shares proves no login.
func TestResetIgnoresControlMaster(t *testing.T) {
	l := harness.ParallelHost(t)
	const shared = "-o ControlMaster=auto -o ControlPersist=60 -o ControlPath=master"
	l.Env = append(l.Env, "ANSIBLE_SSH_ARGS="+shared)
	master := "ssh -fN " + shared + " {{ v.ansible_ssh_common_args }} -i {{ v.ansible_ssh_private_key_file }} deploy@{{ v.ansible_host }} >/dev/null 2>&1"
	book := resetPlay + "  - set_fact: {v: \"{{ hostvars.h1 }}\"}\n" + localTask(master) + outsideSSH(l, "systemctl stop ssh") +
		"  - {ping: , register: r}\n" + reportTask("shared", "refused") + loginTests[0].tasks + reportTask("reset", "refused") + outsideSSH(l, restartSSHD)
	underBoth(l, book, func(t *testing.T, out string) { wantReports(t, out, "shared: ok False", "reset: unreachable True") })
}

// TestRebootNeedsALogin: the agent starts at boot, but sshd does not.
func TestRebootNeedsALogin(t *testing.T) {
	l := harness.ParallelHost(t)
	book := resetPlay + "  - {reboot: , become: true, register: r}\n" + reportTask("with sshd", "Timed out") + outsideSSH(l, "systemctl disable ssh") +
		"  - {reboot: {reboot_timeout: 15}, become: true, register: r, ignore_errors: true}\n" + reportTask("without", "Timed out waiting for last boot time check")
	underBoth(l, book, func(t *testing.T, out string) {
		wantReports(t, out, "with sshd: ok False", "without: failed True")
		l.Eventually("h1", "systemctl -q enable --now ssh && echo started", "started")
	})
}

// TestIPTablesStateRollsBack runs the real plugin, which confirms new rules through a new login.
// It needs an idle machine: the plugin gives its module one second to apply them.
func TestIPTablesStateRollsBack(t *testing.T) {
	harness.ReleaseTier(t)
	l := harness.ParallelHost(t)
	l.MustExec("h1", installIPTables)
	l.Prioritize("h1") // the module must roll back before async kills it
	book := resetPlay
	for _, c := range []struct{ name, policy, rules string }{
		{"reject", "ACCEPT", "-A INPUT -p tcp --dport 22 --syn -j REJECT"},
		{"drop", "ACCEPT", "-A INPUT -p tcp --dport 22 --syn -j DROP"},
		{"default deny", "DROP", "-A INPUT -p tcp --dport 22 -j ACCEPT"},
	} {
		rules := l.File(c.name, "*filter\n:INPUT "+c.policy+" [0:0]\n:FORWARD ACCEPT [0:0]\n:OUTPUT ACCEPT [0:0]\n"+c.rules+"\nCOMMIT\n")
		book += outsideSSH(l, "iptables -P INPUT ACCEPT; iptables -F") + "  - copy: {src: " + rules + ", dest: /tmp/rules}\n" +
			"  - {community.general.iptables_state: {state: restored, path: /tmp/rules}, async: 6, poll: 0, become: true, register: r, ignore_errors: true}\n" +
			reportTask(c.name, "rolled back") +
			"  - {shell: 'iptables -S | grep dport.22', become: true, register: r, ignore_errors: true}\n" + reportTask("rule", "non-zero")
	}
	underBoth(l, book, func(t *testing.T, out string) {
		wantReports(t, out, "reject: failed True", "rule: failed True", "drop: failed True", "rule: failed True", "default deny: ok False", "rule: ok False")
	})
}

// TestResetRenewsTheLogin expects the groups, limits, environment and key of a new login, and a
// background job that outlives the change.
func TestResetRenewsTheLogin(t *testing.T) {
	l := harness.ParallelHost(t)
	l.MustExec("h1", "mkdir -p /root/.ssh && cp ~deploy/.ssh/authorized_keys /root/.ssh")
	l.File("action_plugins/reset_and_run.py", resetPlugin)
	var book string
	var want []string
	for _, user := range []string{"root", "deploy"} {
		book += "- hosts: all\n  gather_facts: false\n  vars: {ansible_user: " + user + "}\n  tasks:\n" +
			outsideSSH(l, "rm -f /tmp/go /etc/security/limits.d/test.conf; usermod -G users "+user) + "  - meta: reset_connection\n" +
			"  - {shell: 'until [ -e /tmp/go ]; do sleep 0.1; done', async: 600, poll: 0, register: job}\n"
		// The limit falls, and then rises above the hard limit of the agent. The groups change
		// last. Root changes only its soft limit, because it may lack CAP_SYS_RESOURCE in a
		// container.
		kind := map[string]string{"root": "soft", "deploy": "-"}[user]
		for i, c := range []struct{ files, groups string }{{"3000", "users"}, {"5000", "users"}, {"5000", "games"}} {
			change := fmt.Sprintf("echo %[1]s %[5]s nofile %[2]s >/etc/security/limits.d/test.conf; echo ROUND=%[3]d >/etc/environment; usermod -G %[4]s %[1]s", user, c.files, i, c.groups, kind)
			book += outsideSSH(l, change) + loginTests[i].tasks +
				"  - {shell: 'echo $(ulimit -Sn) $ROUND $(id -Gn)', register: r}\n  - debug: {msg: '<{{ r.stdout }}>'}\n"
			want = append(want, fmt.Sprintf("%s %d %s %s", c.files, i, user, c.groups))
		}
		book += outsideSSH(l, "touch /tmp/go") +
			"  - {async_status: {jid: '{{ job.ansible_job_id }}'}, register: r, until: r.finished, retries: 100, delay: 0.2}\n" + reportTask("job", "lost")
		want = append(want, "job: ok False")
	}

	key := filepath.Join(l.Home, "new_key")
	harness.Must(t, nil, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
	book += "  - copy: {src: " + key + ".pub, dest: .ssh/authorized_keys}\n  - set_fact: {ansible_ssh_private_key_file: " + key + "}\n" +
		loginTests[0].tasks + reportTask("new key", "denied") + outsideSSH(l, "cp /root/.ssh/authorized_keys /home/deploy/.ssh/authorized_keys")
	underBoth(l, book, func(t *testing.T, out string) { wantReports(t, out, append(want, "new key: ok False")...) })
}
