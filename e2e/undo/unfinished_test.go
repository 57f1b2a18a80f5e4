package undo

import (
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

func TestUnfinishedRun(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		t.Run(signal.String(), func(t *testing.T) {
			l, root := trackedLab(t, "1")
			putFile(t, root+"/h1/conf", "port 1\n")
			site := l.File("site.yml", editPlay+"    - wait_for: {path: /nonexistent, timeout: 120}\n")
			cmd := exec.CommandContext(t.Context(), filepath.Join(l.Bin, "volant"), "playbook", "-i", l.Inventory(), site)
			cmd.Env, cmd.Dir = l.Env, l.Home
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			if !testwait.Poll(time.Minute, func() bool { return harness.Exists(root + "/h1/new") }) {
				t.Fatal("expected the run to create its file")
			}
			if signal == syscall.SIGINT { // the other run is killed at once, while its record is behind
				wantVolant(l, "undo last", 1, "still in progress")
				if !testwait.Poll(time.Minute, func() bool {
					out, _ := volant(l, "runs", "log", "last")
					return strings.Contains(out, "TASK [wait_for]")
				}) {
					t.Fatal("expected the run to reach its last task")
				}
			}
			_ = cmd.Process.Signal(signal)
			_ = cmd.Wait() // it ends by the signal
			wantVolant(l, "undo last", 0, "Hosts: 1 undone.")
			wantFile(t, root+"/h1/conf", "port 1\n")
			wantFile(t, root+"/h1/new", absent)
			wantVolant(l, "playbook --resume last", 1, "has undone its tasks")
		})
	}
	t.Run("in a Python module", func(t *testing.T) {
		l, root := trackedLab(t, "1")
		putFile(t, root+"/h1/conf", "port 1\n")
		started := t.TempDir() + "/started"
		l.File("library/slow.py", "import time\nimport ansible.module_utils.basic\nopen('"+started+"', 'w').close()\ntime.sleep(120)\n")
		cmd := exec.CommandContext(t.Context(), filepath.Join(l.Bin, "volant"), "playbook", "-i", l.Inventory(), l.File("site.yml", editPlay+"    - slow:\n"))
		cmd.Env, cmd.Dir = l.Env, l.Home
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		testwait.Within(t, time.Minute, "the module to start", func() bool { return harness.Exists(started) })
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it ends by the signal
		wantVolant(l, "undo last", 2, "partly undone: h1", "program slow")
		wantFile(t, root+"/h1/conf", "port 1\n")
	})
}

func TestHostsWithoutUndoData(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	for name, tc := range map[string]struct {
		env    string
		reason string
	}{
		"agentless": {"VOLANT_AGENT=none", "without an agent"},
		"transient": {"VOLANT_AGENT=transient", "transient agent"},
		"off":       {"VOLANT_UNDO=off", "undo was off"},
	} {
		t.Run(name, func(t *testing.T) {
			l, root := trackedLab(t, "1")
			putFile(t, root+"/h1/conf", "port 1\n")
			l.Env = append(l.Env, tc.env)
			applyPlay(l, editPlay)
			wantVolant(l, "undo last", 2, "not undoable: h1", tc.reason, "[task: Add a file]")
			wantFile(t, root+"/h1/conf", "port 2\n")
		})
	}
	t.Run("uninstalled", func(t *testing.T) {
		l, root, _ := editedLab(t, "2")
		wantVolant(l, "agent uninstall -l h2 -i "+l.Inventory(), 0)
		wantVolant(l, "undo last --check", 2, "\nwould be undone: h1", "not undoable: h2")
		wantVolant(l, "undo last", 2, "\nundone: h1", "not undoable: h2", "no undo data")
		wantFile(t, root+"/h2/conf", "port 2\n")
	})
}

func TestInterruptedUndo(t *testing.T) {
	t.Parallel()
	l, root := trackedLab(t, "1")
	putFile(t, root+"/h1/conf", "port 1\n")
	signals := t.TempDir()
	run := applyPlay(l, editPlay+`      notify: Wait
  handlers:
    - name: Wait
      shell: cd `+signals+` && if [ -e slow ]; then rm slow; sleep 120; fi
`)
	putFile(t, signals+"/slow", "")
	out, code := l.Interrupted(func() bool { return !harness.Exists(signals + "/slow") }, "undo", run, "--run-handlers")
	l.Want(out, code, 99, "failed: h1", "interrupted")
	wantVolant(l, "undo "+run, 2, "partly undone: h1", "--run-handlers")
	wantVolant(l, "undo "+run+" --run-handlers", 0, "unchanged", "repeated")
	wantFile(t, root+"/h1/conf", "port 1\n")
}
