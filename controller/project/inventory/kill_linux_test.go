package inventory

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/testkit/testwait"
)

func TestCancelingAScriptEndsItsDescendants(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := unix.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { // ends with ctx
		_, _, _, err := runScript(ctx, "/bin/sh", "-c", `(sleep 300 >"$0"; true); true`, pipe)
		ended <- err
	}()

	f, err := os.Open(pipe) // returns once the descendant has opened it
	if err != nil {
		t.Fatal(err)
	}
	cancel()
	if <-ended == nil {
		t.Error("expected an error from the canceled script")
	}

	deadlineErr := f.SetReadDeadline(time.Now().Add(testwait.Timeout))
	_, err = io.ReadAll(f)
	if err := errors.Join(deadlineErr, err, f.Close()); err != nil {
		t.Errorf("expected the descendant to end and close the pipe, got %v", err)
	}
}
