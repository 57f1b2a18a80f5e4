package datadir

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"volant/internal/testkit/testneed"
)

func TestSQLiteNeedsALocalFileSystem(t *testing.T) {
	testneed.SystemTier(t)
	testneed.Programs(t, "bindfs")
	local, mounted := t.TempDir(), t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "bindfs", local, mounted).CombinedOutput(); err != nil {
		t.Fatalf("bindfs: %v: %s", err, out)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(mounted, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	if err := CheckLocal(local); err != nil {
		t.Errorf("a local directory is refused: %v", err)
	}
	if err := CheckLocal(mounted); err == nil || !strings.Contains(err.Error(), "--dir") {
		t.Errorf("want a refusal with the remedy, got %v", err)
	}
}
