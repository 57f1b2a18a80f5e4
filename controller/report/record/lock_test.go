package record

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"volant/internal/filelock"
)

// TestProbedWhileCreated: a run still gets its record if a server probes the lock during its creation.
// A second writer is refused.
func TestProbedWhileCreated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "run"+Suffix)
		probe, err := os.Create(path)
		if err == nil {
			err = filelock.LockShared(probe)
		}
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(50*time.Millisecond, func() { _ = probe.Close() })
		w, err := create(path)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := create(path); err == nil || !Going(path) {
			t.Error("the record is not locked")
		}
		if err := w.close(func(loss) []byte { return []byte("{}") }); err != nil {
			t.Error(err)
		}
	})
}
