package fleet

import (
	"context"
	"errors"
	"io"
	"testing"

	"volant/bootstrap"
	"volant/wire"
)

func TestLockoutCallAfterUninstall(t *testing.T) {
	run := func(context.Context, string, io.Reader) (bootstrap.Output, error) {
		return bootstrap.Output{Code: 127, Stderr: []byte("sh: 1: exec: /a/bin/volant-agent: not found")}, nil
	}
	if _, err := CallLockout(t.Context(), run, "/a", "", &wire.LockoutRequest{}); !errors.Is(err, ErrNoProgram) {
		t.Errorf("expected ErrNoProgram, got %v", err)
	}
}
