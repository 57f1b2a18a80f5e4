package undo

import (
	"os"
	"testing"
	"time"

	"volant/internal/fileid"
)

func TestRepeatedUndoLeavesWhatALaterRunWroteAgain(t *testing.T) {
	const restored, kept = "current restored, conf restored", alone + "current changed_since, conf changed_since"
	deploy := func(h *host, run string) {
		h.next(run)
		h.write("conf", "new")
		h.link("current", "2")
		h.next("")
	}
	const reversed = "conf restored, current restored"

	for name, c := range map[string]struct {
		then func(*host)
		want string
	}{
		"written again": {func(h *host) { deploy(h, "later") }, kept},
		"reversed":      {func(h *host) { h.undo("undo of run", reversed) }, restored},
		"the later run is undone and redone": {func(h *host) {
			deploy(h, "later")
			h.undo("later", restored)
			h.undo("undo of later", reversed)
		}, kept},
		"the later run is undone, and the undo reversed": {func(h *host) {
			deploy(h, "later")
			h.undo("later", restored)
			h.undo("undo of run", reversed)
		}, restored},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.put("conf", "old")
			h.put("1", "")
			h.put("2", "")
			h.check(os.Symlink("1", h.path("current")))
			deploy(h, "run")
			h.undo("run", restored)
			c.then(h)

			for _, it := range h.undo("run", c.want).Items {
				if c.want == kept && it.Reason != "the later run later changed it" {
					t.Errorf("expected the later run to be named, got %q", it.Reason)
				}
			}
		})
	}
}

func TestUndoLeavesWhatLaterRunsChangedAndChangedBack(t *testing.T) {
	h := newHost(t)
	h.put("conf", "old")
	for _, step := range [][2]string{{"run", "one"}, {"second", "two"}, {"third", "one"}} {
		h.next(step[0])
		h.write("conf", step[1])
	}
	h.next("")

	h.undo("run", alone+"conf changed_since")
	for _, run := range []string{"third", "second", "run"} {
		h.undo(run, "conf restored")
	}
}

func TestRepetitionsKeepAFileOnlyIfTheyReplaceEachOther(t *testing.T) {
	for second, want := range map[string]string{"one": "conf restored", "two": alone + "conf changed_since"} {
		h := newHost(t)
		for _, step := range [][2]string{{"run", "one"}, {"second", second}, {"third", "one"}} {
			if second == "one" {
				time.Sleep(fileid.Tick) // the edit needs another change time than the run has
				h.put("conf", "drift")
			}
			h.playbookRun(step[0], 1)
			h.write("conf", step[1])
		}
		h.next("")

		h.undo("run", want)
	}
}
