package undo

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/hostagent/undo/resource"
	"volant/wire"
	"volant/wire/multistore"
)

// daemon is an init script whose service runs only if the file conf is what its program accepts.
// Otherwise it exits with 0.
type daemon struct {
	*host
	script string
}

// newDaemon starts the service with a program that accepts any configuration.
func newDaemon(h *host) *daemon {
	d := &daemon{host: h, script: h.TempDir() + "/daemon"}
	h.check(os.WriteFile(d.script, []byte(`#!/bin/sh
cd "${0%/*}"
case $1 in
status) test -s loaded;;
stop) : >loaded;;
start) read -r conf <`+h.path("conf")+`; read -r accepts <program; case $conf in $accepts) printf %s "$conf" >loaded;; esac;;
esac
`), 0o700))
	h.put("conf", "one")
	d.set("program", "*")
	d.set("loaded", "one")
	return d
}

func (d *daemon) set(name, content string) {
	d.check(os.WriteFile(filepath.Join(filepath.Dir(d.script), name), []byte(content), 0o600))
}

// restart is a task of the run, after which the service runs with a configuration.
func (d *daemon) restart(loaded string) {
	d.task(resource.Named(wire.ChangeRestart, d.script), func() { d.set("loaded", loaded) })
}

func (d *daemon) wantLoaded(want string) {
	d.Helper()
	if got := string(must(os.ReadFile(filepath.Dir(d.script) + "/loaded"))); got != want {
		d.Errorf("the service runs with %q, want %q", got, want)
	}
}

// attempt undoes a run in some stores, as a run with an ID.
func attempt(run, id string, hosts ...*host) *wire.UndoReply {
	var stores []multistore.Store
	all := &wire.UndoReply{}
	for _, h := range hosts {
		list := h.serve(wire.UndoRequest{Op: wire.UndoList, Run: run}, Options{})
		stores = append(stores, multistore.Store{Times: list.Times, Send: func(_ context.Context, req wire.UndoRequest) (*wire.UndoReply, error) {
			scope := h.scope
			scope.Run = id
			req.Run = run
			req.Keys = h.unwrap(list.Keys)
			reply := h.serve(req, Options{Scope: &scope})
			if reply.Aborted && !all.Aborted {
				all = &wire.UndoReply{Aborted: true}
			}
			if req.Op != wire.UndoPlan {
				all.Items = append(all.Items, reply.Items...)
			}
			return reply, nil
		}})
	}
	hosts[0].check(multistore.Undo(hosts[0].Context(), stores))
	return all
}

func (h *host) wantItems(reply *wire.UndoReply, want string) {
	h.Helper()
	if got := h.summary(reply); got != want {
		h.Errorf("got %q, want %q: %+v", got, want, reply.Items)
	}
}

func TestBrokenServiceGetsTheRunsStateBack(t *testing.T) {
	root := newHost(t)
	app := root.otherUser()
	d := newDaemon(root)
	before := root.snapshot()
	root.mkdir("dir")
	app.write("dir/file", "x")
	app.write("conf", "between")
	root.write("conf", "two")
	d.restart("two")
	after := root.snapshot()

	d.set("program", "two")
	reply := attempt("run", "first", app, root)
	root.wantItems(reply, "conf not_reversed, dir/file not_reversed, conf not_reversed, dir not_reversed, "+d.script+" failed")
	root.expect(after)
	d.wantLoaded("two")

	attempt("first", "reversal of the first", app, root)
	root.expect(after)

	d.set("program", "*")
	attempt("run", "second", app, root)
	root.expect(before)
	d.wantLoaded("one")

	attempt("second", "reversal of the second", app, root)
	root.expect(after)
	d.wantLoaded("two")
}

func TestFileThatTheServiceCreatedAnewIsPutBack(t *testing.T) {
	h := newHost(t)
	d := newDaemon(h)
	h.write("data", "rows")
	h.write("conf", "two")
	d.restart("two")
	want := h.snapshot()
	d.set("program", "two")
	d.set("daemon", strings.Replace(string(must(os.ReadFile(d.script))), "start)", "start) : >>"+h.path("data")+";", 1))

	attempt("run", "undo", h)
	h.expect(want)
}

func TestRunThatWasPutBackStillCounts(t *testing.T) {
	h := newHost(t)
	d := newDaemon(h)
	h.mkdir("dir")
	h.next("second")
	h.write("dir/cert", "x")
	h.write("conf", "two")
	d.restart("two")
	d.set("program", "two*")

	attempt("second", "undo", h)
	h.undo("run", alone+"dir dependency stays")
}

