package upgrade

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"volant/e2e/harness"
)

// TestUndoOfAReleasedRun: a released agent neither restores nor previews. Its successor undoes its
// data in the run's batches, and saves what it removes.
func TestUndoOfAReleasedRun(t *testing.T) {
	harness.SystemTier(t)
	for _, release := range harness.Releases[2:] { // the earlier ones have no undo
		t.Run(release.Version, func(t *testing.T) { undoReleasedRun(t, release.Commit) })
	}
}

func undoReleasedRun(t *testing.T, commit string) {
	l, dir := harness.NewLab(t, "process", "2"), t.TempDir()
	l.File("ansible.cfg", "[defaults]\ngathering = explicit\n[volant]\nundo_tracked = "+dir+"\n")
	old := l.With(harness.BuildRelease(t, commit))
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

	out, code = l.Run(time.Minute, "volant", "undo", "last")
	l.Want(out, code, 0, "Hosts: 2 undone.")
	wantFiles(2)
}
