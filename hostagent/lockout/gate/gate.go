// Package gate keeps the sub-tasks of an armed run apart from its revert. A sub-task holds a shared
// lock on the guard's gate file. The guard renames that file when it decides to revert, which cancels
// the sub-tasks, and then waits for the lock.
package gate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"volant/wire"
)

// Root has a directory for each guard, and the verdicts.
const Root = "/var/lib/volant-lockout"

// Names of the gate file before and after the decision to revert.
const (
	Open   = "open"
	Closed = "closed"
)

// ErrClosed refuses or ends a sub-task of a run that the host reverts.
var ErrClosed = errors.New("the host has reverted this run or is not armed for it (--revert-on-lockout)")

const pollEvery = 200 * time.Millisecond

// Dir returns the directory of a guard, or "" if id is not valid.
func Dir(id string) string {
	for _, c := range id {
		if (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return ""
		}
	}
	if len(id) != 16 {
		return ""
	}
	return filepath.Join(Root, id)
}

// UnitDir has the guards' units. The observation of tracked directories leaves out names with UnitPrefix.
const (
	UnitDir    = "/etc/systemd/system"
	UnitPrefix = "volant-agent-lockout-"
)

// AnyArmed reports whether the host has a guard. Every user can tell.
func AnyArmed() bool {
	units, _ := filepath.Glob(filepath.Join(UnitDir, UnitPrefix+"*")) // the pattern is valid
	return len(units) > 0
}

// Enter admits a sub-task. The returned context ends with ErrClosed when the host decides to revert.
// The caller calls leave once the sub-task has ended and its changes are saved.
func Enter(ctx context.Context, t *wire.Task) (_ context.Context, leave func(), err error) {
	if t.Undo == nil || t.Undo.Guard == "" {
		return ctx, func() {}, nil
	}
	dir := Dir(t.Undo.Guard)
	if dir == "" {
		return nil, nil, ErrClosed
	}
	return enter(ctx, dir, t)
}

func enter(ctx context.Context, dir string, t *wire.Task) (_ context.Context, leave func(), err error) {
	path := filepath.Join(dir, Open)
	f, err := os.Open(path)
	if err != nil {
		return nil, nil, ErrClosed
	}
	if unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) != nil || unix.Access(path, unix.F_OK) != nil {
		_ = f.Close()
		return nil, nil, ErrClosed
	}
	ctx, cancel := context.WithCancelCause(ctx)
	go func() { // ends with ctx
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pollEvery):
			}
			if unix.Access(filepath.Join(dir, Closed), unix.F_OK) == nil {
				cancel(ErrClosed)
			}
		}
	}()
	note := watchLive(dir, t)
	return ctx, func() {
		cancel(nil)
		note()
		_ = f.Close()
	}, nil
}
