package gate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"volant/internal/filelock"
	"volant/wire"
)

func touch(t *testing.T, path string) {
	t.Helper()
	if err := os.WriteFile(path, nil, 0o644); err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, path string) *os.File {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return f
}

// armedDir returns the directory of a guard, and a sub-task of its run.
func armedDir(t *testing.T) (string, *wire.Task) {
	t.Helper()
	dir := t.TempDir()
	touch(t, filepath.Join(dir, Open))
	if err := os.Mkdir(filepath.Join(dir, Private("guard")), 0o700); err != nil {
		t.Fatal(err)
	}
	return dir, &wire.Task{Native: true, Undo: &wire.UndoScope{Recipients: []string{"controller", "guard"}}}
}

func TestLockOnTheGateFileDoesNotRefuseSubTasks(t *testing.T) {
	dir, task := armedDir(t)
	if err := filelock.Lock(open(t, filepath.Join(dir, Open))); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		_, leave, err := enter(t.Context(), dir, task, "/srv/store", noPackages)
		if err != nil {
			t.Fatalf("expected the sub-task to be admitted, got %v", err)
		}
		leave()
	}
	private := filepath.Join(dir, Private("guard"))
	if scope := ReadScope(private, os.Geteuid()); scope == nil || !slices.Equal(scope.Recipients, []string{"controller"}) {
		t.Errorf("the revert has the scope %+v, want only the controller as its recipient", scope)
	}

	links, _ := filepath.Glob(filepath.Join(private, "*"))
	links = slices.DeleteFunc(links, func(path string) bool { return path == scopePath(private, os.Geteuid()) })
	if len(links) != 1 {
		t.Fatalf("registered stores: %v, want one", links)
	}
	if target, err := os.Readlink(links[0]); target != "/srv/store" {
		t.Errorf("the registered store is %q, want /srv/store; error: %v", target, err)
	}
}

func TestSubTaskWithoutTheRecipientOfTheGuardIsRefused(t *testing.T) {
	dir, task := armedDir(t)
	task.Undo.Recipients = []string{"controller"}
	if _, _, err := enter(t.Context(), dir, task, "", noPackages); !errors.Is(err, ErrClosed) {
		t.Errorf("got %v, want ErrClosed, because a revert could not read its undo data", err)
	}
}

func TestClosingCancelsAndRefusesSubTasks(t *testing.T) {
	dir, task := armedDir(t)
	f := open(t, filepath.Join(dir, Private("guard")))
	ctx, leave, err := enter(t.Context(), dir, task, "", noPackages)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(filepath.Join(dir, Open), filepath.Join(dir, Closed)); err != nil {
		t.Fatal(err)
	}
	<-ctx.Done()
	if !errors.Is(context.Cause(ctx), ErrClosed) {
		t.Errorf("the sub-task ended with %v, want ErrClosed", context.Cause(ctx))
	}
	if filelock.TryLock(f) == nil {
		t.Error("expected the sub-task to hold the lock until it leaves")
	}
	leave()
	if filelock.TryLock(f) != nil {
		t.Error("expected the lock to be free after the sub-task has left")
	}
	if _, _, err := enter(t.Context(), dir, task, "", noPackages); !errors.Is(err, ErrClosed) {
		t.Errorf("a later sub-task got %v, want ErrClosed", err)
	}
	if _, _, err := Enter(t.Context(), &wire.Task{Undo: &wire.UndoScope{Guard: "../../../../../x"}}, "", nil); !errors.Is(err, ErrClosed) {
		t.Errorf("an invalid guard got %v, want ErrClosed", err)
	}
}

func noPackages() bool { return false }

func TestClosingWaitsForAPackageManager(t *testing.T) {
	dir, task := armedDir(t)
	busy := make(chan bool)
	ctx, leave, err := enter(t.Context(), dir, task, "", func() bool { return <-busy })
	if err != nil {
		t.Fatal(err)
	}
	defer leave()

	touch(t, filepath.Join(dir, Closed))
	for range 2 {
		select {
		case busy <- true:
		case <-ctx.Done():
			t.Fatal("the sub-task was canceled while it changed packages")
		}
	}
	if !AwaitsPackages(filepath.Join(dir, Private("guard"))) {
		t.Error("expected a marker for the guard")
	}
	close(busy)
	<-ctx.Done()
}
