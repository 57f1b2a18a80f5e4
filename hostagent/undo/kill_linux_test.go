package undo

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"unsafe"

	"filippo.io/age"
	"golang.org/x/sys/unix"

	"volant/wire"
)

var killStride = flag.Int("kill-stride", 7, "the distance of the steps at which an undo of two stores is killed")

// doomedUndo tells a child process what to undo.
type doomedUndo struct {
	Stores   []string
	Identity string
	Scope    wire.UndoScope
	Steps    int
}

func (u *doomedUndo) run(t *testing.T) {
	if err := json.NewDecoder(os.Stdin).Decode(u); err != nil {
		t.Fatal(err)
	}

	var hosts []*host
	for _, dir := range u.Stores {
		hosts = append(hosts, &host{TB: t, store: openStore(dir), identity: must(age.ParseX25519Identity(u.Identity)), scope: u.Scope})
	}
	dieAfter(t, u.Steps)
	attempt("run", "killed", hosts...)
}

// dieAfter kills this process once the calling goroutine has taken some steps. A step ends with a
// sync, which follows each saved state, restored file and journal, or with the wait for a program.
func dieAfter(t *testing.T, steps int) {
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_WAITID, Jt: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: 5, Filter: &filter[0]}
	_ = unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) // the next call reports the error
	calls, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		t.Fatal("watching the system calls of this thread:", errno)
	}

	go func() { // ends with the process
		for {
			var call [10]uint64 // struct seccomp_notif
			if _, _, errno := unix.Syscall(unix.SYS_IOCTL, calls, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&call))); errno != 0 {
				continue
			}
			steps--
			if steps == 0 {
				_, _ = unix.Wait4(-1, nil, 0, nil) // a script must not race with the next attempt
				_ = unix.Kill(os.Getpid(), unix.SIGKILL)
			}

			answer := [3]uint64{call[0], 0, unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE << 32}
			_, _, _ = unix.Syscall(unix.SYS_IOCTL, calls, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&answer)))
		}
	}()
}

// killAt starts an undo that is killed after some steps, and reports whether it had that many.
func killAt(steps int, hosts ...*host) bool {
	h := hosts[0]
	job := doomedUndo{Identity: h.identity.String(), Scope: h.scope, Steps: steps}
	for _, h := range hosts {
		job.Stores = append(job.Stores, h.store.path)
	}

	child := exec.CommandContext(h.Context(), os.Args[0], "-test.run=^TestKilledUndoEndsInOneOfTwoStates$", "-child")
	child.Stdin = bytes.NewReader(must(json.Marshal(job)))
	out, err := child.CombinedOutput()
	if err != nil && err.Error() != "signal: killed" {
		h.Fatalf("got %v, want a kill or a success:\n%s", err, out)
	}
	return err != nil
}

func TestKilledUndoEndsInOneOfTwoStates(t *testing.T) {
	if *isChild {
		new(doomedUndo).run(t)
		return
	}

	for name, c := range map[string]struct{ breaks, twoStores bool }{
		"undone": {}, "undone-in-two-stores": {twoStores: true},
		"put-back": {breaks: true}, "put-back-in-two-stores": {breaks: true, twoStores: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			steps := 1
			for killAndRepeat(t, steps, c.breaks, c.twoStores) && !t.Failed() {
				if c.twoStores {
					steps += *killStride
				} else {
					steps++
				}
			}
			t.Logf("the last attempt had up to %d steps", steps)
			if steps < 10 {
				t.Error("want at least 10 steps")
			}
		})
	}
}

func killAndRepeat(t *testing.T, steps int, breaks, twoStores bool) (killed bool) {
	h := newHost(t)
	hosts := []*host{h}
	if twoStores {
		hosts = []*host{h.otherUser(), h}
	}

	d := newDaemon(h)
	h.put("old", "removed by the run")
	want := h.snapshot()
	loaded := "one"
	h.remove("old")
	h.mkdir("dir")
	hosts[0].write("dir/new", "the only copy")
	h.write("conf", "two")
	d.restart("two")
	applied := h.snapshot()
	if breaks {
		d.set("program", "two")
		want = h.snapshot()
		loaded = "two"
	}

	killed = killAt(steps, hosts...)
	ended := slices.ContainsFunc(hosts, func(h *host) bool {
		return len(must(filepath.Glob(h.store.path+"/*"+journalSuffix))) == 0
	})
	reply := attempt("run", "repeated", hosts...)
	failed := slices.ContainsFunc(reply.Items, func(it wire.UndoItem) bool { return !succeeded(it.Status) })
	if reply.Aborted != breaks || failed != breaks {
		t.Errorf("got %q and a put-back: %t, want one: %t", h.summary(reply), reply.Aborted, breaks)
	}
	h.expect(want)
	d.wantLoaded(loaded)

	attempt("repeated", "reversal", hosts...)
	if ended && !breaks { // a store that has committed leaves nothing to the next attempt
		attempt("killed", "second reversal", hosts...)
	}
	h.expect(applied)
	d.wantLoaded("two")
	return killed
}
