package agent

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// ownProcesses are the command lines of processes that mention dir.
func ownProcesses(t *testing.T, dir string) (list []string) {
	t.Helper()
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if b, err := os.ReadFile(f); err == nil && strings.Contains(string(b), dir) {
			list = append(list, strings.ReplaceAll(string(b), "\x00", " "))
		}
	}
	return list
}

// TestUninstallWhileATaskRuns: the agent and its tasks are gone, and only the next run installs it again.
func TestUninstallWhileATaskRuns(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	home := filepath.Join(l.Dir, "hosts", "h1", "home")
	started, after := filepath.Join(l.Home, "started"), filepath.Join(l.Home, "after")
	const nap, job = "sleep 86.25", "sleep 86.75"
	l.PlaybookBackground(t, `
- hosts: all
  gather_facts: false
  tasks:
    - command: `+job+`
      async: 600
      poll: 0
    - shell: touch `+started+`; `+nap+`; true
    - shell: touch `+after+`
- hosts: all
  gather_facts: false
  tasks:
    - shell: touch `+after+`
`, func() {
		testwait.Until(t, "the second task to start", func() bool { return harness.Exists(started) })
		begin := time.Now()
		out, code := l.Run(time.Minute, "volant", "agent", "uninstall", "-i", l.Inventory())
		l.Want(out, code, 0, "removed")
		t.Logf("uninstalled in %v", time.Since(begin))
	}, func(out string, code int) {
		l.Want(out, code, 4, "unreachable=1", "uninstalled from this host while it was in use")
	})
	if _, err := os.Stat(after); err == nil {
		t.Error("the play went on")
	}
	if _, err := os.Stat(filepath.Join(home, ".local")); err == nil {
		t.Error("there are files of the agent")
	}
	if left := ownProcesses(t, home); len(left) > 0 {
		t.Errorf("processes: %q", left)
	}
	for _, cmd := range []string{nap, job} {
		if left := ownProcesses(t, strings.ReplaceAll(cmd, " ", "\x00")); len(left) > 0 {
			t.Errorf("a task runs on: %q", left)
		}
	}
	out, code := l.Run(time.Minute, "volant", "adhoc", "-i", l.Inventory(), "-m", "ping", "all")
	l.Want(out, code, 0, "pong")
}

// TestUninstallOfUnits is the same on a real host, whoever the agent belongs to,
// with tasks under another user and a background job.
func TestUninstallOfUnits(t *testing.T) {
	l := harness.ParallelHost(t)
	const ours = `pgrep -a volant; pgrep -af 'sleep 86[.]'; ss -Hlunp | grep volant; systemctl list-units --all | grep -i volant; systemctl list-unit-files | grep -i volant`
	forEachOwner(t, l, func(t *testing.T, l *harness.Lab, inv string, _ any) {
		was, _ := l.Exec("h1", harness.ListFiles)
		l.PlaybookBackground(t, `
- hosts: all
  gather_facts: false
  tasks:
    - command: sleep 86.1
      async: 600
      poll: 0
    - command: sleep 86.3
      async: 600
      poll: 0
      become: true
    - shell: sleep 86.2; true
      become: true
      become_user: nobody
- hosts: all
  tasks:
    - ping:
`, func() {
			l.Eventually("h1", "pgrep -cx sleep", "3")
			begin := time.Now()
			out, code := l.Run(time.Minute, "volant", "agent", "uninstall", "-i", inv)
			l.Want(out, code, 0, "removed")
			t.Logf("uninstalled in %v", time.Since(begin))
		}, func(out string, code int) {
			l.Want(out, code, 4, "unreachable=1", "uninstalled from this host while it was in use")
		}, "-i", inv)
		loggedOut(l)
		if out, _ := l.Exec("h1", ours); strings.TrimSpace(out) != "" {
			t.Errorf("left: %s", out)
		}
		is, _ := l.Exec("h1", harness.ListFiles)
		before := strings.Split(was, "\n")
		for line := range strings.SplitSeq(is, "\n") {
			if !slices.Contains(before, line) && !strings.Contains(line, "/__pycache__") {
				t.Errorf("new: %s", line)
			}
		}
	})
}

func TestUninstallOnTheHostWarnsOfAsyncTasks(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	out, code := l.Playbook("- {hosts: all, gather_facts: false, tasks: [{command: sleep 87, async: 90, poll: 0}]}\n")
	l.Want(out, code, 0)

	home := filepath.Join(l.Dir, "hosts/h1/home/.local/share/volant-agent")
	out, code = l.Run(time.Minute, filepath.Join(home, "bin/volant-agent"), "uninstall", "--home", home)
	l.Want(out, code, 0, "still running 1 async task, which an uninstall stops")
}
