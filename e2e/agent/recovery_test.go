package agent

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// killAgent ends the agent of a lab host as a crash would.
const killAgent = `pkill -KILL ^volant-agent || echo none`

// held is a command that runs until the test calls release.
const held = "until [ -e /tmp/release ]; do sleep 0.1; done; rm /tmp/release"

func releaseHeld(l *harness.Lab) {
	l.T.Helper()
	out, code := l.Exec("h1", "install -o deploy /dev/null /tmp/release.new && mv /tmp/release.new /tmp/release")
	l.Want(out, code, 0)
}

// replaced waits until a command on h1 prints a process ID other than old.
func replaced(l *harness.Lab, cmd, old string) {
	l.T.Helper()
	testwait.Until(l.T, "another agent than "+old, func() bool {
		pid, code := l.Exec("h1", cmd)
		return code == 0 && pid != old && pid != "0\n"
	})
}

// TestAgentKilledBetweenTasks: the agent is started again over SSH and the play
// goes on.
func TestAgentKilledBetweenTasks(t *testing.T) {
	l := harness.ParallelHost(t)
	l.Env = append(l.Env, "ANSIBLE_DEBUG=1")
	const play = `
- hosts: all
  gather_facts: false
  tasks:
    - command: echo one
    - name: kill the agent from outside
      command:
        argv: ["{{ lab }}", exec, --dir, "{{ dir }}", "{{ inventory_hostname }}", "{{ kill }}"]
      delegate_to: localhost
      register: killed
      failed_when: "'none' in killed.stdout"
    - set_fact: {before: "{{ now().timestamp() }}"}
    - command: echo two
      register: two
    - assert: {that: two.stdout == 'two'}
    - assert: {that: now().timestamp() - before | float < limit | float}
`
	limit := fmt.Sprint("limit=", harness.LatencyLimit(2500*time.Millisecond).Seconds())
	out, code := l.Playbook(play, "-e", "lab="+l.Bin+"/volant-lab", "-e", "dir="+l.Dir, "-e", `{"kill": "`+killAgent+`"}`, "-e", limit)
	l.Want(out, code, 0, "failed=0", "unreachable=0")

	// A busy machine may have connected through SSH, where the connection ends with the agent.
	sawClosedPort := strings.Contains(out, "Agent has stopped, reconnecting")
	if !sawClosedPort && !strings.Contains(out, "through SSH") {
		t.Errorf("expected the controller to notice the closed port, and not to wait for a timeout:\n%s", out)
	}
}

// TestHiddenProcesses: an agent is found again, by another controller, where
// /proc hides it from its own user.
func TestHiddenProcesses(t *testing.T) {
	l := harness.ParallelHost(t)
	ping := func() {
		t.Helper()
		out, code := l.Run(time.Minute, "volant", "adhoc", "-i", filepath.Join(l.Dir, "inventory.ini"), "-m", "ping", "all")
		l.Want(out, code, 0, "pong")
	}
	ping()
	const pid = "pgrep -f '[v]olant-agent.* serve'"
	before, _ := l.Exec("h1", pid)
	if out, code := l.Exec("h1", "mount -o remount,hidepid=2 /proc"); code != 0 {
		t.Fatal(out)
	}
	l.Env = append(l.Env, "VOLANT_STATE_DIR="+filepath.Join(l.Home, "another"))
	ping()
	if after, _ := l.Exec("h1", pid); after != before {
		t.Errorf("another agent serves: %s after %s", after, before)
	}
}

// TestUnit: root's agent runs as a unit. It returns after a crash and a reboot without SSH, is
// upgraded without losing running tasks, and leaves nothing behind.
func TestUnit(t *testing.T) {
	l := harness.ParallelHost(t)
	root := filepath.Join(l.Dir, "inventory-root.ini")
	ping := func() {
		t.Helper()
		out, code := l.Run(time.Minute, "volant", "adhoc", "-i", root, "-m", "ping", "all")
		l.Want(out, code, 0, "pong")
	}
	ping()
	const pid = "systemctl show -P MainPID volant-agent"
	first, _ := l.Exec("h1", pid)
	if out, code := l.Exec("h1", "systemctl is-enabled volant-agent && systemctl is-active volant-agent"); code != 0 {
		t.Fatal(out)
	}
	if out, code := l.Exec("h1", "kill -KILL $("+pid+") && systemctl stop ssh.socket ssh"); code != 0 {
		t.Fatal(out)
	}
	replaced(l, pid, first)
	ping() // without SSH
	l.Exec("h1", "systemctl start ssh")
	t.Run("replaced while a task runs", func(t *testing.T) {
		before, _ := l.Exec("h1", pid)
		l.PlaybookBackground(t, `
- hosts: all
  gather_facts: false
  tasks:
    - shell: echo started >> /root/ran; `+held+`; echo finished
      register: r
    - assert: {that: r.stdout == 'finished'}
`, func() {
			l.Eventually("h1", "grep -c started /root/ran", "1")
			if out, code := l.Exec("h1", "kill -USR2 $("+pid+")"); code != 0 {
				t.Fatal(out)
			}
			replaced(l, pid, before)
			releaseHeld(l)
		}, func(out string, code int) { l.Want(out, code, 0, "failed=0", "unreachable=0") }, "-i", root)
	})
	t.Run("reboot", func(t *testing.T) {
		if out, code := l.Run(2*time.Minute, "volant-lab", "reboot", "--dir", l.Dir, "h1"); code != 0 {
			t.Fatal(out)
		}
		l.Eventually("h1", "systemctl is-active volant-agent", "active")
		ping()
	})
	t.Run("uninstall", func(t *testing.T) {
		out, code := l.Run(time.Minute, "volant", "agent", "uninstall", "-i", root)
		l.Want(out, code, 0, "removed")
		if out, _ := l.Exec("h1", "find / -xdev -name '*volant-agent*' -o -xdev -name 'volant-worker*'; pgrep -l volant; systemctl list-units --all | grep volant"); strings.TrimSpace(out) != "" {
			t.Errorf("left behind: %s", out)
		}
	})
}

