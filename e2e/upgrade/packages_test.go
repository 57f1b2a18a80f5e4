package upgrade

import (
	"flag"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// one is the only file that a pattern matches.
func one(t *testing.T, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(pattern)
	if err != nil || len(found) != 1 {
		t.Fatalf("%s: %v, %v; make dist writes them", pattern, found, err)
	}
	return found[0]
}

var distDir = flag.String("dist", "", "the directory with the packages of make dist, for TestPackages")

// TestPackages installs each package of `make dist` on a new host, over that of the latest release.
// Both versions run a playbook on another host, and then the package is removed.
func TestPackages(t *testing.T) {
	harness.ReleaseTier(t)
	dist := *distDir
	if dist == "" {
		t.Skip("runs in make check NAME=dist-test")
	}
	l := harness.NewLab(t, "systemd", "3")
	previous, old := filepath.Join(harness.PreviousRelease(t), "volant"), t.TempDir()
	harness.Must(t, []string{"SOURCE_DATE_EPOCH=1790000000", "HELPER=" + filepath.Join(l.Bin, "volant")},
		filepath.Join(harness.Root(t), "scripts/dist/pack.sh"), previous, "amd64", harness.PreviousVersion, old)
	on := func(host string) func(command string) string {
		return func(command string) string {
			l.T.Helper()
			out, code := l.Run(5*time.Minute, "volant-lab", "exec", "--dir", l.Dir, host, "cd /srv && export HOME=/root && "+command)
			if code != 0 {
				l.T.Fatalf("%s: %s: exit %d\n%s", host, command, code, out)
			}
			return out
		}
	}
	const ours = `find / -xdev -path /proc -prune -o -path /root/packages -prune -o -iname '*volant*' -print | grep -v -e ^/etc/volant-lab -e ^/sys | sort`
	for _, c := range []struct {
		host, kind, prepare, install, version, remove string
	}{
		{
			"h1", "deb", "apt-get update -q && apt-get install -qy --no-install-recommends ansible-core", "apt-get install -qy --allow-downgrades ",
			"dpkg-query -W -f '${Version} ${Maintainer}' volant", "apt-get purge -qy volant",
		},
		{"h2", "rpm", "apt-get update -q && apt-get install -qy --no-install-recommends ansible-core rpm", "rpm -U --nodeps ", "rpm -q --qf '%{VERSION} %{LICENSE} %{BUILDHOST}' volant", "rpm -e volant"},
	} {
		t.Run(c.kind, func(t *testing.T) {
			l.T = t
			do := on(c.host)
			root := filepath.Join(l.Dir, "hosts", c.host, "root")
			harness.Must(t, nil, "mkdir", "-p", root+"/root/packages/old", root+"/root/packages/new", root+"/root/.ssh")
			harness.Must(t, nil, "cp", one(t, old+"/volant*64."+c.kind), root+"/root/packages/old/volant."+c.kind)
			pattern := map[string]string{"deb": "/volant*_amd64.deb", "rpm": "/volant*.x86_64.rpm"}[c.kind]
			harness.Must(t, nil, "cp", one(t, dist+pattern), root+"/root/packages/new/volant."+c.kind)
			harness.Must(t, nil, "install", "-m", "600", filepath.Join(l.Dir, "keys/id"), root+"/root/.ssh/id_ed25519")
			do(c.prepare)
			before := do(ours)
			do(`printf 'h3 ansible_user=deploy ansible_ssh_common_args="-o StrictHostKeyChecking=accept-new"\n' > hosts
cat > site.yml << 'END'
- hosts: all
  become: true
  tasks:
    - copy: {content: "{{ ansible_facts.hostname }}", dest: /etc/motd}
    - command: id -un
      register: r
    - assert: {that: r.stdout == 'root'}
END`)
			for _, build := range []string{"old", "new"} {
				do(c.install + "/root/packages/" + build + "/volant." + c.kind)
				if out := do("volant playbook -i hosts site.yml"); !strings.Contains(out, "ok=4") {
					t.Errorf("%s: %s", build, out)
				}
				t.Log(build, do(c.version), do("volant version; volant agent status -i hosts"))
			}
			if c.kind == "deb" {
				do("systemctl enable -q --now volant")
				do(`timeout 60 sh -c 'until journalctl -q -u volant | grep -q /first/; do sleep 0.1; done' && systemctl is-active volant`)
				if out := do(`journalctl -q -u volant; python3 -c 'import urllib.request as u; print(u.urlopen("http://127.0.0.1:8440/healthz").read())'`); !strings.Contains(out, "/first/") || !strings.Contains(out, "ok") {
					t.Errorf("the server: %s", out)
				}
				do(`cd /usr/share/doc/volant/examples && cp volant-site.* /etc/systemd/system/ && cd /etc/systemd/system &&
sed -i -e 's/^User=.*/User=root/' -e 's,^WorkingDirectory=.*,WorkingDirectory=/srv,' -e 's/-i inventory/-i hosts/' volant-site.service &&
systemctl daemon-reload && systemctl enable -q --now volant-site.timer && systemctl is-active volant-site.timer && systemctl start volant-site.service`)
				if out := do("journalctl -q -u volant-site.service"); !strings.Contains(out, "ok=4") {
					t.Errorf("the example of a timer: %s", out)
				}
				do("systemctl disable -q --now volant-site.timer && rm /etc/systemd/system/volant-site.* && systemctl daemon-reload && systemctl clean --what=state volant-site.timer 2>&1; rm -f /var/lib/systemd/timers/*volant*")
			}
			if out := do("volant-agent version && man -w volant-playbook || ls /usr/share/man/man1/volant-playbook.1.gz"); !strings.Contains(out, "volant-agent ") {
				t.Error(out)
			}
			do("volant agent uninstall all -i hosts && " + c.remove + " && rm -rf hosts site.yml ~/.local/state/volant ~/.cache/volant")
			if after := do(ours); after != before {
				t.Errorf("left:\n%s\nbefore:\n%s", after, before)
			}
		})
	}
}

// TestUpgradeFromThePreviousRelease uses the agents, keys, journal and caches that the controller
// of the previous release has left on systemd hosts.
func TestUpgradeFromThePreviousRelease(t *testing.T) {
	bin := harness.PreviousRelease(t)
	l := harness.NewLab(t, "systemd", "2")
	first := l.With(bin)
	const play = `
- hosts: all
  become: true
  tasks:
    - command: "true"
    - ping:
`
	out, code := first.Playbook(play)
	l.Want(out, code, 0, "ok=3")

	// An interrupted run resumes with this build.
	site := first.File("long.yml", `
- hosts: all
  gather_facts: false
  become: true
  tasks:
    - set_fact: {known: 42}
    - shell: echo began >> /var/tmp/log; until test -e /var/tmp/continue; do sleep 0.1; done; echo ended >> /var/tmp/log
    - assert: {that: known == 42}
`)
	cmd := exec.Command(filepath.Join(first.Bin, "volant"), "playbook", "-i", l.Inventory(), "--limit", "h1", site)
	cmd.Env, cmd.Dir = first.Env, first.Home
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	l.Eventually("h1", "cat /var/tmp/log", "began")
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	l.MustExec("h1", "touch /var/tmp/continue")
	out, code = l.Run(time.Minute, "volant", "playbook", "--resume", "last")
	l.Want(out, code, 0, "ok=3")
	if out, _ := l.Exec("h1", "cat /var/tmp/log"); out != "began\nended\n" {
		t.Errorf("the task ran more or less than once: %q", out)
	}

	out, code = l.Playbook(play)
	l.Want(out, code, 0, "ok=3", "unreachable=0")
	out, code = l.Run(time.Minute, "volant", "agent", "status", "-i", l.Inventory())
	l.Want(out, code, 0, "running")
	if strings.Contains(out, harness.PreviousVersion) {
		t.Errorf("expected the agents to be replaced:\n%s", out)
	}
}
