package watch

import (
	"context"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/hostagent/modules/sandbox"
	"volant/internal/fileid"
	"volant/internal/testkit/testwait"
	"volant/wire"
)

func TestSerialAndPartial(t *testing.T) {
	f := start(t, "touch a b c")
	var calls atomic.Int32
	defer f.Subscribe(func(key string) { f.Status(key); calls.Add(1) })()
	f.watch(f.path("a"), f.path("b"))
	f.shell("echo 1 >>a")
	first := f.expect("a").Serial
	f.shell("echo 1 >>b")
	second := f.expect("a b").Serial
	shallow := f.path("b")
	shallow.Shallow = true
	for range 2 {
		hint := f.registerSet(wire.WatchSet{Partial: true, Resources: []wire.Managed{f.path("a"), shallow, f.path("c")}})
		if changedNames(hint) != "b" || hint.Serial != second || hint.Watched != 3 {
			t.Fatalf("expected b to stay changed with the serial %d, got %+v", second, hint)
		}
	}
	f.shell("echo 2 >>b")
	if third := f.settled().Serial; first == second || second == third || third == 0 {
		t.Errorf("expected a new serial for each change, got %d, %d and %d", first, second, third)
	}
	if hint := f.watch(f.path("b")); hint.Serial != 0 || hint.Watched != 1 {
		t.Errorf("expected a complete registration to replace the set, got %+v", hint)
	}
	if hint := f.registerSet(wire.WatchSet{Remove: true}); hint.Registered || Stored(f.dir) || len(f.Keys()) > 0 {
		t.Errorf("expected the set to be removed, got %+v", hint)
	}
	f.locked(func() {
		if calls.Load() != 7 || len(f.notifier.sources) != 1 {
			t.Errorf("expected 7 calls and only the store's watch, got %d and %d", calls.Load(), len(f.notifier.sources))
		}
	})
}

func TestChangesAfterTheTaskAreReported(t *testing.T) {
	f := start(t, "touch old new gone touched")
	settle := func(name string) time.Time {
		testwait.Until(t, "a settled file", fileid.Stat(f.root+"/"+name).Settled)
		return time.Now()
	}
	aged := func(ended time.Time, names ...string) (list []wire.Managed) {
		for _, name := range names {
			m := f.path(name)
			m.Age = time.Since(ended)
			list = append(list, m)
		}
		return list
	}
	f.watch(f.path("gone"), f.path("touched"))
	ended := settle("touched")
	time.Sleep(4 * fast.longest) // the changes must be clearly later than the tasks
	f.shell("echo b >new; rm gone; touch touched")
	// Waiting for a busy watcher must not make the tasks seem later than the changes.
	must(t, f.lock(t.Context()))
	time.AfterFunc(time.Since(ended), f.unlock)
	if hint := f.watch(aged(ended, "old", "new", "gone", "touched")...); changedNames(hint) != "gone new" || hint.Serial == 0 {
		t.Errorf("expected the changes after the tasks to be reported, got %+v", hint)
	}
	for n := 2; n <= maxLate+1; n++ {
		f.shell("echo c >>new")
		if hint := f.watch(aged(ended, "new")...); (hint.Serial != 0) != (n <= maxLate) {
			t.Errorf("change %d: expected %d hints in a row and no more, got %+v", n, maxLate, hint)
		}
	}
	f.shell("echo d >new")
	if hint := f.watch(aged(time.Now(), "new")...); hint.Serial != 0 {
		t.Errorf("expected no hint for the task's own change, got %+v", hint)
	}
	if now := time.Now(); new(schedule).changedWithin(now.Add(-time.Minute), now.Add(time.Hour), false, fast) {
		t.Error("expected a ctime in the future to be ignored")
	}
}

