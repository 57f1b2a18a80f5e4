package undo

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/fxamacker/cbor/v2"
	"github.com/google/go-cmp/cmp"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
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

func newHost(t testing.TB) *host {
	h := &host{TB: t, root: must(filepath.EvalSymlinks(t.TempDir())), identity: must(age.GenerateX25519Identity())}
	h.store = Open(filepath.Join(t.TempDir(), "undo"))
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
	return h.store.Record("session", &wire.Task{Module: "test", Undo: &scope})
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
	return wire.UndoRequest{Op: wire.UndoRestore, Run: run, Keys: keys, Finish: true}
}

func (h *host) summary(reply *wire.UndoReply) string {
	var items []string
	for _, it := range reply.Items {
		items = append(items, strings.TrimPrefix(it.Change.Name, h.root+"/")+" "+string(it.Status))
	}
	return strings.Join(items, ", ")
}

// undo undoes a run, after a preview that must change nothing and predict the same.
func (h *host) undo(run, want string) *wire.UndoReply {
	h.Helper()
	req, before := h.request(run), h.snapshot()
	if got := h.summary(h.serve(req, Options{Check: true})); got != want {
		h.Errorf("got the preview %q, want %q", got, want)
	}
	h.expect(before)
	scope := h.scope
	scope.Run = "undo of " + run
	reply := h.serve(req, Options{Scope: &scope})
	if got := h.summary(reply); got != want {
		h.Errorf("got %q, want %q: %+v", got, want, reply.Items)
	}
	return reply
}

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

func TestUndoRepeatAndRedo(t *testing.T) {
	h := newHost(t)
	h.put("conf", "a")
	h.put("old/sub/big\xff", strings.Repeat("0123456789", 60000))
	before := h.snapshot()
	h.write("conf", "b")
	h.task(resource.Attributes(h.path("conf")), func() { h.check(os.Chmod(h.path("conf"), 0o600)) })
	h.remove("old")
	h.task(resource.Tree(h.path("new")), func() { h.put("new/sub/file", "x") })
	after := h.snapshot()
	const all = "new/sub/file restored, new/sub restored, new restored, old restored, old/sub restored, old/sub/big\xff restored, conf restored, conf restored"
	if reply := h.undo("run", all); reply.Incomplete != "" {
		t.Errorf("got %q, want complete undo data", reply.Incomplete)
	}
	h.expect(before)
	h.undo("run", strings.ReplaceAll(all, "restored", "unchanged"))
	h.undo("undo of run", "conf restored, conf restored, old/sub/big\xff restored, old/sub restored, old restored, new restored, new/sub restored, new/sub/file restored")
	h.expect(after)
}

func TestConflictsStay(t *testing.T) {
	h := newHost(t)
	for _, name := range []string{"edited", "between", "later"} {
		h.put(name, "a")
		h.write(name, "b")
	}
	h.mkdir("dir")
	h.put("dir/foreign", "x")
	h.put("edited", "by hand")
	h.put("between", "by hand")
	want := h.snapshot()
	h.write("between", "c")
	h.next("second")
	h.write("later", "c")
	want[h.path("later")] = h.snapshot()[h.path("later")]
	h.undo("run", "between restored, dir conflict, later conflict, between conflict, edited conflict")
	h.expect(want)
	h.undo("run", "between unchanged, dir conflict, later conflict, between conflict, edited conflict")
}

func TestTemporaryDirectoryStaysRemoved(t *testing.T) {
	h := newHost(t)
	h.mkdir("tmp")
	h.put("tmp/unpacked", "x")
	h.remove("tmp")
	h.undo("run", "tmp unchanged, tmp/unpacked unchanged, tmp unchanged")
}

func TestDirectoryReplacedByLink(t *testing.T) {
	h := newHost(t)
	h.put("dir/file", "a")
	h.put("other/file", "b")
	before := h.snapshot()
	h.task(resource.Tree(h.path("dir")), func() {
		h.check(os.RemoveAll(h.path("dir")))
		h.check(os.Symlink("other", h.path("dir")))
	})
	h.undo("run", "dir restored, dir/file restored")
	h.expect(before)
}

