package upgrade

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"volant/e2e/harness"
)

// TestUndoOfAReleasedRun: the agent of 0.3.0 neither restores nor previews, and its successor undoes its data in the run's batches.
func TestUndoOfAReleasedRun(t *testing.T) {
	harness.SystemTier(t)
	l, dir := harness.NewLab(t, "process", "2"), t.TempDir()
	l.File("ansible.cfg", "[defaults]\ngathering = explicit\n[volant]\nundo_tracked = "+dir+"\n")
	old := l.With(harness.BuildRelease(t, "f896a2db"))
	out, code := old.Playbook(`[{hosts: all, serial: 1, tasks: [copy: {content: x, dest: "` + dir + `/{{ inventory_hostname }}"}]}]`)
	l.Want(out, code, 0)
	wantFiles := func(want int) {
		t.Helper()
		if files, err := filepath.Glob(dir + "/h*"); err != nil || len(files) != want {
			t.Fatalf("expected %d files of the run, got %q (%v)", want, files, err)
		}
	}

	noUpgrade := append(slices.Clip(l.Env), "VOLANT_AGENT_UPGRADE=manual")
	for _, args := range [][]string{{"undo", "last", "--check"}, {"undo", "last"}} {
		out, code = l.RunEnv(noUpgrade, time.Minute, "volant", args...)
		l.Want(out, code, 2, "failed: h2", "too old to undo safely", "reached: h1")
		wantFiles(2)
	}
	out, code = l.Run(time.Minute, "volant", "undo", "last")
	l.Want(out, code, 0, "1. h2\n  2. h1\n", "Hosts: 2 undone.")
	wantFiles(0)
}
