package undo

import (
	"os"
	"testing"
	"time"
)

// putLater writes a file whose time is clearly after that of the run.
func (h *host) putLater(name, content string) {
	h.put(name, content)
	h.check(os.Chtimes(h.path(name), time.Time{}, time.Now().Add(time.Minute)))
}

func TestReferencesFromOutsideAreDependencies(t *testing.T) {
	const kept = alone + "releases/2/app restored, releases/2 dependency"
	const removed = "releases/2/app restored, releases/2 restored"
	for name, c := range map[string]struct {
		refer func(*host)
		want  string
	}{
		"a link to the directory":   {func(h *host) { h.check(os.Symlink("releases/2", h.path("current"))) }, kept},
		"a link to a file":          {func(h *host) { h.check(os.Symlink(h.path("releases/2/app"), h.path("tool"))) }, alone + "releases/2/app dependency, releases/2 restored"},
		"newer configuration":       {func(h *host) { h.putLater("site.conf", "root "+h.path("releases/2")) }, kept},
		"a relative path":           {func(h *host) { h.putLater("site.conf", "root releases/2") }, kept},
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
			h := newHost(t)
			h.put("releases/1/app", "one")
			h.mkdir("releases/2")
			h.write("releases/2/app", "two")
			settle()
			c.refer(h)
			h.undo("run", c.want)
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

func TestCacheIsRemovedWithItsDirectoryAndComesBack(t *testing.T) {
	const cache = "v2/__pycache__/app.pyc"
	h := deploy(t)
	h.putLater(cache, "code")
	before := h.snapshot()

	h.undo("run", "current restored, conf restored, v2/app restored, "+cache+" restored, v2/__pycache__ restored, v2 restored")
	h.undo("undo of run", "v2 restored, v2/__pycache__ restored, "+cache+" restored, v2/app restored, conf restored, current restored")
	h.expect(before)
}

func TestNewerFileDependsOnALinkIfItsOldTargetLacksWhatItUses(t *testing.T) {
	for script, want := range map[string]string{"bill": alone + "current dependency", "app": "current restored", "absent": "current restored"} {
		h := newHost(t)
		h.put("v1/app", "one")
		h.check(os.Symlink("v1", h.path("current")))
		h.mkdir("v2")
		h.write("v2/app", "two")
		h.write("v2/bill", "new")
		h.link("current", "v2")
		h.putLater("jobs.conf", "0 3 * * * shop "+h.path("current/"+script))
		h.undo("run", want+", v2/bill restored, v2/app restored, v2 restored")
	}
}
