package undo

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"golang.org/x/sys/unix"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/space"
	"volant/internal/testkit/testwait"
	"volant/wire"
)

const mib = 1 << 20

// newSmallHost has its files and its store on one file system of 20 MiB.
func newSmallHost(t *testing.T) *host {
	h, disk := newHost(t), t.TempDir()
	if err := unix.Mount("none", disk, "tmpfs", 0, "size=20m,mode=700"); err != nil {
		t.Skipf("mounting a tmpfs needs root with CAP_SYS_ADMIN: %v", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(disk, unix.MNT_DETACH) })
	h.store.Close()
	h.root, h.store = must(filepath.EvalSymlinks(disk))+"/files", openStore(disk+"/undo")
	h.put("conf", "old")
	return h
}

func (h *host) putSized(name string, size int) { h.put(name, strings.Repeat("x", size)) }

// allocate takes space at once, as a command that no poll is fast enough for.
func (h *host) allocate(size int64) error {
	defer h.store.Yield(&wire.Task{Module: "command"})()
	f := must(os.Create(h.path("../written")))
	defer f.Close() //nolint:errcheck // only allocated
	return unix.Fallocate(int(f.Fd()), 0, 0, size)
}

func (h *host) contentFiles() int {
	return len(must(filepath.Glob(h.store.path + "/*" + contentSuffix)))
}

func TestStoreGivesWayAndKeepsSmallChanges(t *testing.T) {
	for name, c := range map[string]struct {
		files, size int
		atOnce      bool
	}{
		"one file":           {1, 8 * mib, false},
		"tree":               {80, 100 << 10, true},
		"one file at a time": {80, 100 << 10, false},
	} {
		t.Run(name, func(t *testing.T) {
			h := newSmallHost(t)
			for i := range c.files {
				h.putSized(fmt.Sprint("data/", i), c.size)
			}
			h.write("conf", "new")
			for i := 0; i < c.files && !c.atOnce; i++ {
				h.remove(fmt.Sprint("data/", i))
			}
			h.remove("data")
			h.next("later")
			if err := h.allocate(17 * mib); err != nil {
				t.Fatalf("got %v, want the space of the deleted files to be free", err)
			}
			h.store.GiveWay(space.Unknown) // as the next poll does, with the disk nearly full
			h.check(os.Remove(h.path("../written")))
			req := h.request("run")
			req.Override = true
			reply, lost := h.serve(req, Options{}), 0
			for _, it := range reply.Items {
				if it.Status == wire.UndoNotReversed && strings.Contains(it.Reason, "free disk space") && !h.exists(it.Change.Name) {
					lost++
				} else if it.Status != wire.UndoRestored || c.atOnce && it.Change.Name != h.path("conf") {
					t.Errorf("got %+v, want it restored, or reported as given up with all of its tree", it)
				}
			}
			if got := string(must(os.ReadFile(h.path("conf")))); got != "old" || lost < (c.files+1)/2 || reply.Incomplete != "" {
				t.Errorf("got %q and %d lost files (%s), want the small change undone and the others reported", got, lost, reply.Incomplete)
			}
		})
	}
}

func TestLargeFileStaysUndoableUntilItsSpaceIsNeeded(t *testing.T) {
	h := newSmallHost(t)
	h.putSized("big", 4*mib)
	before := h.snapshot()
	h.remove("big")
	h.store.Yield(&wire.Task{Module: "copy", Files: []wire.TaskFile{{Size: mib}}})()
	h.undo("run", "big restored")
	h.expect(before)

	h.next("second")
	h.remove("big")
	defer h.store.Yield(&wire.Task{Module: "wait_for"})()
	free, held := space.Stat(h.root).Free, h.contentFiles()
	h.putSized("log of a service", int(free-mib/2))
	testwait.Until(t, "the store to give way", func() bool { return h.contentFiles() < held })
}

func TestPinnedRunsSurviveEveryLimit(t *testing.T) {
	for name, pin := range map[string]func(*wire.UndoScope){
		"armed":   func(s *wire.UndoScope) { s.Armed = true },
		"rollout": func(s *wire.UndoScope) { s.Rollout = "r1" },
	} {
		t.Run(name, func(t *testing.T) {
			h := newSmallHost(t)
			h.scope.MaxAge, h.scope.MaxBytes = 60, 6*mib
			plain := h.scope
			pin(&h.scope)
			h.putSized("big", 4*mib)
			h.remove("big")
			h.scope = plain
			h.next("later")
			old := time.Now().Add(-time.Hour)
			h.check(os.Chtimes(h.log("run"), old, old))
			h.putSized("other", 4*mib)
			h.remove("other")
			h.store.Expire()
			h.next("last")
			if err := h.allocate(17 * mib); err == nil {
				t.Error("want the store to keep its space")
			}
			own := place{h.store.path, h.store.uid}
			Job{Release: "another"}.apply(own)
			if r := (Job{Drop: true}).apply(own); r.Armed+r.Rollouts != 1 || r.KeptBytes < 4*mib || r.Dropped != 1 {
				t.Errorf("got %+v, want one run kept and the other dropped", r)
			}
			if got := h.summary(h.serve(h.request("run"), Options{Check: true})); got != "big restored" {
				t.Errorf("got %q, want the run undoable", got)
			}
		})
	}
}

