package undo

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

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

func TestNewFileOfATreeIsDescribedLate(t *testing.T) {
	h := newHost(t)
	before, r := h.snapshot(), h.recorder()
	r.Describe(t.Context(), resource.Tree(h.path("dir")))
	h.put("dir/file", "a")
	r.Describe(t.Context(), resource.Attributes(h.path("dir/file")))
	r.Describe(t.Context(), resource.Tree(h.path("dir")))
	r.End(t.Context())
	h.undo("run", "dir/file restored, dir restored")
	h.expect(before)
}

func TestPreviewOfStretches(t *testing.T) {
	h := newHost(t)
	h.mkdir("dir")
	h.write("dir/own", "a")
	h.put("dir/others", "of another user's store")
	req := h.request("run")
	req.To = h.serve(wire.UndoRequest{Op: wire.UndoList, Run: "run"}, Options{}).Times[0]
	if got := h.summary(h.serve(req, Options{Check: true})); got != "dir note" {
		t.Errorf("got %q, want the directory to stay", got)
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
	h.undo("run", alone+"untouched unchanged, unknown changed_since, known restored")
}

func TestProgramChangesAreObserved(t *testing.T) {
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
	h.scope.NoDiff = true
	h.write("hidden", "h")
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

func TestFileInPrivateDirectoryIsPrivate(t *testing.T) {
	h := newHost(t)
	h.put("home/token", "a")
	h.check(os.Chmod(h.path("home"), 0o700))
	h.write("home/token", "b")
	h.remove("home")
	for _, it := range h.serve(h.request("run"), Options{Check: true, Diff: true}).Items {
		if it.Diff.Dict == nil || it.Mode&0o007 != 0 {
			t.Errorf("expected a diff of %s that others may not read, got mode %o", it.Change.Name, it.Mode)
		}
	}
}

func TestDirectorySwappedForLink(t *testing.T) {
	h := newHost(t)
	h.put("dir/conf", "a")
	h.write("dir/conf", "b")
	h.check(os.Rename(h.path("dir"), h.path("other")))
	h.check(os.Symlink("other", h.path("dir")))
	before := h.snapshot()
	if got := h.undo("run", "dir/conf changed_since stays", override).Items[0].Reason; !strings.Contains(got, "a link leads to "+h.path("other/conf")) {
		t.Errorf("expected the reason to name the link, got %q", got)
	}
	h.expect(before)
}
