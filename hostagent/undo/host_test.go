package undo

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/fxamacker/cbor/v2"
	"github.com/google/go-cmp/cmp"

	"volant/hostagent/baseline/sites"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/internal/fileid"
	"volant/wire"
)

// host is a store and a directory that its runs change.
type host struct {
	testing.TB
	store    *Store
	root     string
	identity *age.X25519Identity
	scope    wire.UndoScope
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// openStore opens a store that does not wait for services, since those of these tests fail at once.
// It looks for references only around the run's files, and not in the directories of this machine.
func openStore(dir string) *Store {
	s := Open(dir)
	s.settle = 0
	s.findSites = func([]string) []sites.Site { return nil }
	s.searched = map[string]int{}
	return s
}

func newHost(t testing.TB) *host {
	h := &host{TB: t, root: must(filepath.EvalSymlinks(t.TempDir())), identity: must(age.GenerateX25519Identity())}
	h.store = openStore(filepath.Join(t.TempDir(), "undo"))
	t.Cleanup(func() { h.store.Close() })
	h.scope = wire.UndoScope{Run: "run", Host: "web", Recipients: []string{h.identity.Recipient().String()}, Task: "task", User: "ann"}
	return h
}

func (h *host) check(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h *host) path(name string) string { return filepath.Join(h.root, name) }

func (h *host) put(name, content string) {
	h.check(os.MkdirAll(filepath.Dir(h.path(name)), 0o755))
	h.check(os.WriteFile(h.path(name), []byte(content), 0o644))
}

func (h *host) recorder() *Recorder {
	scope := h.scope
	return h.store.Record("session", &wire.Task{Module: "file", Undo: &scope})
}

// task runs change as a sub-task that describes c.
func (h *host) task(c resource.Change, change func()) *wire.Changes {
	r := h.recorder()
	r.Describe(h.Context(), c)
	change()
	return r.End(h.Context())
}

func (h *host) write(name, content string) *wire.Changes {
	return h.task(resource.File(h.path(name)), func() { h.put(name, content) })
}

func (h *host) mkdir(name string) {
	h.task(resource.File(h.path(name)), func() { h.check(os.Mkdir(h.path(name), 0o755)) })
}

func (h *host) remove(name string) *wire.Changes {
	return h.task(resource.Tree(h.path(name)), func() { h.check(os.RemoveAll(h.path(name))) })
}

// next ends the run and starts another.
func (h *host) next(run string) {
	h.store.Release("session")
	h.scope.Run = run
}

func (h *host) log(run string) string {
	return filepath.Join(h.store.path, logName(run, h.scope.Host)+logSuffix)
}

func (h *host) serve(req wire.UndoRequest, opt Options) *wire.UndoReply {
	h.Helper()
	req.Host, opt.Session = h.scope.Host, "session"
	if opt.Scope == nil && !opt.Check {
		scope := h.scope
		scope.Run = "undo of " + req.Run
		opt.Scope = &scope
	}
	reply, _, err := h.store.Serve(h.Context(), &req, opt)
	h.check(err)
	return reply
}

func (h *host) unwrap(wrapped [][]byte) (keys [][]byte) {
	for _, file := range wrapped {
		var key wire.UndoKey
		h.check(cbor.Unmarshal(must(io.ReadAll(must(age.Decrypt(bytes.NewReader(file), h.identity)))), &key))
		keys = append(keys, key.Key)
	}
	return keys
}

// request is the request that undoes a whole run.
func (h *host) request(run string) wire.UndoRequest {
	keys := h.unwrap(h.serve(wire.UndoRequest{Op: wire.UndoList, Run: run}, Options{}).Keys)
	return wire.UndoRequest{Op: wire.UndoRestore, Run: run, Keys: keys, Finish: true, Planned: true, Stores: 1}
}

// alone begins the summary of a host that is left alone.
const alone = "left alone: "

// summary lists the items, each with its cause if it has one, and otherwise with its status.
func (h *host) summary(reply *wire.UndoReply) string {
	var items []string
	for _, it := range reply.Items {
		result := string(it.Status)
		switch {
		case it.Action == wire.UndoKept:
			result = "kept"
		case it.Harmless:
			result = "note"
		case it.Cause != "" && it.Status == wire.UndoRestored:
			result = string(it.Cause)
		case it.Cause != "":
			result = string(it.Cause) + " stays"
		}
		items = append(items, strings.TrimPrefix(it.Change.Name, h.root+"/")+" "+result)
	}
	if reply.LeftAlone {
		return alone + strings.Join(items, ", ")
	}
	return strings.Join(items, ", ")
}

// undo undoes a run, after a preview that must change nothing and predict the same. A host that is
// left alone must stay as it is.
func (h *host) undo(run, want string, options ...func(*wire.UndoRequest)) *wire.UndoReply {
	h.Helper()
	req, before := h.request(run), h.snapshot()
	for _, option := range options {
		option(&req)
	}
	if got := h.summary(h.serve(req, Options{Check: true})); got != want {
		h.Errorf("got the preview %q, want %q", got, want)
	}
	h.expect(before)
	reply := h.serve(req, Options{})
	if got := h.summary(reply); got != want {
		h.Errorf("got %q, want %q: %+v", got, want, reply.Items)
	}
	if reply.LeftAlone {
		h.expect(before)
	}
	return reply
}

func override(req *wire.UndoRequest)    { req.Override = true }
func credentials(req *wire.UndoRequest) { req.Credentials = true }
func unhealthy(req *wire.UndoRequest)   { req.Unhealthy = true }
func lockedOut(req *wire.UndoRequest)   { req.Lockout = true }

func (h *host) keep(name string) func(*wire.UndoRequest) {
	return func(req *wire.UndoRequest) { req.Kept = append(req.Kept, h.path(name)) }
}

// settle waits until a change gets a later time than those so far, since the times of files are
// coarse.
func settle() { time.Sleep(2 * fileid.Tick) }

func (h *host) snapshot() map[string]string {
	all := map[string]string{}
	paths, _ := files.Walk(h.root, 10000)
	for _, path := range paths {
		state := must(files.Kind{}.Read(h.Context(), path, nil))
		all[path] = fmt.Sprintf("%s %x", state.Summary, state.Data)
	}
	return all
}

func (h *host) expect(want map[string]string) {
	h.Helper()
	if d := cmp.Diff(want, h.snapshot()); d != "" {
		h.Errorf("files differ (-want +got):\n%s", d)
	}
}

var isChild = flag.Bool("child", false, "be the process that a test has started from its own program")