func TestPinsEnd(t *testing.T) {
	for name, c := range map[string]struct {
		scope wire.UndoScope
		end   func(h *host)
	}{
		"released rollout": {wire.UndoScope{Rollout: "r1"}, func(h *host) { Job{Release: "r1"}.apply(place{h.store.path, h.store.uid}) }},
		"forgotten rollout": {wire.UndoScope{Rollout: "r1"}, func(h *host) {
			old := time.Now().Add(-wire.MaxRollout - time.Minute)
			h.check(os.Chtimes(h.log("run"), old, old))
		}},
		"guard that is gone": {wire.UndoScope{Armed: true, Guard: "0123456789abcdef"}, func(*host) {}},
	} {
		h := newHost(t)
		h.scope.Rollout, h.scope.Armed, h.scope.Guard = c.scope.Rollout, c.scope.Armed, c.scope.Guard
		h.putSized("big", mib)
		h.remove("big")
		h.next("later")
		h.check(os.WriteFile(strings.TrimSuffix(h.log("run"), logSuffix)+dueSuffix, nil, 0o600))
		c.end(h)
		r := Job{Drop: true}.apply(place{h.store.path, h.store.uid})
		left := must(os.ReadDir(h.store.path))
		if r.Dropped != 1 || r.FreedBytes < mib || len(left) != 1 || !strings.Contains(h.incomplete("run"), "dropped") {
			t.Errorf("%s: got %+v and the files %v, want the run dropped and only its marker left", name, r, left)
		}
	}
}

func TestLargeDeletionsDoNotEvictSmallChanges(t *testing.T) {
	h := newHost(t)
	h.scope.MaxBytes = 8 * mib
	h.put("conf", "old")
	h.putSized("bundle", 300<<10)
	h.write("conf", "new")
	h.write("bundle", "new")
	for _, run := range []string{"first", "second", "third"} {
		h.next(run)
		h.putSized(run, 5*mib)
		h.write(run+".conf", "new")
		if c := h.remove(run); !reversible(c.List[0]) || c.StoreBytes > h.scope.MaxBytes {
			t.Fatalf("%s: got %+v, want it saved within the limit", run, c)
		}
	}
	h.next("last")
	h.undo("run", "bundle restored, conf restored")
	h.undo("first", "first irreversible stays, first.conf restored", override)
	h.undo("third", "third restored, third.conf restored")
}

func TestLimitsOfOneProjectSpareAnother(t *testing.T) {
	h := newHost(t)
	h.putSized("file", 200<<10)
	h.write("file", "new")
	h.next("strict")
	old := time.Now().Add(-time.Hour)
	h.check(os.Chtimes(h.log("run"), old, old))
	h.scope.MaxAge, h.scope.MaxBytes = 60, 100<<10
	if c := h.write("other", "new"); !reversible(c.List[0]) {
		t.Errorf("got %+v, want a change that is saved within its own limit", c.List)
	}
	h.undo("run", "file restored")
}

// changeSteps has a program change one more file in each step, and saves its progress.
func (h *host) changeSteps(r *Recorder, steps int) (seen []resource.Observation) {
	for i := range steps {
		name := fmt.Sprintf("%03d", i)
		h.put(name, "old")
		o := resource.Observation{Kind: wire.ChangeFile, Name: h.path(name), Content: []byte("old")}
		o.Before = must(files.Kind{}.Read(h.Context(), o.Name, nil))
		h.put(name, "new")
		o.After = must(files.Kind{}.Read(h.Context(), o.Name, nil))
		seen = append(seen, o)
		r.progress(seen)
	}
	return seen
}

func TestProgressGrowsWithTheChanges(t *testing.T) {
	h := newHost(t)
	r := h.recorder()
	r.watch.probe = func() bool { return false }
	const steps = 100
	seen := h.changeSteps(r, steps)
	r.progress(seen[1:]) // the first file is no longer among the changes
	if size := must(os.Stat(h.log("run"))).Size(); size > steps*1000 {
		t.Errorf("the log has %d bytes, want at most 1000 for each of %d changes", size, steps)
	}
	r.Abandon()
	r.End(t.Context())
	reply := h.serve(h.request("run"), Options{})
	if got := h.summary(reply); strings.Count(got, "restored") != steps-1 || strings.Contains(got, "000") || reply.Incomplete != "" {
		t.Errorf("got %s (%s), want all files but the first restored", got, reply.Incomplete)
	}
	var list []*entry
	if decoder().Unmarshal(encode(progressDelta{}), &list) == nil {
		t.Error("want a delta that 0.3.0 cannot take for the list of all changes")
	}
}

// The fixture has a run that deleted a file of 9 KiB, and whose program then changed three files and did not end.
func TestContentFilesAndDeltasOpen(t *testing.T) {
	h := newHost(t)
	h.check(os.CopyFS(h.store.path, os.DirFS("testdata/log-2")))
	h.identity = must(age.ParseX25519Identity(strings.TrimSpace(string(must(os.ReadFile(h.store.path + "/identity"))))))
	d := must(h.store.openDir(false))
	defer d.close()
	log := must(readHistory(d, logName("run", "web")))
	defer log.close()
	keys := h.unwrap(log.wrapped)
	h.check(log.decrypt(keys))
	var got []string
	for _, s := range log.steps {
		for _, e := range s.entries {
			got = append(got, fmt.Sprint(filepath.Base(e.Name), " ", len(must(io.ReadAll(log.content(e))))))
		}
	}
	if want := "big 9216, 000 3, 001 3, 002 3"; strings.Join(got, ", ") != want || log.incomplete() != "" {
		t.Errorf("got %q (%s), want %s", got, log.incomplete(), want)
	}
}
