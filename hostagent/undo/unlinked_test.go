package undo

import (
	"os"
	"os/exec"
	"sync"
	"testing"
)

// holdOpen passes a file to a new process. It returns its ID, and a function that ends it.
func (h *host) holdOpen(f *os.File) (pid int, stop func()) {
	cmd := exec.Command("sleep", "60")
	cmd.ExtraFiles = []*os.File{f}
	h.check(cmd.Start())
	h.check(f.Close())
	stop = sync.OnceFunc(func() {
		h.check(cmd.Process.Kill())
		_ = cmd.Wait() // it reports the signal
	})
	h.Cleanup(stop)
	return cmd.Process.Pid, stop
}

func TestDeletedDataIsRestoredOnlyAfterItsWriterEnds(t *testing.T) {
	h := newHost(t)
	h.put("db/rows", "1")
	h.put("error.log", "1")
	h.put("read", "1")
	_, stop := h.holdOpen(must(os.OpenFile(h.path("db/rows"), os.O_RDWR, 0)))
	h.holdOpen(must(os.OpenFile(h.path("error.log"), os.O_WRONLY, 0)))
	h.holdOpen(must(os.Open(h.path("read"))))
	h.remove("db")
	h.remove("error.log")
	h.remove("read")
	h.undo("run", alone+"read restored, error.log restored, db restored, db/rows newer_data")

	stop()
	h.undo("run", "read restored, error.log restored, db restored, db/rows restored")
}
