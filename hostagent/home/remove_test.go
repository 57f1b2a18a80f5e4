package home

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"volant/internal/agenthome"
)

func TestRemoveTakesTheCopyOfATransientRun(t *testing.T) {
	h, public := Home(t.TempDir()), filepath.Join(t.TempDir(), "volant-worker-1-a")
	run := h.Path(agenthome.TransientPrefix + "a")
	if err := errors.Join(os.Mkdir(run, 0o700), os.Mkdir(public, 0o700), os.WriteFile(run+"/worker-copy", []byte(public+"/volant-agent\n"), 0o600), h.Remove()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(public); err == nil {
		t.Errorf("want %s to be removed", public)
	}
}

func TestPurgeRemovesTheStreamedProgram(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root: for another user, a purge removes the real cache")
	}
	if filepath.Base(os.Args[0]) == "worker-a" {
		if err := PurgeWorker(Home(t.TempDir()), true); err != nil {
			t.Fatal(err)
		}
		return
	}

	dir := t.TempDir()
	const script = `install -D "$0" "$1" && "$1" -test.run "$2"`
	worker := dir + "/.local/share/volant-agent/bin/worker-a"
	out, err := exec.CommandContext(t.Context(), "sh", "-c", script, os.Args[0], worker, t.Name()).CombinedOutput()
	if left, _ := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("expected an empty home, got %v, %v: %s", left, err, out)
	}
}
