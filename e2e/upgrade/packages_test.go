package upgrade

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// older builds a commit as its users do, so that it reports its real version, and returns the directory of its programs.
func older(t *testing.T, commit string) (bin string) {
	t.Helper()
	source := t.TempDir()
	harness.Must(t, nil, "git", "clone", "--quiet", "--shared", "--no-checkout", harness.Root(t), source)
	harness.Must(t, nil, "git", "-C", source, "checkout", "--quiet", commit)
	harness.Must(t, nil, "make", "-C", source, "build", "AGENTS=amd64")
	return filepath.Join(source, "bin")
}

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
	latest, old := harness.Releases[len(harness.Releases)-1], t.TempDir()
	harness.Must(t, []string{"SOURCE_DATE_EPOCH=1790000000", "HELPER=" + filepath.Join(l.Bin, "volant")},
		filepath.Join(harness.Root(t), "scripts/dist/pack.sh"), filepath.Join(older(t, latest.Commit), "volant"), "amd64", latest.Version, old)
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
				do("systemctl enable -q --now volant && sleep 2 && systemctl is-active volant")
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

// TestUpgradeAndBack: a controller of each release leaves an agent, its keys, a journal and caches.
// This build works with all of them, and so does that release afterward.
func TestUpgradeAndBack(t *testing.T) {
	harness.ReleaseTier(t)
	for _, r := range harness.Releases {
		t.Run(r.Version, func(t *testing.T) { upgradeAndBack(t, r.Commit) })
	}
}

func upgradeAndBack(t *testing.T, commit string) {
	l := harness.NewLab(t, "systemd", "2")
	bin := older(t, commit)
	if err := os.Remove(filepath.Join(bin, "volant-lab")); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("cp", filepath.Join(l.Bin, "volant-lab"), bin).CombinedOutput(); err != nil {
		t.Fatal(string(out))
	}
	first := l.With(bin)
	const play = `
- hosts: all
  become: true
  tasks:
    - command: "true"
    - file: {path: /var/tmp/fails, state: absent}
    - command: test ! -e /var/tmp/wanted
    - ping:
`
	for i, c := range []*harness.Lab{first, l, first, l} {
		l.Exec("h1", "touch /var/tmp/wanted")
		out, code := c.Playbook(play)
		c.Want(out, code, 2, "failed=1", "ok=5")
		l.Exec("h1", "rm /var/tmp/wanted")
		next := []*harness.Lab{l, first, l, l}[i]
		out, code = next.Playbook(play)
		next.Want(out, code, 0, "ok=5", "unreachable=0")
		out, code = next.Run(time.Minute, "volant", "agent", "status", "-i", l.Inventory())
		next.Want(out, code, 0, "running")
		t.Log(out)
	}

	// Only 0.1.0 replaces a newer agent. From now on, the installed one stays.
	serving := func() string {
		out, _ := l.Exec("h1", "pgrep -f '[v]olant-agent.* serve'")
		return out
	}
	for agent, i := serving(), 0; i < 3; i++ {
		for _, c := range []*harness.Lab{l, first} {
			out, code := c.Playbook(play)
			c.Want(out, code, 0, "ok=5")
			if now := serving(); now != agent && i > 0 {
				t.Errorf("round %d: the agent was replaced again: %s, then %s", i, agent, now)
			}
			agent = serving()
		}
	}

	// An interrupted run resumes with the other build.
	site := first.File("long.yml", `
- hosts: all
  gather_facts: false
  become: true
  tasks:
    - set_fact: {known: 42}
    - shell: echo began >> /var/tmp/log; sleep 10; echo ended >> /var/tmp/log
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
	out, code := l.Run(time.Minute, "volant", "playbook", "--resume", "last")
	l.Want(out, code, 0, "ok=3")
	if out, _ := l.Exec("h1", "cat /var/tmp/log"); out != "began\nended\n" {
		t.Errorf("the task ran more or less than once: %q", out)
	}
}
