package undo

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/wire"
)

// hostState is a script that prints a line for each fact, with the name of its subject in front of a tab.
const hostState = `find /etc /home/app* -printf '%p\t%y %m %U:%G %l\n' 2>/dev/null
find /etc -type f -exec sha256sum {} + | sed -E 's/^(\S+)  (.*)/\2\t\1/'
dpkg-query -W -f '${Package}\t${Version} ${Status}\n' | grep -v config-files
systemctl list-units --type=service --state=running --plain --no-legend | grep -v 'user@\|volant\|hostnamed\|timedated' | sed -E 's/\.service.*/\trunning/'
sysctl -a -r '^net.ipv[46].(conf|tcp_|icmp_|ip_)' 2>/dev/null | sed 's/ = /\t/'
findmnt -rno TARGET,OPTIONS | grep -v ^/run | sed 's/ /\t/'
printf 'hostname\t%s\ncrontab\t%s\n' "$(hostname)" "$(crontab -l 2>/dev/null | sha256sum)"`

func onSystemdHost(l *harness.Lab, script string) string {
	l.T.Helper()
	out, code := l.Exec("h1", script)
	l.Want(out, code, 0)
	return out
}

// changedSince returns the subjects of hostState that differ from an earlier output.
func changedSince(l *harness.Lab, before string) []string {
	l.T.Helper()
	return differingSubjects(before, onSystemdHost(l, hostState))
}

func differingSubjects(before, after string) (subjects []string) {
	counts := map[string]int{}
	for sign, state := range map[int]string{-1: before, 1: after} {
		for line := range strings.Lines(state) {
			counts[line] += sign
		}
	}
	for line, n := range counts {
		subject, _, _ := strings.Cut(line, "\t")
		if n != 0 {
			subjects = append(subjects, subject)
		}
	}
	slices.Sort(subjects)
	return slices.Compact(subjects)
}

// accountFiles are the files in /etc that have each kind of account entry.
var accountFiles = map[wire.ChangeKind][]string{
	wire.ChangeUser: {"passwd", "shadow", "group", "gshadow"}, wire.ChangeGroup: {"group", "gshadow"}, wire.ChangePassword: {"shadow"},
}

// wantOnlyReported undoes a run. Whatever then differs from before must be in the report as not reversed.
func wantOnlyReported(l *harness.Lab, before string, code int, args ...string) {
	l.T.Helper()
	named := map[string]bool{}
	for _, item := range undoResults(l, code, args...)["h1"].Items {
		if item.Status == wire.UndoRestored || item.Status == wire.UndoUnchanged {
			continue
		}
		text := fmt.Sprintf("%s: %s %s (%s): %s", item.Status, item.Change.Kind, item.Change.Name, item.Task, item.Reason)
		// os_hardening creates this directory, and the next login puts a file into it.
		l.T.Log(text)
		if item.Status != wire.UndoNotReversed && item.Change.Name != "/run/faillock" {
			l.T.Errorf("expected no failure, got %s", text)
		}
		named[item.Change.Name] = true
		for _, file := range accountFiles[item.Change.Kind] {
			named["/etc/"+file], named["/etc/"+file+"-"] = true, true
		}
	}
	for _, subject := range changedSince(l, before) {
		l.T.Log("differs:", subject)
		if !named[subject] {
			l.T.Errorf("expected %s to be restored or reported", subject)
		}
	}
}

const labUnit = `printf '[Service]\nExecStartPre=/bin/grep -q good /etc/lab.conf\nExecStart=/bin/sleep 1d\n[Install]\nWantedBy=multi-user.target\n' |
tee /etc/systemd/system/lab.service /etc/systemd/system/spare.service >/etc/systemd/system/old.service
echo good >/etc/lab.conf; systemctl enable --now lab old`

const systemPlay = `
- hosts: all
  gather_facts: false
  become: true
  tasks:
    - group: {name: team}
    - user: {name: app, groups: team, password: $6$salt$hash, password_expire_max: 30}
    - user: {name: ops, groups: team, append: true, shell: /bin/sh}
    - file: {path: /etc/shadow, mode: "0600"}
    - service: {name: spare, state: started, enabled: true}
    - systemd: {name: old, state: stopped, enabled: false}
    - lineinfile: {path: /etc/lab.conf, line: more}
      notify: Restart lab
  handlers:
    - name: Restart lab
      service: {name: lab, state: restarted}
`