func TestAttributesThenContentInOneTask(t *testing.T) {
	h := newHost(t)
	h.put("file", "a")
	before, r := h.snapshot(), h.recorder()
	r.Describe(t.Context(), resource.Attributes(h.path("file")))
	h.check(os.Chmod(h.path("file"), 0o600))
	r.Describe(t.Context(), resource.File(h.path("file")))
	h.put("file", "b")
	r.End(t.Context())
	h.undo("run", "file restored, file restored")
	h.expect(before)
}

func TestPreviewOfStretches(t *testing.T) {
	h := newHost(t)
	h.mkdir("dir")
	h.write("dir/own", "a")
	h.put("dir/others", "of another user's store")
	req := h.request("run")
	req.To = h.serve(wire.UndoRequest{Op: wire.UndoList, Run: "run"}, Options{}).Times[0]
	if got := h.summary(h.serve(req, Options{Check: true})); got != "dir conflict" {
		t.Errorf("got %q, want a conflict", got)
	}
	req.Previewed = []wire.Change{{Kind: wire.ChangeFile, Name: h.path("dir/others"), After: "a file"}}
	if got := h.summary(h.serve(req, Options{Check: true})); got != "dir restored" {
		t.Errorf("got %q, want the directory restored", got)
	}
}

func TestTaskThatDidNotEnd(t *testing.T) {
	h := newHost(t)
	for _, name := range []string{"known", "unknown", "untouched"} {
		h.put(name, "a")
	}
	h.put("source", "b")
	r := h.recorder()
	r.Describe(t.Context(), resource.Replace(h.path("known"), h.path("source")))
	r.Describe(t.Context(), resource.File(h.path("unknown")))
	r.Describe(t.Context(), resource.File(h.path("untouched")))
	h.put("known", "b")
	h.put("unknown", "b")
	if c := r.Abandon(); len(c.List) != 3 || reversible(c.List[0]) {
		t.Errorf("got %+v, want three irreversible changes", c)
	}
	r.End(t.Context())
	h.undo("run", "untouched unchanged, unknown conflict, known restored")
}

func TestObservedChanges(t *testing.T) {
	h := newHost(t)
	h.scope.Tracked = []string{h.root}
	h.put("conf", "a")
	before := h.snapshot()
	if c := h.task(resource.Program("true"), func() {}); len(c.List) != 1 || c.List[0].Kind != wire.ChangeProgram {
		t.Errorf("got %+v, want the program alone", c)
	}
	if _, err := os.Lstat(h.store.path); err == nil {
		t.Error("a program that changed nothing created the store")
	}
	r := h.recorder()
	r.Describe(t.Context(), resource.Program("sed"))
	h.put("conf", "b")
	h.put("new", "x")
	r.Describe(t.Context(), resource.File(h.path("conf")))
	h.put("conf", "c")
	r.End(t.Context())
	reply := h.undo("run", "new restored, conf restored, conf restored")
	if !reply.Items[0].Change.Observed || reply.Items[1].Change.Observed {
		t.Errorf("got %+v, want only the program's changes marked as observed", reply.Items)
	}
	h.expect(before)
}

func TestDiffs(t *testing.T) {
	h := newHost(t)
	h.put("conf", "a")
	h.write("conf", "b")
	h.write("conf", "c")
	h.scope.Private = true
	h.write("secret", "s")
	h.scope.Private = false
	h.write("secret", "t")
	var got []string
	for _, it := range h.serve(h.request("run"), Options{Check: true, Diff: true}).Items {
		if it.Diff.Dict != nil {
			got = append(got, fmt.Sprint(it.Diff.Lookup("before"), ">", it.Diff.Lookup("after")))
		}
	}
	if d := cmp.Diff([]string{"c>b", "b>a"}, got); d != "" {
		t.Errorf("diffs (-want +got):\n%s", d)
	}
}
