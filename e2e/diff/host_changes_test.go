package diff

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// probe is a Python module that reports what its process sees of the host.
const probe = `
import grp, importlib, locale, os, platform, pwd, resource, signal, socket, ssl, subprocess, sys, time
from ansible.module_utils.basic import AnsibleModule

def tried(what):
    try:
        return str(what())
    except Exception as e:
        return type(e).__name__

def verified():
    with socket.create_connection(('localhost', 4443), 5) as plain:
        with ssl.create_default_context().wrap_socket(plain, server_hostname='localhost'):
            return 'verified'

def main():
    module = AnsibleModule(dict(daemon=dict()), supports_check_mode=True)
    if module.params['daemon']:
        subprocess.Popen(['/opt/daemon', module.params['daemon']], start_new_session=True, **dict.fromkeys(['stdin', 'stdout', 'stderr'], subprocess.DEVNULL))
    umask = os.umask(0)
    os.umask(umask)
    module.exit_json(seen=dict(
        zone=time.strftime('%Z'),
        moved=tried(lambda: socket.gethostbyname('moved')),
        package=tried(lambda: importlib.import_module('volant_probe').VALUE),
        mine=tried(lambda: importlib.import_module('volant_mine').VALUE),
        answered=tried(lambda: socket.gethostbyname('answered.test')),
        server=tried(verified),
        user=tried(lambda: pwd.getpwnam('leaver').pw_uid),
        path=os.environ.get('PATH', ''), language=os.environ.get('LANG', ''), encoding=locale.getpreferredencoding().lower(),
        prefix=os.path.realpath(sys.prefix),
        linked=tried(lambda: importlib.import_module('volant_linked').VALUE),
        node=platform.node(),
        files=resource.getrlimit(resource.RLIMIT_NOFILE),
        umask=umask,
        groups=sorted(tried(lambda: grp.getgrgid(g).gr_name) for g in os.getgroups()),
        hangup=str(signal.getsignal(signal.SIGHUP)), interrupt=str(signal.getsignal(signal.SIGINT)),
        environment=os.environ.get('VOLANT_PROBE', ''),
    ))

main()
`

// look has the tasks that run between two changes: built-in modules, a Python module, and both as
// another user.
const look = `
- file: {path: /tmp/zone, state: touch, modification_time: "202601010000.00", access_time: "202601010000.00"}
- stat: {path: /tmp/zone}
  register: zone
- wait_for: {host: moved, port: 22, timeout: 1, connect_timeout: 1}
  register: moved
  ignore_errors: true
- wait_for: {host: answered.test, port: 22, timeout: 1, connect_timeout: 1}
  register: answered
  ignore_errors: true
- uri: {url: "https://localhost:4443/"}
  register: server
  ignore_errors: true
- systemd: {name: probe, enabled: true}
  check_mode: true
  register: unit
- getent: {database: passwd, key: leaver, fail_key: false}
  register: leaver
- shell: grep SigIgn /proc/self/status; date +%Z; hostname; umask; ulimit -n; id; echo $LANG $PATH $VOLANT_PROBE; cat /tmp/reloaded-* | sort
  register: command
- probe:
  register: python
- probe:
  vars: {ansible_python_interpreter: /opt/python/bin/python3}
  register: venv
- shell: grep SigIgn /proc/self/status; ulimit -n; umask; id; echo $LANG $PATH $VOLANT_PROBE
  become: true
  become_user: changed
  ignore_errors: true
  register: user
- probe:
  become: true
  become_user: changed
  ignore_errors: true
  register: user_python
- set_fact:
    seen: "{{ seen | default([]) + [{'change': change, 'zone': zone.stat.mtime, 'moved': moved is failed, 'answered': answered is failed, 'server': server is failed,
      'unit': unit.changed, 'leaver': leaver.ansible_facts.getent_passwd.leaver, 'command': command.stdout, 'python': python.seen, 'venv': venv.seen.prefix,
      'user': user.stdout | default('refused') if user is success else 'refused', 'user_python': user_python.seen | default('refused')}] }}"
- file: {path: /tmp/looked, state: touch}
`

