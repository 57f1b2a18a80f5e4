package server

import (
	"errors"
	"log/slog"
	"syscall"
	"testing"

	"volant/controller/server/setup/settings"
)

// TestCloseUnlocks expects Close to free the data directory while a copy of the lock's descriptor
// is open, as in a child process between fork and exec.
func TestCloseUnlocks(t *testing.T) {
	o := Options{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Settings: settings.Defaults()}
	first, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	inherited, err := syscall.Dup(int(first.lock.Fd()))
	if err = errors.Join(err, first.Close()); err != nil {
		t.Fatal(err)
	}
	second, err := Open(t.Context(), o)
	if err != nil {
		t.Fatalf("expected the directory to be free, got %v", err)
	}
	if err := errors.Join(second.Close(), syscall.Close(inherited)); err != nil {
		t.Fatal(err)
	}
}
