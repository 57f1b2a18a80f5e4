package undo

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"

	"volant/hostagent/undo/resource"
	"volant/internal/testkit/testwait"
	"volant/wire"
)

func (h *host) incomplete(run string) string {
	return h.serve(wire.UndoRequest{Op: wire.UndoList, Run: run}, Options{}).Incomplete
}

func (h *host) exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func TestConvergedTaskCostsOneAllocation(t *testing.T) {
	h := newHost(t)
	task := &wire.Task{Module: "test", Undo: &h.scope}
	n := testing.AllocsPerRun(100, func() {
		r := h.store.Record("session", task)
		r.Describe(t.Context(), resource.Scratch())
		r.End(t.Context())
	})
	if n > 1 || h.exists(h.store.path) {
		t.Errorf("got %v allocations, want one and no store", n)
	}
	task.Check = true
	if h.store.Record("session", task) != nil {
		t.Error("want no recorder in check mode")
	}
}

func TestStoreRevealsNoContent(t *testing.T) {
	h := newHost(t)
	const old, current = "the old secret", "the new secret"
	h.put("file", old)
	h.write("file", current)
	key := h.request("run").Keys[0]
	log, oldSum, newSum := must(os.ReadFile(h.log("run"))), sha256.Sum256([]byte(old)), sha256.Sum256([]byte(current))
	for _, secret := range [][]byte{[]byte(old), []byte(current), oldSum[:8], newSum[:8], key} {
		if bytes.Contains(log, secret) {
			t.Errorf("the log contains %q", secret)
		}
	}
	for path, want := range map[string]os.FileMode{h.store.path: 0o700, h.log("run"): 0o600} {
		if got := must(os.Stat(path)).Mode().Perm(); got != want {
			t.Errorf("%s has mode %o, want %o", path, got, want)
		}
	}
	reply := h.serve(wire.UndoRequest{Op: wire.UndoRestore, Run: "run", Stores: 1}, Options{})
	if len(reply.Items) != 0 || !strings.Contains(reply.Incomplete, "key") {
		t.Errorf("got %+v without keys, want nothing restored and the reason", reply)
	}
	held := h.store.logs[logName("run", "web")].key.raw
	h.next("other")
	if len(h.store.logs) != 0 || bytes.Equal(held, key) {
		t.Error("want the key forgotten at the end of the session")
	}
}

func TestNewRecipientGetsEarlierChanges(t *testing.T) {
	h := newHost(t)
	h.write("first", "a")
	first, second := h.identity, must(age.GenerateX25519Identity())
	h.scope.Recipients = []string{second.Recipient().String()}
	h.write("second", "a")
	for _, h.identity = range []*age.X25519Identity{first, second} {
		if got := h.summary(h.serve(h.request("run"), Options{Check: true})); got != "second restored, first restored" {
			t.Errorf("got %q, want both changes", got)
		}
	}
}

func TestUnsafeStoreIsRefused(t *testing.T) {
	for name, spoil := range map[string]func(h *host) error{
		"writable directory": func(h *host) error { return os.Chmod(h.store.path, 0o770) },
		"writable log":       func(h *host) error { return os.Chmod(h.log("run"), 0o602) },
		"linked directory": func(h *host) error {
			h.check(os.Rename(h.store.path, h.store.path+"2"))
			return os.Symlink("undo2", h.store.path)
		},
		"linked log": func(h *host) error {
			h.check(os.Rename(h.log("run"), h.log("moved")))
			return os.Symlink(h.log("moved"), h.log("run"))
		},
		"another user's": func(h *host) error { h.store.uid++; return nil },
	} {
		h := newHost(t)
		h.write("file", "a")
		req := h.request("run")
		req.Host = "web"
		h.next("run")
		h.check(spoil(h))
		if _, _, err := h.store.Serve(t.Context(), &req, Options{}); err == nil || !h.exists(h.path("file")) {
			t.Errorf("%s: got %v, want an error and nothing restored", name, err)
		}
		if c := h.write("file", "b"); reversible(c.List[0]) {
			t.Errorf("%s: got %+v, want an irreversible change", name, c.List)
		}
	}
	open := t.TempDir()
	if err := os.Chmod(open, 0o777); err != nil || checkParents(open+"/undo", 0) == nil {
		t.Errorf("want root's store refused below a directory that others can write (%v)", err)
	}
}