// hostChanges are made in order, with the tasks of look before and after each.
var hostChanges = []struct{ name, shell string }{
	{"nothing", "true"},
	{"daemons told to reload", "kill -HUP $(cat /tmp/daemon-*.pid); sleep 1"},
	{"time zone", "ln -sf /usr/share/zoneinfo/Asia/Tokyo /etc/localtime"},
	{"time zone, file in place", "rm /etc/localtime; cp /usr/share/zoneinfo/America/New_York /etc/localtime"},
	{"hosts file", "echo 127.0.0.1 moved >>/etc/hosts"},
	{"name service", "cp /etc/nsswitch.conf /etc/nsswitch.old; sed -i 's/^hosts:.*/hosts: dns/' /etc/nsswitch.conf"},
	{"name service again", "cat /etc/nsswitch.old >/etc/nsswitch.conf; rm /etc/nsswitch.old"},
	{"name server", "echo nameserver 127.0.0.2 >/etc/resolv.conf"},
	{"package in a new directory", "d=$(python3 -c 'import site; print(site.getsitepackages()[0])'); rm -rf $d; mkdir -p $d; echo VALUE=1 >$d/volant_probe.py"},
	{"package path", "d=$(python3 -c 'import site; print(site.getsitepackages()[0])'); mkdir -p /opt/linked; echo VALUE=2 >/opt/linked/volant_linked.py; echo /opt/linked >$d/linked.pth"},
	{"packages of the users", "for u in deploy changed; do runuser -u $u -- sh -c 'cd; d=$(HOME=$PWD python3 -m site --user-site); mkdir -p $d; echo VALUE=3 >$d/volant_mine.py'; done"},
	{"interpreter", "ln -sfn /opt/python2nd /opt/python"},
	{"unit's link removed", "rm /etc/systemd/system/multi-user.target.wants/probe.service"},
	{"unit's link made", "ln -s /etc/systemd/system/probe.service /etc/systemd/system/multi-user.target.wants/"},
	{"certificate authority removed", "rm /usr/local/share/ca-certificates/probe.crt; update-ca-certificates --fresh"},
	{"host name", "hostname renamed"},
	{"limits", "echo 'changed - nofile 3000' >/etc/security/limits.d/probe.conf"},
	{"limits in place", "echo 'changed - nofile 2000' >/etc/security/limits.d/probe.conf"},
	{"groups", "usermod -aG games changed"},
	{"umask", "echo 'Defaults umask=0027' >/etc/sudoers.d/umask"},
	{"locale", "echo LANG=C.UTF-8 >/etc/default/locale"},
	{"environment", "printf 'VOLANT_PROBE=1\\nPATH=/opt/tools:/usr/bin:/bin:/usr/sbin:/sbin\\n' >/etc/environment"},
	{"sudo rule revoked", "echo 'deploy ALL=(ALL, !changed) NOPASSWD: ALL' >/etc/sudoers.d/deploy"},
	{"sudo rule granted", "echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy"},
	// This lasts until it has been observed, because an expired user cannot use sudo to undo it.
	{"login user expired", "rm -f /tmp/looked; chage -E 1 deploy; systemd-run -q sh -c 'until [ -e /tmp/looked ]; do sleep 0.1; done; chage -E -1 deploy'"},
	{"home of the login user tidied", "rm -rf /home/deploy/.local /home/deploy/.cache /home/deploy/.ansible"},
	{"groups and limits of the login user", "usermod -aG games deploy; echo 'deploy - nofile 2500' >>/etc/security/limits.d/probe.conf"}, // for another run
	{"another user removed", "userdel leaver"},
	{"the user removed", "kill $(cat /tmp/daemon-user*.pid); sleep 0.5; userdel changed"},
}