func TestAccountsAndServices(t *testing.T) {
	l := harness.ParallelHost(t)
	onSystemdHost(l, labUnit)
	applyPlay(l, "[{hosts: all, gather_facts: false, become: true, tasks: [ping: ]}]") // installs the agent
	before := onSystemdHost(l, hostState)
	run := applyPlay(l, systemPlay)
	wantVolant(l, "blame h1 /etc/passwd", 0, run, "entries of users or groups", "changed since  no")
	if out := wantVolant(l, "blame h1 /etc/fstab", 1, "no change of"); strings.Contains(out, "--become") {
		t.Errorf("expected no advice to read root's store, which was read:\n%s", out)
	}
	const invocation = "systemctl show -P InvocationID lab"
	started := onSystemdHost(l, invocation)
	if got := undoResults(l, 0, run, "--check")["h1"]; got.State != record.HostUndone {
		t.Errorf("expected the preview to undo everything, got %+v", got)
	}
	wantOnlyReported(l, before, 0, run)
	if onSystemdHost(l, invocation) == started {
		t.Error("expected the undo to restart lab")
	}
}

func TestUndoStopsAServiceThatTheFirstPythonModuleStarted(t *testing.T) {
	l := harness.ParallelHost(t)
	onSystemdHost(l, labUnit)
	l.Env = append(l.Env, "VOLANT_NATIVE_MODULES=off")
	for _, task := range []string{"service: {name: spare, state: started}", "systemd: {name: spare.service, state: restarted}"} {
		run := applyAsRoot(l, task)
		wantVolant(l, "undo "+run, 0, "stopped       service spare")
		onSystemdHost(l, "! systemctl is-active spare")
	}
}

func TestAccountOfAnotherProcessStays(t *testing.T) {
	l := harness.ParallelHost(t)
	onSystemdHost(l, `systemd-run sh -c 'until [ -e /run/started ]; do sleep 0.1; done; useradd other; touch /run/added; sleep 60'`)
	run := applyPlay(l, `
- hosts: all
  gather_facts: false
  become: true
  tasks:
    - shell: useradd own
    - shell: touch /run/started; until [ -e /run/added ]; do sleep 0.1; done
`)
	t.Log(wantVolant(l, "undo "+run, 2, "another process"))
	onSystemdHost(l, "id other && ! id own")

	// This task sleeps while the account is added, so the agent finds that it is not the writer.
	onSystemdHost(l, `mkfifo /run/fifo; systemd-run sh -c 'exec >/run/fifo; sleep 2; useradd third; sleep 2; echo'`)
	run = applyAsRoot(l, "shell: useradd own", "shell: read line </run/fifo")
	t.Log(wantVolant(l, "undo "+run, 2, "partly undone", "another process"))
	onSystemdHost(l, "id third && ! id own")
}