// TestAgentKilledDuringTask: the task's outcome is reported as unknown, and it never runs again.
func TestAgentKilledDuringTask(t *testing.T) {
	l := harness.ParallelHost(t)
	l.PlaybookBackground(t, `
- hosts: all
  gather_facts: false
  tasks:
    - shell: echo started >> /tmp/ran; `+held+`
`, func() {
		l.Eventually("h1", "grep -c started /tmp/ran", "1")
		if out, code := l.Exec("h1", killAgent); code != 0 || strings.Contains(out, "none") {
			t.Fatalf("the agent was not killed: %s", out)
		}
		releaseHeld(l) // the next agent waits for the command
	}, func(out string, code int) {
		l.Want(out, code, 2, "The agent on this host stopped while the task was running; it may or may not have completed.")
		if n, _ := l.Exec("h1", "grep -c started /tmp/ran"); strings.TrimSpace(n) != "1" {
			t.Errorf("the task ran %s times", n)
		}
	})
}

// TestCutLink: the network is down when a command ends. The command runs once, and its result
// arrives.
func TestCutLink(t *testing.T) {
	l := harness.ParallelHost(t)
	l.PlaybookBackground(t, `
- hosts: all
  gather_facts: false
  tasks:
    - shell: echo started >> /tmp/ran; `+held+`; echo finished; echo $$ > /tmp/pid
      register: r
    - assert: {that: r.stdout == 'finished'}
`, func() {
		l.Eventually("h1", "grep -c started /tmp/ran", "1")
		for _, way := range []string{"--down", "--up"} {
			if out, code := l.Run(time.Minute, "volant-lab", "shape", "--dir", l.Dir, "h1", way); code != 0 {
				t.Fatal(out)
			}
			if way == "--down" {
				releaseHeld(l)
				l.Eventually("h1", "test -s /tmp/pid && test ! -e /proc/$(cat /tmp/pid) && echo ended", "ended")
			}
		}
	}, func(out string, code int) {
		l.Want(out, code, 0, "failed=0")
		if n, _ := l.Exec("h1", "grep -c started /tmp/ran"); strings.TrimSpace(n) != "1" {
			t.Errorf("the task ran %s times", n)
		}
	})
}

// TestRestartSSHD: the link does not depend on the SSH connection that set it up.
func TestRestartSSHD(t *testing.T) {
	l := harness.ParallelHost(t)
	l.PlaybookBackground(t, `
- hosts: all
  gather_facts: false
  tasks:
    - shell: echo started >> /tmp/ran; `+held+`
    - command: echo after
`, func() {
		l.Eventually("h1", "grep -c started /tmp/ran", "1")
		if out, code := l.Exec("h1", "systemctl restart ssh"); code != 0 {
			t.Fatal(out)
		}
		releaseHeld(l)
	}, func(out string, code int) { l.Want(out, code, 0, "failed=0", "unreachable=0") })
}