// restore undoes the changes and starts what the tasks observe.
const restore = `ln -sf /usr/share/zoneinfo/Etc/UTC /etc/localtime; sed -i /moved/d /etc/hosts; hostname h1; : >/etc/resolv.conf; : >/etc/environment
[ ! -e /etc/nsswitch.old ] || mv /etc/nsswitch.old /etc/nsswitch.conf
rm -rf /opt/linked $(python3 -c 'import site; print(site.getsitepackages()[0])') /home/*/.local/lib /etc/security/limits.d/probe.conf /etc/default/locale /etc/sudoers.d/umask
for f in /tmp/daemon-*.pid; do [ ! -e $f ] || kill $(cat $f) 2>/dev/null; done; rm -f /tmp/daemon-* /tmp/reloaded-*
echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy; gpasswd -d changed games >/dev/null 2>&1; gpasswd -d deploy games >/dev/null 2>&1
id changed >/dev/null 2>&1 || { rm -rf /home/changed; useradd -u 1500 -m changed; }; id leaver >/dev/null 2>&1 || useradd -u 1501 leaver; chage -E -1 deploy
grep -q pam_env /etc/pam.d/sudo || printf 'session required pam_env.so\nsession required pam_env.so envfile=/etc/default/locale\n' >>/etc/pam.d/sudo
printf '[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/probe.service; systemctl daemon-reload; systemctl -q enable probe
for v in python1st python2nd; do [ -e /opt/$v ] || python3 -m venv --without-pip /opt/$v; done; ln -sfn /opt/python1st /opt/python
cat >/opt/daemon <<'END'
#!/bin/sh
trap 'echo $1 >>/tmp/reloaded-$1' HUP
echo $$ >/tmp/daemon-$1.pid
while :; do sleep 0.1; done
END
cat >/opt/names <<'END'
import socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.bind(('127.0.0.2', 53))
while True:
    q, peer = s.recvfrom(512)
    end = q.index(b'\0', 12) + 5
    a = q[12:end].startswith(b'\x08answered\x04test\0\0\x01')
    s.sendto(q[:2] + b'\x81\x80\0\1' + (b'\0\1' if a else b'\0\0') + bytes(4) + q[12:end] + (b'\xc0\x0c\0\1\0\1\0\0\0\0\0\4\x7f\0\0\1' if a else b''), peer)
END
chmod 755 /opt/daemon; cd /opt
[ -e ca.crt ] || openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=probe -addext keyUsage=critical,keyCertSign,cRLSign -keyout ca.key -out ca.crt 2>/dev/null
[ -e server.crt ] || { printf 'subjectAltName=DNS:localhost\nauthorityKeyIdentifier=keyid\nsubjectKeyIdentifier=hash\n' >ext; openssl req -newkey rsa:2048 -nodes -subj /CN=localhost -keyout server.key -out server.csr 2>/dev/null
openssl x509 -req -in server.csr -CA ca.crt -CAkey ca.key -CAcreateserial -days 30 -extfile ext -out server.crt 2>/dev/null; }
mkdir -p /usr/local/share/ca-certificates; cp ca.crt /usr/local/share/ca-certificates/probe.crt; update-ca-certificates >/dev/null 2>&1
systemctl -q is-active probe-names || systemd-run -q --unit=probe-names python3 /opt/names
systemctl -q is-active probe-server || systemd-run -q --unit=probe-server openssl s_server -accept 4443 -www -cert /opt/server.crt -key /opt/server.key`

// daemons are started in each of the ways that a task can run in.
const daemons = `
    - shell: /opt/daemon native >/dev/null 2>&1 </dev/null &
    - probe: {daemon: python}
    - {shell: /opt/daemon user >/dev/null 2>&1 </dev/null &, become: true, become_user: changed}
    - {probe: {daemon: user-python}, become: true, become_user: changed}
`

