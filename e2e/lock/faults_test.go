package lock

import (
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// One user meets every fault, and each must leave nothing that the next command accepts.
func TestFailedBuildsLeaveNoEnvironment(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newSources(t)
	project, _ := lockedProject(t, s)
	u := clone(t, project, s.env())

	// The servers advertise the checksums of the replaced files, so only the lock can tell.
	t.Run("a replaced wheel is refused", func(t *testing.T) {
		s.index.Publish("acme-util", "1.0.0", files{"acme_util.py": "VERSION = 'replaced'\n"})
		defer s.index.Publish("acme-util", "1.0.0", nil)
		u.refused(t, play, "acme-util", "hash")
	})
	t.Run("a replaced collection is refused", func(t *testing.T) {
		s.publishBase("1.0.0", "replaced")
		defer s.publishBase("1.0.0", "1.0.0")
		u.refused(t, play, "acme.base", "hash")
	})
	t.Run("a replaced role is refused, also by volant lock", func(t *testing.T) {
		s.publishMotd("1.0.0", "replaced")
		defer s.publishMotd("1.0.0", "1.0.0")
		u.refused(t, play, "acme.motd", "hash")
		u.refused(t, "lock", "acme.motd", "hash")
	})

	// stop signals a build while it downloads collections, after it has installed the Python packages.
	stop := func(t *testing.T, signal syscall.Signal) {
		t.Helper()
		downloading := make(chan struct{})
		reached := sync.OnceFunc(func() { close(downloading) })
		s.galaxy.OnDownload(func(string) {
			reached()
			<-t.Context().Done()
		})
		defer s.galaxy.OnDownload(nil)
		p := u.start(t, "playbook", "site.yml")
		select {
		case <-downloading:
		case <-time.After(testwait.Timeout):
			t.Error("expected the build to download from Galaxy")
		}
		check(t, p.signal(signal))
		p.wait(t, false)
	}
	t.Run("an interrupted build removes its files", func(t *testing.T) {
		stop(t, syscall.SIGINT)
		temporary, err := filepath.Glob(filepath.Join(u.temp, "volant-lock-*"))
		check(t, err)
		if left := append(temporary, u.environments(t)...); len(left) > 0 {
			t.Errorf("expected no environment and no temporary files, got %v", left)
		}
	})
	t.Run("a killed build is repeated", func(t *testing.T) {
		stop(t, syscall.SIGKILL)
		u.run(t, play).wantVersions(t, versions("1.0.0"))
		if found := u.environments(t); len(found) != 1 {
			t.Errorf("expected one environment, got %v", found)
		}
	})
}
