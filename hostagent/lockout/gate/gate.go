// Package gate prevents the sub-tasks of an armed run from running during its revert. A sub-task holds a
// shared lock on the guard's private directory. The guard renames its gate file when it decides to revert,
// which cancels the sub-tasks, and then waits for the lock.
package gate

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/proc"
	"volant/hostagent/unitfile"
	"volant/internal/filelock"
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

// Private returns the name of a directory within that of a guard. Every user can write and lock it, but only
// the run's sub-tasks know the guard's recipient, and so its name. It has a symbolic link to each undo store
// that they use, which the store's owner owns.
func Private(recipient string) string { return "run-" + digest(recipient) }

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:16])
}

// UnitPrefix begins the names of the guards' units. The observation of tracked directories leaves them out.
const UnitPrefix = "volant-agent-lockout-"

// AnyArmed reports whether the host has a guard. Every user can tell.
func AnyArmed() bool {
	units, _ := filepath.Glob(filepath.Join(unitfile.Dir, UnitPrefix+"*")) // the pattern is valid
	return len(units) > 0
}

// Enter admits a sub-task that saves its changes in the undo store at the path store, which may be empty.
// The returned context ends with ErrClosed when the host decides to revert, but not while the
// sub-task changes packages. group has its latest process group, or 0.
// The caller calls leave once the sub-task has ended and its changes are saved.
func Enter(ctx context.Context, t *wire.Task, store string, group *atomic.Int64) (_ context.Context, leave func(), err error) {
	if t.Undo == nil || t.Undo.Guard == "" {
		return ctx, func() {}, nil
	}
	dir := Dir(t.Undo.Guard)
	if dir == "" {
		return nil, nil, ErrClosed
	}
	return enter(ctx, dir, t, store, func() bool {
		return !t.Check && group.Load() != 0 && proc.ChangesPackages(t.Module, int(group.Load()))
	})
}

// join opens the guard's private directory, and registers the store of a sub-task in it. The error
// is os.ErrNotExist if the guard is gone, or if the sub-task lacks its recipient.
func join(dir string, scope *wire.UndoScope, store string) (*os.File, error) {
	for _, recipient := range slices.Backward(scope.Recipients) {
		f, err := os.Open(filepath.Join(dir, Private(recipient)))
		if os.IsNotExist(err) {
			continue
		}
		if err != nil || store == "" {
			return f, err
		}
		err = writeScope(f.Name(), scope, recipient)
		if err == nil {
			err = os.Symlink(store, filepath.Join(f.Name(), digest(strconv.Itoa(os.Geteuid())+store)))
		}
		if err == nil {
			err = f.Sync()
		}
		if err != nil && !os.IsExist(err) {
			_ = f.Close()
			return nil, err
		}
		return f, nil
	}
	return nil, os.ErrNotExist
}

func enter(ctx context.Context, dir string, t *wire.Task, store string, changesPackages func() bool) (_ context.Context, leave func(), err error) {
	f, err := join(dir, t.Undo, store)
	if os.IsNotExist(err) {
		return nil, nil, ErrClosed
	}
	if err != nil {
		return nil, nil, fmt.Errorf("registering the task for --revert-on-lockout: %w", err)
	}
	// The guard locks only after it has closed the gate. Another user's lock must not refuse the sub-task.
	_ = filelock.TryLockShared(f)
	if unix.Access(filepath.Join(dir, Open), unix.F_OK) != nil {
		_ = f.Close()
		return nil, nil, ErrClosed
	}
	ctx, cancel := context.WithCancelCause(ctx)
	note, stop := watchLive(dir, t)
	var polling sync.WaitGroup
	polling.Go(func() { // ends with ctx
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pollEvery):
			}
			note() // the sub-task may never end, if it has cut off a file server
			if unix.Access(filepath.Join(dir, Closed), unix.F_OK) == nil {
				awaitPackages(ctx, f.Name(), changesPackages)
				cancel(ErrClosed)
			}
		}
	})
	return ctx, func() {
		cancel(nil)
		polling.Wait()
		note()
		stop()
		_ = f.Close()
	}, nil
}