func TestBadRegistrationsAreRefused(t *testing.T) {
	f := start(t, "")
	want := f.watch(f.path("f"))
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := f.Register(canceled, wire.WatchSet{Key: key, Resources: []wire.Managed{f.path("g"), f.path("h")}}); err == nil {
		t.Error("expected an error after the context has ended")
	}
	for i := 1; i < wire.MaxWatchSets; i++ {
		_, err := f.Register(t.Context(), wire.WatchSet{Key: strconv.Itoa(i)})
		must(t, err)
	}
	for text, set := range map[string]wire.WatchSet{
		"1 to 512 bytes": {Key: strings.Repeat("k", 513)}, "64 sets": {Key: "more"},
		"20000 resources": {Key: key, Resources: make([]wire.Managed, wire.MaxWatched+1)},
	} {
		if _, err := f.Register(t.Context(), set); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("expected an error with %q, got %v", text, err)
		}
	}
	if diff := cmp.Diff(want, f.Status(key)); diff != "" {
		t.Error(diff)
	}
}

func TestRestart(t *testing.T) {
	f := start(t, "echo content >a; touch b")
	f.watch(f.path("a"), f.path("b"), f.path("\xff"))
	restart := func(script string) {
		f.stop()
		f.shell(script)
		f.open(f.dir, fast)
	}
	restart("echo 1 >>a; touch b")
	serial := f.expect("a").Serial
	restart("")
	if hint := f.expect("a"); hint.Serial != serial {
		t.Errorf("expected the serial %d to stay, got %+v", serial, hint)
	}
	restart("echo content >a")
	f.expect("")
	f.shell("test $(stat -c %a " + f.file(key) + ") = 600; ! grep content " + f.file(key))

	restart("touch -d '34 days ago' " + f.file(key))
	if !f.Status(key).Registered || time.Since(time.Unix(0, fileid.Stat(f.file(key)).Mtime)) > time.Hour {
		t.Error("expected a request to renew the set")
	}
	restart("touch -d '37 days ago' " + f.file(key))
	if f.Status(key).Registered || Stored(f.dir) {
		t.Error("expected the set to expire")
	}
	f.watch(f.path("a"))
	restart("truncate -s -5 " + f.file(key))
	if f.Status(key).Registered || !f.watch(f.path("a")).Registered {
		t.Error("expected a damaged set to be ignored and replaced")
	}
}

func TestTwoAgentsShareTheStore(t *testing.T) {
	f := start(t, "touch a b")
	f.watch(f.path("a"))
	other := &fixture{t: t, root: f.root}
	other.open(f.dir, fast)
	other.watch(f.path("b"))
	f.settled()
	f.shell("echo 1 >>a; echo 1 >>b")
	f.expect("b")
	other.expect("b")
	other.registerSet(wire.WatchSet{Remove: true})
	testwait.Until(t, "the removal to reach the other agent", func() bool { return !f.Status(key).Registered })
}

func TestFullStoreKeepsWatching(t *testing.T) {
	if sandbox.ErrUnavailable != nil {
		t.Skipf("changes the system: %v", sandbox.ErrUnavailable)
	}
	f := &fixture{t: t, root: t.TempDir()}
	dir := t.TempDir()
	sandbox.Tmpfs(t, dir)
	f.shell("mount -o remount,size=4k " + dir + "; echo >" + dir + "/filler")
	f.open(dir, fast)
	f.watch(f.path("a"))
	f.shell("touch a")
	f.expect("a")
	if Stored(dir) {
		t.Fatal("expected the store to be full")
	}
	f.shell("rm " + dir + "/filler")
	f.watch(f.path("a"))
	if !Stored(dir) {
		t.Error("expected the next registration to be stored")
	}
}

func TestStoredFormat1IsRead(t *testing.T) {
	f := &fixture{t: t}
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/store-1")))
	f.open(dir, fast)
	want := wire.Hint{
		Key: key, Registered: true, Serial: 47, Watched: 2, NotWatched: 4,
		Changed:   []wire.Resource{{Kind: wire.ChangeFile, Name: "/nonexistent/removed"}},
		Unwatched: []wire.Unwatched{{Resource: wire.Resource{Kind: wire.ChangeUnit}, Reason: "skipped"}},
	}
	if diff := cmp.Diff(want, f.settled()); diff != "" {
		t.Error(diff)
	}
}
