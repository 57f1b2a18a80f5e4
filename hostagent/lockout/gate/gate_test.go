package gate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"volant/wire"
)

func TestClosingCancelsAndRefusesSubTasks(t *testing.T) {
	dir, task := t.TempDir(), &wire.Task{Native: true}
	f, err := os.Create(filepath.Join(dir, Open))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close() //nolint:errcheck // only locked
	ctx, leave, err := enter(t.Context(), dir, task)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(f.Name(), filepath.Join(dir, Closed)); err != nil {
		t.Fatal(err)
	}
	if <-ctx.Done(); !errors.Is(context.Cause(ctx), ErrClosed) {
		t.Errorf("the sub-task ended with %v, want ErrClosed", context.Cause(ctx))
	}
	if unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil {
		t.Error("expected the sub-task to hold the lock until it leaves")
	}
	if leave(); unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) != nil {
		t.Error("expected the lock to be free after the sub-task has left")
	}
	if _, _, err := enter(t.Context(), dir, task); !errors.Is(err, ErrClosed) {
		t.Errorf("a later sub-task got %v, want ErrClosed", err)
	}
	if _, _, err := Enter(t.Context(), &wire.Task{Undo: &wire.UndoScope{Guard: "../../../../../x"}}); !errors.Is(err, ErrClosed) {
		t.Errorf("an invalid guard got %v, want ErrClosed", err)
	}
}
