package home

import (
	"errors"
	"os"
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