// TestHostChangesBetweenTasks: a task sees every change to its host since the previous task, as
// with ansible-core, which starts a process for each module. A second run sees changes that affect
// logins. -diff.cache names a directory that caches ansible-core's results. Without them, the
// test takes ten minutes on a busy machine and needs a longer -timeout.
func TestHostChangesBetweenTasks(t *testing.T) {
	harness.ReleaseTier(t)
	l := harness.NewLab(t, "systemd", "1")
	l.Env = append(l.Env, "ANSIBLE_PIPELINING=1") // else ansible-core needs ACLs to become another user than root
	l.File("library/probe.py", probe)
	l.File("look.yml", look)
	const head = "- hosts: all\n  gather_facts: false\n  tasks:\n"
	// By default, ansible-core would write into this machine's real home directory, which is read-only.
	const tail = `    - copy: {content: '{{ seen | to_json }}', dest: '{{ out }}'}
      delegate_to: localhost
      vars: {ansible_remote_tmp: '{{ playbook_dir }}/.ansible/tmp'}
`
	var b strings.Builder
	b.WriteString(head + daemons)
	for _, c := range hostChanges {
		fmt.Fprintf(&b, "    - shell: %s\n      become: true\n      register: made\n      until: made is success\n      retries: 20\n      delay: 1\n    - include_tasks: look.yml\n      vars: {change: %q}\n", harness.Quoted(c.shell), c.name)
		if c.name == "login user expired" { // the host undoes that in the background; a failed sudo is not retried
			b.WriteString("    - pause: {seconds: 2}\n")
		}
	}
	site := l.File("site.yml", b.String()+tail)
	again := l.File("again.yml", head+"    - include_tasks: look.yml\n      vars: {change: another run}\n"+tail)
	run := func(name, program string, args ...string) (all []map[string]any) {
		t.Helper()
		if out, code := l.Exec("h1", restore); code != 0 {
			t.Fatal(out)
		}
		for i, book := range []string{site, again} {
			file := filepath.Join(l.Home, name+".json")
			l.Env = append(l.Env, "ANSIBLE_SSH_CONTROL_PATH_DIR="+filepath.Join("/tmp", fmt.Sprintf("volant-%d-%d", os.Getpid(), i))) // a login for each run
			out, code := l.Run(20*time.Minute, program, append(args, "-i", l.Inventory(), book, "-e", "out="+file)...)
			l.Want(out, code, 0, "failed=0", "unreachable=0")
			text, err := os.ReadFile(file)
			var seen []map[string]any
			if err != nil || json.Unmarshal(text, &seen) != nil || len(seen) != []int{len(hostChanges), 1}[i] {
				t.Fatalf("%v %s", err, text)
			}
			all = append(all, seen...)
		}
		return all
	}
	want := recorded(t, probe+look+b.String()+restore, func() []map[string]any {
		return run("core", filepath.Join(harness.Reference(t), "bin", "ansible-playbook"))
	})
	for i, got := range run("volant", "volant", "playbook") {
		for key, w := range want[i] {
			if g, w := asJSON(t, got[key]), asJSON(t, w); g != w {
				t.Errorf("after %s: %s is %s, with ansible-core %s", got["change"], key, g, w)
			}
		}
	}
}

// recorded returns the cached result for the question, or calls ask.
func recorded(t *testing.T, question string, ask func() []map[string]any) (answer []map[string]any) {
	t.Helper()
	dir := *diffCacheDir
	file := filepath.Join(dir, fmt.Sprintf("hostchanges-%x.json", sha256.Sum256([]byte(question))))
	if text, err := os.ReadFile(file); dir != "" && err == nil && json.Unmarshal(text, &answer) == nil {
		return answer
	}
	answer = ask()
	if dir != "" {
		_ = os.WriteFile(file, []byte(asJSON(t, answer)), 0o644) // only a cache
	}
	return answer
}

func asJSON(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