// Wherever a log is damaged or cut, an undo says so, and writes nothing but old content.
func TestDamagedLogIsReported(t *testing.T) {
	h := newHost(t)
	names := []string{"a", "b", "c"}
	for _, name := range names {
		h.put(name, "old")
		h.write(name, "new")
	}
	req := h.request("run")
	h.next("other")
	const stride = 19
	intact, restored := must(os.ReadFile(h.log("run"))), 0
	for at := 0; at < len(intact); at += stride {
		flipped := bytes.Clone(intact)
		flipped[at] ^= 0x40
		for _, log := range [][]byte{flipped, intact[:at]} {
			h.check(os.WriteFile(h.log("run"), log, 0o600))
			reply := h.serve(req, Options{Check: true})
			if reply.Incomplete == "" {
				t.Fatalf("damage at %d of %d bytes was not reported: %+v", at, len(log), reply)
			}
			if len(log) == len(intact) && strings.Count(h.summary(reply), "restored") >= 2 {
				restored++
			}
		}
	}
	if restored < len(intact)/stride*3/4 {
		t.Errorf("other changes survived %d of %d flipped bytes, want all but those in the key", restored, len(intact)/stride)
	}
	end := len(bytes.TrimRight(intact, "\x00")) // the hole that the next write leaves would restore zeros
	h.check(os.WriteFile(h.log("run"), intact[:end-1], 0o600))
	h.next("run")
	h.write("d", "new")
	if h.serve(h.request("run"), Options{Check: true}).Incomplete == "" {
		t.Error("a later change hid the truncation")
	}
}

func TestUnsavedChangeIsNeverUndone(t *testing.T) {
	h := newHost(t)
	h.scope.MaxBytes = 100 << 10
	h.write("earlier", "x")
	h.next("large")
	h.put("big", strings.Repeat("x", 1<<20))
	h.put("medium", strings.Repeat("x", 120<<10))
	h.put("tree/big", strings.Repeat("x", 1<<20))
	for _, c := range []*wire.Changes{h.write("big", "y"), h.write("medium", "y"), h.remove("tree")} {
		if len(c.List) != 1 || reversible(c.List[0]) || !strings.Contains(c.List[0].Note, "undo_max_size") {
			t.Errorf("got %+v, want one change that names the limit", c.List)
		}
	}
	h.write("small", "y")
	h.undo("large", "small restored, tree irreversible stays, medium irreversible stays, big irreversible stays", override)
	h.undo("run", "earlier restored")
}

func TestFailedWriteIsReported(t *testing.T) {
	// The limit below applies to the whole process, including the log of a cached go test.
	if !*isChild {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-child")
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("expected the test to pass in its own process: %v\n%s", err, out)
		}
		return
	}

	h := newHost(t)
	h.put("saved", strings.Repeat("x", 16<<20))
	h.write("saved", "x")
	var limit syscall.Rlimit
	h.check(syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit))
	low := limit
	low.Cur = uint64(must(os.Stat(h.log("run"))).Size()) + 10
	h.check(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &low))
	c := h.write("lost", "x")
	h.check(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit))
	if reversible(c.List[0]) {
		t.Errorf("got %+v, want an irreversible change", c.List)
	}
	h.write("later", "x")
	if reply := h.undo("run", "later restored, saved restored"); reply.Incomplete != "the old state of some changes could not be saved" {
		t.Errorf("got %q, want the gap reported", reply.Incomplete)
	}
}

func TestOldestRunsMakeRoom(t *testing.T) {
	h := newHost(t)
	h.scope.MaxBytes = 520 << 10 // four files, and room for the ports that each log lists
	big := strings.Repeat("x", 100<<10)
	running := openStore(h.store.path)
	defer running.Close()
	for i, run := range []string{"armed", "running", "oldest", "older", "latest"} {
		h.next(run)
		h.put(run, big)
		h.scope.Armed = run == "armed"
		if c := h.write(run, "y"); !reversible(c.List[0]) || c.StoreBytes > h.scope.MaxBytes {
			t.Fatalf("%s: got %+v, want it saved within the limit", run, c)
		}
		at := time.Now().Add(time.Duration(i-10) * time.Minute)
		h.check(os.Chtimes(h.log(run), at, at))
		if run == "running" {
			running.acquire("", run, "web").protect()
		}
	}
	for _, run := range []string{"armed", "running", "oldest", "older", "latest"} {
		if got := h.incomplete(run); strings.Contains(got, "expired") != (run == "oldest") {
			t.Errorf("%s: got %q, want only the oldest finished run expired", run, got)
		}
	}
}

