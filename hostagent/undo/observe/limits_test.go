package observe

import (
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
)

func (r *rig) fill(dir string, files, size int) {
	r.must(os.MkdirAll(filepath.Join(r.dir, dir), 0o755))
	content := make([]byte, size)
	for i := range files {
		_, _ = rand.Read(content) // it never fails
		r.must(os.WriteFile(filepath.Join(r.dir, dir, fmt.Sprint(i)), content, 0o644))
	}
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc) //nolint:gosec // far smaller
}

func TestBaselineKeepsSmallFilesWithinItsMemory(t *testing.T) {
	for name, shape := range map[string]struct{ dirs, files, size int }{
		"large files":      {1, 5, 4 << 20},
		"medium files":     {1, 40, 500 << 10},
		"many small files": {120, 100, 100},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, "mkdir z; seq 1000 > a.conf; seq 1000 > z/z.conf")
			r.limits.wait = time.Hour
			for i := range shape.dirs {
				r.fill(fmt.Sprint("data/", i), shape.files, shape.size)
			}
			before := liveHeap()
			found := r.observe("echo new | tee a.conf z/z.conf")
			if used := liveHeap() - before; used > 6<<20 {
				t.Errorf("the baseline takes %d bytes, expected at most 6 MiB", used)
			}
			var edited []resource.Observation
			for _, o := range found {
				if filepath.Ext(o.Name) == ".conf" {
					edited = append(edited, o)
				}
			}
			r.expect(edited, map[string]string{"a.conf": "", "z/z.conf": ""})
		})
	}
}

func TestBaselineKeepsLargeFilesAgainWhenThereIsRoom(t *testing.T) {
	r := newRig(t, "")
	r.limits.memory = 100 << 10
	r.fill("kept", 1, 40<<10)
	r.fill("data", 10, 20<<10)
	r.expect(r.observe("echo >> kept/0"), map[string]string{"kept/0": notKept})
	r.observe("rm -r data")
	r.expect(r.observe("echo >> kept/0"), map[string]string{"kept/0": ""})
}

func TestTrackedDirectoriesShareTheMemory(t *testing.T) {
	r := newRig(t, "mkdir a b; echo a > a/conf; echo b > b/conf")
	r.limits.memory = 100 << 10
	r.fill("a", 20, 10<<10)
	r.fill("b", 20, 10<<10)
	w := r.Begin(t.Context(), []string{r.dir + "/a", r.dir + "/b"}, Task{})
	if used := r.used.Load(); used > int64(r.limits.memory) {
		t.Errorf("the baselines take %d bytes, expected at most %d", used, r.limits.memory)
	}
	r.sh("echo new | tee a/conf b/conf")
	r.expect(w.End(), map[string]string{"a/conf": "", "b/conf": ""})
}

// lockRootDirectory takes the lock that every local user can take.
func lockRootDirectory(t *testing.T, v *visit) {
	f, err := os.Open("/")
	if err == nil {
		t.Cleanup(func() { _ = f.Close() })
		err = unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK, Whence: io.SeekStart, Start: v.base, Len: 1 << timeBits})
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestLockOnRootDirectoryAffectsOnlyFilesThatOthersCanWrite(t *testing.T) {
	r := newRig(t, "echo 1 > own; echo 1 > open; chmod 644 own; chmod 666 open; chmod 755 .; chmod 700 ../out")
	r.presence.own, r.presence.rootHome = r.dir+"/../out", r.dir+"/missing"
	r.useWatch("inotify")
	w := r.begin()
	lockRootDirectory(t, w.spans[0].visit)
	r.sh("echo 2 | tee own open new")
	r.expect(w.End(), map[string]string{"own": "", "new": "", "open": overlapped})
	if uncertainty := w.Uncertainty(); uncertainty != (Uncertainty{}) {
		t.Errorf("got %+v, expected no doubt about accounts and packages", uncertainty)
	}
}

func TestRootConfirmsItsSubTasksToOtherUsers(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("the mark of root needs root")
	}
	home := t.TempDir()
	first, second, user := newPresence(home), newPresence(home), newPresence("")
	for _, p := range []*presence{first, second, user} {
		p.rootHome = home
		defer p.close()
	}
	start := time.Now()
	visit := first.enter(home)
	second.enter(home).leave()
	if !user.rootWasBusy(time.Now().Add(time.Hour)) {
		t.Error("expected root to be marked as busy while one of its processes has a sub-task")
	}
	visit.leave()
	if !user.rootWasBusy(start) {
		t.Error("expected the mark to cover a sub-task that has ended")
	}
}

func TestMountIsNotTouchedWhileAProgramRuns(t *testing.T) {
	r := newRig(t, "mkdir old new; echo 1 > conf")
	mount := func(name string) {
		if err := unix.Mount("none", r.dir+"/"+name, "tmpfs", 0, ""); err != nil {
			t.Skipf("mounting a tmpfs needs root with CAP_SYS_ADMIN: %v", err)
		}
		t.Cleanup(func() { _ = unix.Unmount(r.dir+"/"+name, unix.MNT_DETACH) })
	}
	mount("old")
	r.sh("echo 1 > old/f")
	w := r.begin()
	w.mu.Lock() // otherwise the window's timer may collect the change first
	mount("new")
	r.sh("echo 2 | tee conf old/f new/f")
	found, _ := w.collect(false)
	w.mu.Unlock()
	r.expect(found, map[string]string{"conf": ""})
	r.must(unix.Unmount(r.dir+"/new", 0))
	r.expect(w.End(), map[string]string{"conf": "", "old/f": ""})
}

func TestBaselineLeavesAccessTimes(t *testing.T) {
	r := newRig(t, "mkdir d; echo 1 > d/f; touch -a -d @1000000000 d d/f")
	r.expect(r.observe("true"), nil)
	for _, name := range []string{"d", "d/f"} {
		var st unix.Stat_t
		r.must(unix.Stat(r.dir+"/"+name, &st))
		if st.Atim.Sec != 1000000000 {
			t.Errorf("%s has the access time %d, expected it unchanged", name, st.Atim.Sec)
		}
	}
}
