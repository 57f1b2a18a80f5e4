package undo

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/wire"
	"volant/wire/multistore"
)

// otherUser returns the same host with a second store.
func (h *host) otherUser() *host {
	other := *h
	other.store = openStore(filepath.Join(h.TempDir(), "undo"))
	h.Cleanup(func() { other.store.Close() })
	return &other
}

// undoTogether undoes a run in several stores, and returns the summary of the results.
func undoTogether(opt Options, hosts ...*host) string {
	return undoTogetherWith(func(*wire.UndoRequest) {}, opt, hosts...)
}

func undoTogetherWith(option func(*wire.UndoRequest), opt Options, hosts ...*host) string {
	var stores []multistore.Store
	var all wire.UndoReply
	for _, h := range hosts {
		list := h.serve(wire.UndoRequest{Op: wire.UndoList, Run: "run"}, Options{})
		stores = append(stores, multistore.Store{Times: list.Times, Send: func(_ context.Context, req wire.UndoRequest) (*wire.UndoReply, error) {
			req.Run, req.Keys = "run", h.unwrap(list.Keys)
			option(&req)
			reply := h.serve(req, opt)
			if req.Op != wire.UndoPlan {
				all.LeftAlone = all.LeftAlone || reply.LeftAlone
				all.Items = append(all.Items, reply.Items...)
			}
			return reply, nil
		}})
	}
	hosts[0].check(multistore.Undo(hosts[0].Context(), stores))
	return hosts[0].summary(&all)
}

func TestRestartIsDueForTheFilesOfAnotherStore(t *testing.T) {
	root := newHost(t)
	app := root.otherUser()
	script, do := root.service(true)
	app.write("conf", "bad")
	do(wire.ChangeRestart, true)
	for _, want := range []string{"conf restored, " + script + " restored", "conf unchanged, " + script + " unchanged"} {
		if got := undoTogether(Options{}, root, app); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRestartStaysDueAfterAnInterruption(t *testing.T) {
	h := newHost(t)
	script, do := h.service(true)
	h.write("conf", "bad")
	do(wire.ChangeRestart, true)
	interrupted := h.request("run")
	interrupted.Finish = false
	h.serve(interrupted, Options{})
	h.undo("run", "conf unchanged, "+script+" restored")
	h.undo("run", "conf unchanged, "+script+" unchanged")
}

func TestUndoneLaterRunKeepsNothing(t *testing.T) {
	h := newHost(t)
	h.put("a.conf", "uses "+h.path("cert"))
	h.write("cert", "x")
	h.next("second")
	settle()
	h.write("a.conf", "also uses "+h.path("cert"))
	h.undo("run", alone+"cert dependency")
	h.undo("second", "a.conf restored")
	h.undo("run", "cert restored")
}

func TestTrimmingKeepsAccountsProblemsAndDirectories(t *testing.T) {
	file := func(name string, status wire.UndoStatus) wire.UndoItem {
		return wire.UndoItem{Change: wire.Change{Kind: wire.ChangeFile, Name: name}, Status: status}
	}
	items := []wire.UndoItem{
		{Change: wire.Change{Kind: wire.ChangeUser, Name: "app"}, Status: wire.UndoRestored}, file("/a/b/c/d", wire.UndoConflict), file("/a", wire.UndoRestored),
	}
	for range wire.MaxChanges {
		items = append(items, file("/a/b", wire.UndoRestored))
	}
	if n := trimItems(&items); n != 3 || items[0].Change.Name != "app" || items[1].Status != wire.UndoConflict || items[2].Change.Name != "/a" {
		t.Errorf("got %d omitted items and first %+v, want 3 and the user, the conflict and the directory", n, items[:3])
	}
}

func TestLogOfAServiceIsANote(t *testing.T) {
	h := newHost(t)
	h.put("conf", "good")
	h.write("output", "")
	h.write("conf", "bad")
	h.put("output", "error in "+h.path("conf"))
	h.undo("run", "conf restored, output note")
}

// link points a link at a target, as a task of the run.
func (h *host) link(name, target string) {
	h.task(resource.File(h.path(name)), func() {
		_ = os.Remove(h.path(name))
		h.check(os.Symlink(target, h.path(name)))
	})
}

// deploy makes a host whose run has switched from one release to the next.
func deploy(t *testing.T) *host {
	h := newHost(t)
	h.put("v1/app", "one")
	h.put("conf", "one")
	h.check(os.Symlink("v1", h.path("current")))
	h.mkdir("v2")
	h.write("v2/app", "reads "+h.path("conf"))
	h.write("conf", "two")
	h.link("current", "v2")
	return h
}

func TestAttributesOfHardLinksAreRestoredThroughBothNames(t *testing.T) {
	h := newHost(t)
	h.put("a", "x")
	h.check(os.Link(h.path("a"), h.path("b")))
	before := h.snapshot()
	h.task(resource.Attributes(h.path("a")), func() { h.check(os.Chmod(h.path("a"), 0o600)) })
	h.task(resource.Attributes(h.path("b")), func() { h.check(os.Chmod(h.path("b"), 0o640)) })
	h.undo("run", "b restored, a restored")
	h.expect(before)
}

func TestFileThatACommandMovedInStays(t *testing.T) {
	h := newHost(t)
	h.put("srv/key", "the only copy")
	h.put("etc/own", "tracked")
	h.scope.Tracked = []string{h.path("etc")}
	time.Sleep(100 * time.Millisecond) // the files must be older than the command
	h.task(resource.Program("mv"), func() {
		h.check(os.Rename(h.path("srv/key"), h.path("etc/key")))
		h.check(os.Rename(h.path("etc/own"), h.path("etc/renamed")))
	})
	h.undo("run", "etc/renamed restored, etc/key note, etc/own restored")
}

func TestBackupOfAnUnsavedFileStays(t *testing.T) {
	h := newHost(t)
	h.scope.MaxBytes = 1 << 20
	large := strings.Repeat("x", 2<<20)
	h.put("srv/db", large)
	h.put("backup/other", "x")
	h.write("backup/db", large)
	h.write("srv/db", "small")
	h.undo("run", "srv/db irreversible stays, backup/db note", override)
}

func TestStoresShareATreeThatNoRequestCanList(t *testing.T) {
	root := newHost(t)
	app := root.otherUser()
	for i := range wire.MaxChanges + 100 {
		root.put(fmt.Sprint("tree/", i), "x")
	}
	before := root.snapshot()
	for i, h := range []*host{root, app} {
		h.task(resource.Change{Kind: wire.ChangeFile, Name: h.path("tree"), Tree: true, Metadata: true}, func() {
			paths, _ := files.Walk(h.path("tree"), 10000)
			for _, path := range paths {
				h.check(os.Chmod(path, []os.FileMode{0o750, 0o700}[i]))
			}
		})
	}
	undoTogether(Options{}, root, app)
	root.expect(before)
}
