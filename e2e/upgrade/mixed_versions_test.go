package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// built makes the named commands as another version of this tree: of a release,
// and of a range of protocol versions, 0 being this tree's own.
func built(t *testing.T, lab, release string, oldest, newest int, names ...string) string {
	t.Helper()
	dir := t.TempDir()
	args := []string{"build", "-ldflags", "-s -w -X volant/wire.Build=" + release + " -X main.version=" + release}
	if newest != 0 {
		out, err := exec.Command("go", "list", "-f", "{{.Dir}}", "volant/wire").Output()
		if err != nil {
			t.Fatal(err)
		}
		source := filepath.Join(strings.TrimSpace(string(out)), "wire.go")
		text, err := os.ReadFile(source)
		if err != nil {
			t.Fatal(err)
		}
		changed := string(text)
		for name, n := range map[string]int{"Version": newest, "MinVersion": oldest} {
			before, rest, ok := strings.Cut(changed, "\nconst "+name+" = ")
			_, after, ok2 := strings.Cut(rest, "\n")
			if !ok || !ok2 {
				t.Fatalf("%s does not say what %s is", source, name)
			}
			changed = fmt.Sprintf("%s\nconst %s = %d\n%s", before, name, n, after)
		}
		replaced := filepath.Join(dir, "wire.go")
		overlay, err := json.Marshal(map[string]map[string]string{"Replace": {source: replaced}})
		if err != nil {
			t.Fatal(err)
		}
		for path, b := range map[string][]byte{replaced: []byte(changed), filepath.Join(dir, "overlay.json"): overlay} {
			if err := os.WriteFile(path, b, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		args = append(args, "-overlay", filepath.Join(dir, "overlay.json"))
	}
	bin := filepath.Join(dir, "bin")
	packages := []string{}
	for _, name := range names {
		packages = append(packages, "volant/cmd/"+name)
	}
	if err := os.Mkdir(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", append(append(args, "-o", bin+"/"), packages...)...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatal(string(out))
	}
	b, err := os.ReadFile(filepath.Join(lab, "volant-lab"))
	if err == nil {
		err = os.WriteFile(filepath.Join(bin, "volant-lab"), b, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	return bin
}

// together is a directory of a controller, the agent that it installs, and the lab.
func together(t *testing.T, controller, agent string) string {
	t.Helper()
	dir := t.TempDir()
	for name, from := range map[string]string{"volant": controller, "volant-lab": controller, "volant-agent": agent} {
		if err := os.Link(filepath.Join(from, name), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// TestReleasedBuilds: this tree works with the agents, keys and caches of each released
// commit and replaces its agents, and the released controller works with the new ones.
func TestReleasedBuilds(t *testing.T) {
	harness.SystemTier(t)
	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	current := built(t, bin, "1.0.0", 0, 0, "volant", "volant-agent")
	for _, release := range harness.Releases {
		t.Run(release.Version, func(t *testing.T) {
			l := harness.NewLab(t, "process", "1")
			old, ours := l.With(harness.BuildRelease(t, release.Commit)), l.With(current)
			sshd := func(action string) {
				out, code := l.Run(time.Minute, "volant-lab", "sshd", action, "--dir", l.Dir, "h1")
				l.Want(out, code, 0)
			}
			const play = `
- hosts: all
  tasks:
    - copy: {content: "{{ ansible_facts.system }}", dest: ./kept}
    - command: cat kept
      register: r
      changed_when: false
    - assert: {that: r.stdout == 'Linux'}
`
			// Without SSH, a controller can only use the agent that is there.
			for _, step := range []struct {
				controller     *harness.Lab
				ssh            bool
				changed, agent string
			}{{old, true, "1", "0.0.1"}, {ours, false, "0", "0.0.1"}, {ours, true, "0", "1.0.0"}, {old, false, "0", "1.0.0"}} {
				if !step.ssh {
					sshd("stop")
				}
				out, code := step.controller.Playbook(play)
				l.Want(out, code, 0, "ok=4", "changed="+step.changed, "unreachable=0")
				if !step.ssh {
					sshd("start")
				}
				out, code = ours.Run(time.Minute, "volant", "agent", "status", "-i", l.Inventory())
				l.Want(out, code, 0, "running", " "+step.agent+", ")
			}
		})
	}
}

// TestProtocols: controllers and agents of neighbouring versions of the protocol
// work together; where there is no common one, the agent is replaced unless it is
// the newer one, which is left alone with a clear word.
func TestProtocols(t *testing.T) {
	harness.ReleaseTier(t)
	l := harness.NewLab(t, "process", "5")
	ours := l.With(built(t, l.Bin, "1.0.0", 0, 0, "volant", "volant-agent"))
	next := l.With(built(t, l.Bin, "2.0.0", 1, 2, "volant", "volant-agent"))
	// These speak nothing that ours does, whatever their release says.
	newer := l.With(together(t, ours.Bin, built(t, l.Bin, "3.0.0", 2, 2, "volant-agent")))
	older := l.With(together(t, ours.Bin, built(t, l.Bin, "0.1.0", 2, 2, "volant-agent")))
	const play = `
- hosts: all
  gather_facts: false
  tasks:
    - shell: cat; echo {{ 6 * 7 }}
      args: {stdin: "it is ", stdin_add_newline: false}
      register: r
    - assert: {that: r.stdout == 'it is 42'}
    - copy: {content: "{{ 'x' * 100000 }}", dest: "/tmp/volant-e2e-{{ inventory_hostname }}"}
    - slurp: {src: "/tmp/volant-e2e-{{ inventory_hostname }}"}
      register: r
    - assert: {that: "(r.content | b64decode | length) == 100000"}
    - file: {path: "/tmp/volant-e2e-{{ inventory_hostname }}", state: absent}
`
	for i, tc := range []struct {
		name          string
		first, second *harness.Lab
		shut          bool // SSH is shut when the second comes
		serves        string
		code          int
		text          string
	}{
		{"an older agent is worked with where SSH is shut", ours, next, true, "1.0.0", 0, ""},
		{"an older agent is replaced", ours, next, false, "2.0.0", 0, ""},
		{"a newer agent is worked with and stays", next, ours, false, "2.0.0", 0, ""},
		{"an older agent without a common version is replaced", older, ours, false, "1.0.0", 0, ""},
		{
			"a newer agent without a common version is left alone", newer, ours, false, "3.0.0", 4,
			"the agent (3.0.0) supports protocol 2 to 2, this controller 1 to 1",
		},
	} {
		host := fmt.Sprintf("h%d", i+1)
		t.Run(tc.name, func(t *testing.T) {
			tc.first.T, tc.second.T = t, t
			out, code := tc.first.Run(time.Minute, "volant", "agent", "upgrade", "-i", l.Inventory(), host)
			tc.first.Want(out, code, 0, "running")
			if tc.first == ours || tc.first == next { // the key is pinned, the agent met
				out, code = tc.first.Playbook(play, "--limit", host)
				tc.first.Want(out, code, 0, "ok=6")
			}
			if tc.shut {
				if out, code := l.Run(time.Minute, "volant-lab", "sshd", "stop", "--dir", l.Dir, host); code != 0 {
					t.Fatal(out)
				}
			}
			for range 2 {
				out, code = tc.second.Playbook(play, "--limit", host)
				if tc.code == 0 {
					tc.second.Want(out, code, 0, "ok=6", "unreachable=0")
				} else {
					tc.second.Want(out, code, tc.code, tc.text, "unreachable=1")
				}
			}
			if tc.shut {
				if out, code := l.Run(time.Minute, "volant-lab", "sshd", "start", "--dir", l.Dir, host); code != 0 {
					t.Fatal(out)
				}
			}
			out, code = tc.second.Run(time.Minute, "volant", "agent", "status", "-i", l.Inventory(), host)
			tc.second.Want(out, code, 0, "running", " "+tc.serves+", ")
		})
	}
}

// TestManualUpgrade: where agent_upgrade is manual, an older agent serves until somebody
// asks for another; groups may say otherwise.
func TestManualUpgrade(t *testing.T) {
	harness.ReleaseTier(t)
	l := harness.NewLab(t, "process", "2")
	before := l.With(built(t, l.Bin, "1.0.0", 0, 0, "volant"))
	after := l.With(built(t, l.Bin, "2.0.0", 0, 0, "volant"))
	l.File("ansible.cfg", "[volant]\nagent_upgrade = manual\n")
	soon := l.File("soon.ini", "[soon]\nh2\n[soon:vars]\nvolant_agent_upgrade=auto\n")
	const play = "- {hosts: all, gather_facts: false, tasks: [{ping: }]}\n"
	for _, c := range []*harness.Lab{before, after} {
		out, code := c.Playbook(play, "-i", soon)
		c.Want(out, code, 0, "ok=1")
	}
	out, code := after.Run(time.Minute, "volant", "agent", "status", "-i", l.Inventory())
	after.Want(out, code, 0, " 1.0.0, ", "older than the controller's 2.0.0", " 2.0.0, ")
	out, code = after.Run(time.Minute, "volant", "agent", "upgrade", "-i", l.Inventory(), "h1")
	after.Want(out, code, 0, " 2.0.0, ", "(was 1.0.0)")
}

// TestUpgradeWhileRunning: an agent is replaced by a newer one while it runs a
// task for another run: the task runs once, its result arrives, and that run goes
// on with the new agent.
func TestUpgradeWhileRunning(t *testing.T) {
	harness.ReleaseTier(t)
	l := harness.NewLab(t, "systemd", "1")
	before := l.With(built(t, l.Bin, "0.0.1", 0, 0, "volant", "volant-agent"))
	after := l.With(built(t, l.Bin, "0.0.2", 0, 0, "volant", "volant-agent"))
	for name, inv := range map[string]string{"root's unit": "inventory-root.ini", "a user's, no unit": "inventory.ini"} {
		t.Run(name, func(t *testing.T) {
			before.T, after.T = t, t
			inv, mark := filepath.Join(l.Dir, inv), "/tmp/"+inv
			before.PlaybookBackground(t, `
- hosts: all
  gather_facts: false
  tasks:
    - shell: echo started >> `+mark+`; until test -e `+mark+`.go; do sleep 0.1; done; echo finished
      register: r
    - assert: {that: r.stdout == 'finished'}
    - command: echo after
`, func() {
				before.Eventually("h1", "grep -c started "+mark, "1")
				out, code := after.Run(time.Minute, "volant", "agent", "upgrade", "-i", inv)
				after.Want(out, code, 0, " 0.0.2, ", "(was 0.0.1)")
				out, code = l.Exec("h1", "touch "+mark+".go")
				after.Want(out, code, 0)
			}, func(out string, code int) { before.Want(out, code, 0, "ok=3", "failed=0", "unreachable=0") }, "-i", inv)
			if n, _ := l.Exec("h1", "grep -c started "+mark); strings.TrimSpace(n) != "1" {
				t.Errorf("the task ran %s times", n)
			}
			out, code := after.Run(time.Minute, "volant", "agent", "status", "-i", inv)
			after.Want(out, code, 0, "running", " 0.0.2, ")
			l.Eventually("h1", "pgrep -cf '[v]olant-agent.* serve' || true", "1")
			out, code = after.Run(time.Minute, "volant", "agent", "uninstall", "-i", inv)
			after.Want(out, code, 0, "removed")
		})
	}
}