func TestRunExpiresWithoutAnother(t *testing.T) {
	h := newHost(t)
	h.scope.MaxAge = 1
	h.write("file", "x")
	h.next("other")
	testwait.Until(t, "the log to be removed", func() bool { return !h.exists(h.log("run")) })
	if got := h.incomplete("run"); !strings.Contains(got, "expired") {
		t.Errorf("got %q, want the run reported as expired", got)
	}
}

func TestProcessesShareALog(t *testing.T) {
	h := newHost(t)
	before := h.snapshot()
	var wg sync.WaitGroup
	for i := range 4 {
		other := *h
		other.store = openStore(h.store.path)
		wg.Go(func() {
			defer other.store.Close()
			for n := range 20 {
				other.write(fmt.Sprint(i, "-", n), "x")
			}
		})
	}
	wg.Wait()
	req, replies := h.request("run"), make([]*wire.UndoReply, 2)
	for i := range replies {
		wg.Go(func() { replies[i] = h.serve(req, Options{}) })
	}
	wg.Wait()
	all := h.summary(replies[0]) + h.summary(replies[1])
	if strings.Count(all, "restored") != 80 || strings.Count(all, "unchanged") != 80 || replies[0].Incomplete != "" {
		t.Errorf("got %s (%s), want each file restored by one of two undos", all, replies[0].Incomplete)
	}
	h.expect(before)
}

func TestArmedProgramIsSavedWhileItRuns(t *testing.T) {
	h := newHost(t)
	h.scope.Armed, h.scope.Tracked = true, []string{h.root}
	h.put("conf", "a")
	before, r := h.snapshot(), h.recorder()
	r.Describe(t.Context(), resource.Program("sed"))
	h.put("conf", "b")
	testwait.Until(t, "the change to be saved", func() bool {
		return h.summary(h.serve(h.request("run"), Options{Check: true})) == "conf restored"
	})
	r.Abandon()
	r.End(t.Context())
	h.undo("run", "conf restored")
	h.expect(before)
}

// The fixture has a run that replaced a file whose content was "old".
func TestLogOfFirstFormatOpens(t *testing.T) {
	h := newHost(t)
	h.identity = must(age.ParseX25519Identity(strings.TrimSpace(string(must(os.ReadFile("testdata/log-1/identity"))))))
	h.check(os.Mkdir(h.store.path, 0o700))
	h.check(os.WriteFile(h.log("run"), must(os.ReadFile(filepath.Join("testdata/log-1", filepath.Base(h.log("run"))))), 0o600))
	d := must(h.store.openDir(false))
	defer d.close()
	log := must(readHistory(d, logName("run", "web")))
	defer log.close()
	h.check(log.decrypt(h.request("run").Keys))
	e := log.steps[0].entries[0]
	if got := string(must(io.ReadAll(log.content(e)))); got != "old" || !e.settled || !isRegular(e.Before) || log.incomplete() != "" {
		t.Errorf("got %q of %+v (%s), want the old content", got, e, log.incomplete())
	}
	if b := h.serve(wire.UndoRequest{Op: wire.UndoBlame, Path: e.Name}, Options{}).Blame; b == nil || b.User != "ann" {
		t.Errorf("got %+v, want ann's change", b)
	}
}

func BenchmarkChange(b *testing.B) {
	for _, armed := range []bool{false, true} {
		b.Run(fmt.Sprint("armed=", armed), func(b *testing.B) {
			h := newHost(b)
			h.scope.Armed, h.scope.Tracked = armed, []string{"/etc"}
			h.put("source", strings.Repeat("x", 2000))
			h.put("file", strings.Repeat("y", 2000))
			b.ReportAllocs()
			for mode := os.FileMode(0o644); b.Loop(); mode ^= 0o44 {
				h.task(resource.Replace(h.path("file"), h.path("source")), func() { h.check(os.Chmod(h.path("file"), mode^0o44)) })
			}
		})
	}
}

// Without the number, a store cannot tell whether it may commit the undo by itself.
func TestRestoreRequiresTheNumberOfStores(t *testing.T) {
	h := newHost(t)
	h.write("conf", "new")
	req, before := h.request("run"), h.snapshot()
	req.Host, req.Stores = "web", 0

	if _, _, err := h.store.Serve(t.Context(), &req, Options{}); err == nil {
		t.Error("expected the request to be rejected")
	}
	h.expect(before)
}
