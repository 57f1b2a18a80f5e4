package undo

import (
	"os"
	"strings"
	"testing"
	"time"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// inBothModes runs a test with an undo and with a lockout revert, which must have the same
// items. Only newer data stops a revert.
func inBothModes(t *testing.T, prepare func(*host), want string) {
	t.Helper()
	h := newHost(t)
	prepare(h)
	h.undo("run", want)

	h = newHost(t)
	prepare(h)
	req := h.request("run")
	req.Lockout = true
	if !strings.Contains(want, string(wire.CauseNewerData)) {
		want = strings.TrimPrefix(want, alone)
	}
	if got := h.summary(h.serve(req, Options{})); got != want {
		t.Errorf("got the lockout revert %q, want %q", got, want)
	}
}

// duplicate copies a file of the host as a task of the run.
func (h *host) duplicate(from, to string) {
	change := resource.File(h.path(to))
	change.CopyOf = h.path(from)
	h.task(change, func() { h.put(to, string(must(os.ReadFile(h.path(from))))) })
}

// inEtc runs a command that is observed in the directory etc.
func (h *host) inEtc(command func()) {
	h.check(os.MkdirAll(h.path("etc"), 0o755))
	h.scope.Tracked = []string{h.path("etc")}
	time.Sleep(50 * time.Millisecond) // the files must be older than the command
	h.task(resource.Program("sh"), command)
}

// move runs mv as a task, with the directory etc tracked.
func (h *host) move(from, to string) {
	h.check(os.MkdirAll(h.path("etc"), 0o755))
	h.scope.Tracked = []string{h.path("etc")}
	r := h.startCommand("mv " + h.path(from) + " " + h.path(to))
	h.check(os.Rename(h.path(from), h.path(to)))
	r.End(h.Context())
}

func TestOnlyCopiesStay(t *testing.T) {
	large := strings.Repeat("x", 2<<20)
	copyWithTime := func(h *host) {
		h.put("etc/key", h.root)
		h.check(os.Chtimes(h.path("etc/key"), time.Time{}, time.Unix(1e9, 5)))
	}

	for name, c := range map[string]struct {
		prepare func(*host)
		want    string
	}{
		"the source remains": {func(h *host) { h.duplicate("src/key", "copy") }, "copy restored"},
		"the source is restored": {func(h *host) {
			h.duplicate("src/key", "copy")
			h.remove("src/key")
		}, "src/key restored, copy restored"},
		"the run made the source": {func(h *host) {
			h.write("download", "new")
			h.duplicate("download", "copy")
			h.check(os.Remove(h.path("download")))
		}, "copy restored, download unchanged"},
		"the source has changed": {func(h *host) {
			h.duplicate("src/key", "copy")
			h.put("src/key", "public")
		}, "copy note"},
		"the first source is gone": {func(h *host) {
			h.duplicate("src/key", "staged")
			h.duplicate("staged", "copy")
			h.check(os.Remove(h.path("staged")))
			h.check(os.Remove(h.path("src/key")))
		}, "copy note, staged unchanged"},
		"an unsaved file, without a recorded source": {func(h *host) {
			h.scope.MaxBytes = 1 << 20
			h.put("src/key", large)
			h.write("copy", large)
			h.remove("src/key")
		}, alone + "src/key irreversible stays, copy note"},
		"an unsaved tree, without a recorded source": {func(h *host) {
			h.scope.MaxBytes = 1 << 20
			h.put("src/large", large)
			h.write("copy", h.root)
			h.remove("src")
		}, alone + "src irreversible stays, copy note"},
		"the last hard link": {func(h *host) {
			h.task(resource.File(h.path("copy")), func() { h.check(os.Link(h.path("src/key"), h.path("copy"))) })
			h.check(os.Remove(h.path("src/key")))
		}, "copy note"},
		"a moved tree": {func(h *host) {
			h.put("src/empty", "")
			h.inEtc(func() { h.check(os.Rename(h.path("src"), h.path("etc/app"))) })
		}, "etc/app/key note, etc/app/empty note, etc/app note"},
		"a move from a named source": {func(h *host) { h.move("src/key", "etc/moved") }, "etc/moved note, src/key not_reversed"},
		"a move across file systems": {func(h *host) {
			h.inEtc(func() { copyWithTime(h) })
			h.check(os.Remove(h.path("src/key")))
		}, "etc/key note"},
		"a copy with its times": {func(h *host) { h.inEtc(func() { copyWithTime(h) }) }, "etc/key restored"},
	} {
		t.Run(name, func(t *testing.T) {
			inBothModes(t, func(h *host) {
				h.put("src/key", h.root)
				c.prepare(h)
			}, c.want)
		})
	}
}

func TestGeneratedKeyStays(t *testing.T) {
	h := newHost(t)
	h.scope.Tracked = []string{h.root}
	h.write("installed.key", "from the project")
	h.task(resource.Program("openssl"), func() {
		h.put("backup.key", "generated")
		h.put("backup.key.pub", "public")
	})
	h.undo("run", "backup.key.pub restored, backup.key note, installed.key restored")
}