// TestSystemModules covers the remaining kinds, with native modules and with Python ones.
func TestSystemModules(t *testing.T) {
	harness.ReleaseTier(t)
	l := harness.ParallelHost(t)
	l.Env = append(l.Env, "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	onSystemdHost(l, labUnit)
	applyPlay(l, "[{hosts: all, gather_facts: false, become: true, tasks: [apt: {name: [cron, procps], update_cache: true}]}]")
	before, env := onSystemdHost(l, hostState), l.Env
	for _, native := range []string{"on", "off"} {
		l.Env = append(slices.Clip(env), "VOLANT_NATIVE_MODULES="+native)
		run := applyPlay(l, strings.Replace(systemPlay, "  handlers:", `
    - cron: {name: one, job: /bin/true}
    - cron: {name: two, job: /bin/true, user: app}
    - cron: {name: three, job: /bin/true, user: root, cron_file: lab}
    - ansible.posix.sysctl: {name: net.ipv4.tcp_fin_timeout, value: "33", sysctl_file: /etc/sysctl.d/lab.conf}
    - ansible.posix.mount: {path: /etc/lab/tmp, src: lab, fstype: tmpfs, state: mounted}
    - hostname: {name: renamed}
    - systemd: {name: cron, masked: true}
    - systemd: {name: cron, state: stopped}
  handlers:`, 1))
		t.Log(wantVolant(l, "runs changes "+run, 0))
		wantOnlyReported(l, before, 0, run)
	}

	// A restart that fails is repeated with the restored configuration, unless the run started the service.
	out, code := l.Playbook(`
- hosts: all
  gather_facts: false
  become: true
  tasks:
    - service: {name: spare, state: started}
    - copy: {dest: /etc/lab.conf, content: bad}
    - service: {name: old, state: stopped}
    - service: {name: "{{ item }}", state: restarted}
      loop: [lab, spare]
`)
	l.Want(out, code, 2)
	wantOnlyReported(l, before, 0, "last")
}

func TestInstallUndoInstall(t *testing.T) {
	harness.ReleaseTier(t)
	l := harness.ParallelHost(t)
	applyPlay(l, "[{hosts: all, gather_facts: false, become: true, tasks: [apt: {update_cache: true}]}]")
	before := onSystemdHost(l, hostState)
	for range 2 {
		run := applyPlay(l, `
- hosts: all
  gather_facts: false
  become: true
  tasks:
    - apt: {name: [nginx, unattended-upgrades], update_cache: true}
    - lineinfile: {path: /etc/nginx/nginx.conf, regexp: ^worker_processes, line: worker_processes 1;}
    - copy: {dest: /etc/nginx/conf.d/lab.conf, content: "server { listen 127.0.0.1:8080; return 200 served; }"}
      notify: Restart nginx
    - service: {name: nginx, state: started, enabled: true}
  handlers:
    - name: Restart nginx
      service: {name: nginx, state: restarted}
`)
		l.Eventually("h1", `python3 -c 'import urllib.request as u; print(u.urlopen("http://127.0.0.1:8080").read().decode())'`, "served")
		wantVolant(l, "undo --check "+run, 0, "nginx")
		wantOnlyReported(l, before, 0, run, "--purge")
		if left := changedSince(l, before); len(left) > 0 {
			t.Errorf("expected the purge to leave nothing, got %q", left)
		}
	}
}

// Debian's nginx-common has the unit and the configuration, and nginx has the program.
func TestUndoOfAnInstallationStopsForANewerSite(t *testing.T) {
	harness.ReleaseTier(t)
	l := harness.ParallelHost(t)
	installation := applyPlay(l, `
- hosts: all
  gather_facts: false
  become: true
  tasks:
    - apt: {name: nginx, update_cache: true}
    - service: {name: nginx, state: started, enabled: true}
`)
	site := l.File("later.yml", `
- hosts: all
  gather_facts: false
  become: true
  tasks:
    - copy: {dest: /etc/nginx/conf.d/lab.conf, content: "server { listen 127.0.0.1:8080; return 200 served; }"}
    - service: {name: nginx, state: restarted}
`)
	wantVolant(l, "playbook -i "+l.Inventory()+" "+site, 0, "changed=2")

	wantLeftAlone(l, installation, wire.CauseDependency)
	onSystemdHost(l, "systemctl restart nginx")
	l.Eventually("h1", `python3 -c 'import urllib.request as u; print(u.urlopen("http://127.0.0.1:8080").read().decode())'`, "served")

	wantVolant(l, "undo --override "+installation, 0)
	onSystemdHost(l, "! test -e /usr/sbin/nginx && test -e /etc/nginx/conf.d/lab.conf")
}

var devsecPath = flag.String("devsec", "", "a collections path with devsec.hardening and community.crypto, for TestHardeningRoles")

func TestHardeningRoles(t *testing.T) {
	collections := *devsecPath
	if !harness.Exists(filepath.Join(collections, "ansible_collections/devsec/hardening")) {
		t.Skip("needs -devsec=DIR, a collections path with devsec.hardening and community.crypto")
	}
	l := harness.ParallelHost(t)
	l.Env = append(l.Env, "ANSIBLE_COLLECTIONS_PATH="+collections+":"+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	applyPlay(l, "[{hosts: all, gather_facts: false, become: true, tasks: [apt: {name: procps, update_cache: true}]}]")
	onSystemdHost(l, "ssh-keygen -A") // the role expects every type of host key
	before := onSystemdHost(l, hostState)
	run := applyPlay(l, `
- hosts: all
  become: true
  vars:
    # A container cannot run auditd, and can set only the kernel parameters of its network.
    os_auditd_enabled: false
    sysctl_unsupported_entries: "{{ sysctl_config | combine(sysctl_custom_config) | reject('match', 'net[.]ipv') }}"
  roles: [devsec.hardening.os_hardening, devsec.hardening.ssh_hardening]
`)
	if changed := changedSince(l, before); !slices.Contains(changed, "/etc/ssh/sshd_config") || !slices.Contains(changed, "/etc/login.defs") {
		t.Fatalf("expected the roles to configure sshd and logins, got changes of %q", changed)
	}
	wantOnlyReported(l, before, 2, run, "--override")
	onSystemdHost(l, "! grep -r passwdqc /etc/pam.d") // the module is removed
	out, code := l.Run(time.Minute, filepath.Join(harness.Reference(t), "bin/ansible"), "all", "-i", l.Inventory(), "-b", "-m", "ping",
		"--ssh-extra-args=-o ControlPath=none")
	l.Want(out, code, 0, "pong")
}
