package fleet

import (
	"context"
	"errors"
	"io"
	"strings"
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

func TestLockoutCallOmitsMOTD(t *testing.T) {
	const cause = "There were too many logins for 'deploy'."
	run := func(context.Context, string, io.Reader) (bootstrap.Output, error) {
		return bootstrap.Output{Code: 254, Stdout: []byte(strings.Repeat("Welcome\n", 50) + cause + "\n")}, nil
	}
	_, err := CallLockout(t.Context(), run, "/a", "", &wire.LockoutRequest{})
	if err == nil || !strings.HasSuffix(err.Error(), "254: "+cause) {
		t.Errorf("expected only the cause, got %v", err)
	}
}
