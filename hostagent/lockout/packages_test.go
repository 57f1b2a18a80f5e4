package lockout

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/hostagent/lockout/gate"
	"volant/internal/filelock"
)

func TestRevertRestoresAccessAndThenWaitsForPackages(t *testing.T) {
	f := newFakeHost(t)
	g := f.lockOut()
	task, err := os.Open(g.file(gate.Private(g.Recipient)))
	f.must(err)
	f.must(filelock.LockShared(task))
	f.must(os.WriteFile(filepath.Join(task.Name(), "packages-1"), nil, 0o600))

	f.sleeping = func() {
		if f.elapsed < time.Minute {
			return
		}
		if f.serving != "good" || f.rules != goodRule {
			t.Error("expected access to be restored while packages change")
		}
		_ = task.Close()
	}
	f.service()
	f.wantReverted("after the package manager has ended")
}