// TestResumeRepeatsNoTask: a run whose controller was killed resumes where it stopped, and nothing runs twice.
// Changes since then are reported, as is a run that has already ended.
func TestResumeRepeatsNoTask(t *testing.T) {
	l := harness.NewLab(t, "process", "2")
	ran, killed := filepath.Join(l.Home, "ran"), filepath.Join(l.Home, "killed")
	site := l.File("site.yml", `
- hosts: all
  gather_facts: false
  vars_files: [vars.yml]
  tasks:
    - set_fact: {token: "{{ 100000 | random }}"}
    - shell: echo "{{ inventory_hostname }} {{ item }}" >> `+ran+`; sleep 0.4; echo {{ item }} {{ token }}
      loop: [1, 2, 3, 4]
      register: loop
      notify: said
    - command: echo {{ secret }}
      no_log: true
    - assert: {that: "(loop.results | map(attribute='stdout'))[0] == '1 ' ~ token"}
  handlers:
    - name: said
      shell: echo "{{ inventory_hostname }} handler {{ token }}" >> `+ran+`; while [ ! -e `+killed+` ]; do sleep 0.1; done
`)
	vars := l.File("vars.yml", "secret: sesame\n")
	kill := func(lines int) {
		t.Helper()
		cmd := exec.Command(filepath.Join(l.Bin, "volant"), "playbook", "-i", l.Inventory(), site)
		cmd.Env, cmd.Dir = l.Env, l.Home
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		testwait.Until(t, strconv.Itoa(lines)+" commands to start", func() bool {
			b, _ := os.ReadFile(ran)
			return strings.Count(string(b), "\n") >= lines
		})
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		l.File("killed", "")
	}
	for _, lines := range []int{1, 4, 7, 8, 9} {
		_, _ = os.Remove(ran), os.Remove(killed)
		kill(lines)
		if out, code := l.Run(time.Minute, "volant", "runs"); code != 0 || !strings.Contains(out, "broken off") {
			t.Fatalf("%d: %s", code, out)
		}
		l.File("vars.yml", "secret: other\n")
		out, code := l.Run(time.Minute, "volant", "playbook", "--resume", "last")
		l.Want(out, code, 1, vars+" has changed since the run read it")
		l.File("vars.yml", "secret: sesame\n")
		out, code = l.Run(2*time.Minute, "volant", "playbook", "--resume", "last")
		l.Want(out, code, 0, "failed=0", "unreachable=0")
		for host, counts := range harness.Recap(out) {
			if !strings.HasPrefix(counts, "ok=5 changed=3") {
				t.Errorf("killed after %d: %s counts %s", lines, host, counts)
			}
		}
		b, err := os.ReadFile(ran)
		if err != nil {
			t.Fatal(err)
		}
		seen := map[string]int{}
		for line := range strings.Lines(string(b)) {
			seen[strings.Join(strings.Fields(line)[:2], " ")]++
		}
		for what, n := range seen {
			if n != 1 {
				t.Errorf("killed after %d: %q ran %d times", lines, what, n)
			}
		}
		if len(seen) != 10 {
			t.Errorf("killed after %d: %v", lines, seen)
		}
		out, code = l.Run(time.Minute, "volant", "playbook", "--resume", "last")
		l.Want(out, code, 1, "There is no interrupted run to resume.")
	}
	found, err := filepath.Glob(filepath.Join(l.Home, "state", "runs", "*"))
	if err != nil || len(found) != 5 {
		t.Fatal(found, err)
	}
	out, code := l.Run(time.Minute, "volant", "playbook", "--resume", strings.TrimSuffix(filepath.Base(found[0]), ".run"))
	l.Want(out, code, 0, "there is nothing to resume")
	for _, f := range found {
		if b, _ := os.ReadFile(f); strings.Contains(string(b), "sesame") {
			t.Errorf("%s has a secret in the clear", f)
		}
	}
}

// TestResumeInterrupted: a run that timeout(1) ended, with one signal for the process and one for
// its group, can be resumed. Interrupted tasks run again; completed ones do not.
func TestResumeInterrupted(t *testing.T) {
	l := harness.NewLab(t, "process", "2")
	ran, on := filepath.Join(l.Home, "ran"), filepath.Join(l.Home, "on")
	site := l.File("site.yml", `
- hosts: all
  gather_facts: false
  tasks:
    - shell: echo {{ inventory_hostname }} {{ item }} >> `+ran+`; [ -e `+on+`{{ item }} ] || exec sleep 600
      loop: [0, 1]
`)
	lines := func() int {
		b, _ := os.ReadFile(ran)
		return strings.Count(string(b), "\n")
	}
	args := []string{"playbook", "-i", l.Inventory(), site}
	for i, begun := range []int{2, 6} {
		cmd := exec.Command(filepath.Join(l.Bin, "volant"), args...)
		cmd.Env, cmd.Dir = l.Env, l.Home
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		testwait.Until(t, strconv.Itoa(begun)+" commands to start", func() bool { return lines() >= begun })
		_ = cmd.Process.Signal(syscall.SIGTERM)
		time.Sleep(time.Millisecond) // the gap between the two signals of timeout(1)
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
		if code, n := cmd.ProcessState.ExitCode(), lines(); code != 99 || n != begun {
			t.Fatalf("exit code %d, %d commands begun, not %d", code, n, begun)
		}
		l.File("on"+strconv.Itoa(i), "")
		args = []string{"playbook", "--resume", "last"}
	}
	out, code := l.Run(time.Minute, "volant", args...)
	l.Want(out, code, 0, "failed=0", "unreachable=0")
	if n := lines(); n != 8 {
		t.Errorf("%d commands begun, not 8", n)
	}
}
