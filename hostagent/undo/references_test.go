package undo

import (
	"os"
	"strings"
	"testing"
	"time"

	"volant/wire"
)

// putLater writes a file whose time is clearly after that of the run.
func (h *host) putLater(name, content string) {
	h.put(name, content)
	h.check(os.Chtimes(h.path(name), time.Time{}, time.Now().Add(time.Minute)))
}

func TestNewFilesStayForReferencesFromOutside(t *testing.T) {
	const kept = "releases/2/app conflict, releases/2 conflict"
	const removed = "releases/2/app restored, releases/2 restored"
	for name, c := range map[string]struct {
		refer func(*host)
		want  string
	}{
		"a link to the directory":   {func(h *host) { h.check(os.Symlink("releases/2", h.path("current"))) }, kept},
		"a link to a file":          {func(h *host) { h.check(os.Symlink(h.path("releases/2/app"), h.path("tool"))) }, kept},
		"newer configuration":       {func(h *host) { h.putLater("site.conf", "root "+h.path("releases/2")) }, kept},
		"a log":                     {func(h *host) { h.putLater("site.log", "root "+h.path("releases/2")) }, removed},
		"a link to another release": {func(h *host) { h.check(os.Symlink("releases/1", h.path("current"))) }, removed},
		"a loop":                    {func(h *host) { h.check(os.Symlink("loop", h.path("loop"))) }, removed},
		"a link through one that is restored": {func(h *host) {
			h.check(os.Symlink("releases/1", h.path("current")))
			h.check(os.Symlink("current/app", h.path("tool")))
			h.link("current", "releases/2")
		}, "current restored, " + removed},
	} {
		t.Run(name, func(t *testing.T) {
			inBothModes(t, func(h *host) {
				h.put("releases/1/app", "one")
				h.mkdir("releases/2")
				h.write("releases/2/app", "two")
				c.refer(h)
			}, c.want)
		})
	}
}

func TestReversalRemovesTheTargetOfAnOlderLinkAgain(t *testing.T) {
	h := newHost(t)
	h.put("data/file", "old")
	h.check(os.Symlink("data", h.path("link")))
	h.remove("data")
	before := h.snapshot()

	h.undo("run", "data restored, data/file restored")
	h.undo("undo of run", "data/file restored, data restored")
	h.expect(before)
}

func TestOlderLinkKeepsANewTargetUnlessTheRunRemovedTheOldOne(t *testing.T) {
	h := newHost(t)
	h.check(os.Symlink("data", h.path("link")))
	h.mkdir("data")
	h.undo("run", "data conflict")

	req := h.request("run")
	req.Previewed = []wire.Change{{Kind: wire.ChangeFile, Name: h.path("data"), Before: "a directory of root"}}
	if got, want := h.summary(h.serve(req, Options{})), "data restored"; got != want {
		t.Errorf("expected %q after another store's removal, got %q", want, got)
	}
}

func TestOlderLinkKeepsNothingInADirectoryThatAnotherStoreFindsUnchanged(t *testing.T) {
	h := newHost(t)
	h.check(os.Symlink("data", h.path("link")))
	h.mkdir("data")
	h.write("data/file", "new")

	req := h.request("run")
	req.Keep = []wire.UndoItem{{Change: wire.Change{Kind: wire.ChangeFile, Name: h.path("data")}, Status: wire.UndoUnchanged}}
	if got, want := h.summary(h.serve(req, Options{})), "data/file restored, data unchanged"; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
}

func TestCacheIsRemovedWithItsDirectoryAndComesBack(t *testing.T) {
	const cache = "v2/__pycache__/app.pyc"
	h := deploy(t)
	h.putLater(cache, "code")
	before := h.snapshot()

	h.undo("run", "current restored, conf restored, v2/app restored, "+cache+" restored, v2/__pycache__ restored, v2 restored")
	h.undo("undo of run", "v2 restored, v2/__pycache__ restored, "+cache+" restored, v2/app restored, conf restored, current restored")
	h.expect(before)
}

func TestCacheStaysWithItsDirectory(t *testing.T) {
	h := newHost(t)
	h.mkdir("home")
	h.put("home/.cache/x", "cached")
	h.put("home/notes", "mine")
	h.undo("run", "home/.cache/x not_reversed, home/.cache not_reversed, home conflict")
}

func TestNewFilesStayForNewerScripts(t *testing.T) {
	const kept = "app/lib/shop.py conflict, app/lib/tax.py conflict"
	const removed = "app/lib/shop.py restored, app/lib/tax.py restored"
	for _, c := range []struct{ file, content, want string }{
		{"app/lib/report.py", "import shop", kept},
		{"app/report.py", "from lib.shop import total", kept},
		{"app/bin/report", "#!/bin/sh\npython3 $(dirname $0)/../lib/shop.py", kept},
		{"other/report", "#!/bin/sh\npython3 LIB/shop.py", kept},
		{"other/report.py", "sys.path.append('LIB')\nimport shop", kept},
		{"other/report.py", "import shop", removed},
		{"app/lib/report.py", "# import shop\nimport shopping", removed},
		{"app/lib/notes", "import shop", removed},
	} {
		t.Run(c.file, func(t *testing.T) {
			h := newHost(t)
			h.put("app/lib/old.py", "import shop")
			h.write("app/lib/tax.py", "rate = 1")
			h.write("app/lib/shop.py", "import tax")
			h.putLater(c.file, strings.ReplaceAll(c.content, "LIB", h.path("app/lib")))
			h.undo("run", c.want)
		})
	}
}

func TestLinkStaysIfItsOldTargetLacksWhatANewerFileUses(t *testing.T) {
	for script, status := range map[string]string{"bill": "conflict", "app": "restored", "absent": "restored"} {
		inBothModes(t, func(h *host) {
			h.put("v1/app", "one")
			h.check(os.Symlink("v1", h.path("current")))
			h.mkdir("v2")
			h.write("v2/app", "two")
			h.write("v2/bill", "new")
			h.link("current", "v2")
			h.putLater("jobs.conf", "0 3 * * * shop "+h.path("current/"+script))
		}, strings.ReplaceAll("current X, v2/bill X, v2/app X, v2 X", "X", status))
	}
}
