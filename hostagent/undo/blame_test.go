package undo

import (
	"os"
	"testing"
	"time"

	"volant/wire"
)

func TestBlameNamesTheLastRun(t *testing.T) {
	h := newHost(t)
	h.write("dir/conf", "a")
	h.next("second")
	h.write("dir/conf", "b")
	h.next("third")
	h.write("dir/conf.other", "c")
	h.check(os.Symlink("dir", h.path("link")))
	h.check(os.Symlink("dir/conf", h.path("alias")))
	expect := func(name string, changed bool) {
		t.Helper()
		req := wire.UndoRequest{Op: wire.UndoBlame, Path: h.path(name)}
		reply := h.serve(req, Options{})
		if len(reply.Keys) > 0 {
			req.Keys = h.unwrap(reply.Keys)
			reply = h.serve(req, Options{})
		}
		if b := reply.Blame; b == nil || b.Run != "second" || b.User != "ann" || b.Task != "task" || b.ChangedSince != changed {
			t.Errorf("%s: got %+v, want the second run and ChangedSince %v", name, b, changed)
		}
	}
	for _, name := range []string{"dir/conf", "link/conf", "alias"} {
		expect(name, false)
	}
	h.check(os.Chtimes(h.path("dir/conf"), time.Unix(1, 0), time.Unix(1, 0)))
	expect("dir/conf", false)
	h.put("dir/conf", "x")
	expect("dir/conf", true)
	h.check(os.Remove(h.path("dir/conf")))
	expect("dir/conf", true)
	if b := h.serve(wire.UndoRequest{Op: wire.UndoBlame, Path: h.path("dir")}, Options{}).Blame; b != nil {
		t.Errorf("got %+v, want no change of the directory", b)
	}
}
