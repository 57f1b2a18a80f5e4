package home

import (
	"errors"
	"os"
	"testing"

	"volant/stage"
)

func TestAgentOfACopiedHomeIsFound(t *testing.T) {
	h := Home(t.TempDir())
	lock, err := h.LockServing(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	agent := Serving{PID: os.Getpid(), Start: stage.ProcessStart(os.Getpid()), Boot: stage.BootID()}
	if err := errors.Join(h.SaveServing(agent), lock.Close()); err != nil {
		t.Fatal(err)
	}
	if got := Displaced(h); got != nil {
		t.Errorf("got %+v, want nil for an agent that has released its lock", got)
	}

	copied := t.TempDir()
	if err := os.CopyFS(copied, os.DirFS(string(h))); err != nil {
		t.Fatal(err)
	}
	if got := Displaced(Home(copied)); got == nil || got.PID != agent.PID {
		t.Errorf("got %+v, want process %d", got, agent.PID)
	}
}