func TestAccessIsNotPutBack(t *testing.T) {
	h := newHost(t)
	d := newDaemon(h)
	h.write("conf", "two")
	want := h.snapshot()
	h.write("authorized_keys", "ssh-ed25519 AAAA intruder\n")
	d.restart("two")
	d.set("program", "two")

	h.wantItems(attempt("run", "undo", h), "authorized_keys restored, conf not_reversed, "+d.script+" failed")
	h.expect(want)
}

func TestServiceIsOnlyReported(t *testing.T) {
	for name, lockout := range map[string]bool{"in a lockout revert": true, "if it was down before the undo": false} {
		t.Run(strings.ReplaceAll(name, " ", "-"), func(t *testing.T) {
			h := newHost(t)
			d := newDaemon(h)
			before := h.snapshot()
			h.write("conf", "two")
			d.restart(map[bool]string{true: "two"}[lockout])
			d.set("program", "two")

			req := h.request("run")
			req.Lockout = lockout
			h.wantItems(h.serve(req, Options{}), "conf restored, "+d.script+" restored, "+d.script+" failed")
			h.expect(before)
		})
	}
}

func TestNewFileThatCannotBeSavedIsANote(t *testing.T) {
	h := newHost(t)
	h.scope.MaxBytes = 1 << 20
	h.mkdir("dir")
	h.write("dir/large", strings.Repeat("x", 700<<10))
	h.write("fits", strings.Repeat("y", 600<<10))
	h.write("small", "z")
	after := h.snapshot()

	h.undo("run", "small restored, fits restored, dir/large note, dir note")
	attempt("undo of run", "reversal", h)
	h.expect(after)
}

func TestUnforeseenFailureToSaveDestroysNothing(t *testing.T) {
	h := newHost(t)
	h.write("data", "the only copy")
	h.write("authorized_keys", "ssh-ed25519 AAAA wrong\n")
	after := h.snapshot()
	h.check(os.Mkdir(h.log("undo of run"), 0o700))

	req := h.request("run")
	h.wantItems(h.serve(req, Options{}), "authorized_keys failed, data not_reversed")
	h.expect(after)

	req.Lockout = true
	h.wantItems(h.serve(req, Options{}), "authorized_keys restored, data failed")
}

func TestUndoWithoutUndoDataChangesNothing(t *testing.T) {
	h := newHost(t)
	h.write("data", "the only copy")
	after := h.snapshot()
	req := h.request("run")
	req.Host = h.scope.Host
	req.SaveLimit = -1
	for _, check := range []bool{true, false} {
		reply, _, err := h.store.Serve(t.Context(), &req, Options{Check: check})
		h.check(err)
		h.wantItems(reply, alone+"data irreversible stays")
	}
	h.expect(after)
}

func TestSavedStateIsPinnedWhileTheUndoIsOpen(t *testing.T) {
	h := newHost(t)
	h.write("data", "x")
	dir := must(h.store.openDir(false))
	defer dir.close()

	req := h.request("run")
	req.Stores = 2
	for i, op := range []wire.UndoOp{wire.UndoRestore, wire.UndoCommit} {
		req.Op = op
		h.serve(req, Options{})
		h.next("other")
		if left, want := slices.DeleteFunc(dir.runs(), dir.expire), []int{2, 0}[i]; len(left) != want {
			t.Errorf("after operation %d, %d runs could not be removed, want %d", op, len(left), want)
		}
	}
}

func TestUndoThatRepairedAServiceCanBeReversed(t *testing.T) {
	h := newHost(t)
	d := newDaemon(h)
	d.set("program", "one")
	h.write("conf", "two")
	d.restart("")
	applied := h.snapshot()

	attempt("run", "undo", h)
	d.wantLoaded("one")

	reply := attempt("undo", "reversal", h)
	h.expect(applied)
	if reply.Aborted || !strings.Contains(h.summary(reply), d.script+" failed") {
		t.Errorf("got %q, want the service to be reported, and no put-back", h.summary(reply))
	}
}

func TestServiceThatEndsAtTheReloadAfterAPutBackIsStarted(t *testing.T) {
	h := newHost(t)
	d := newDaemon(h)
	reload := "reload) grep -q two " + h.path("conf") + " && : >loaded;;\nstart)"
	d.set("daemon", strings.Replace(string(must(os.ReadFile(d.script))), "start)", reload, 1))
	h.write("conf", "two")
	h.task(resource.Named(wire.ChangeReload, d.script), func() {})

	if reply := attempt("run", "undo", h); !reply.Aborted {
		t.Errorf("got %q, want a put-back", h.summary(reply))
	}
	d.wantLoaded("two")
}
