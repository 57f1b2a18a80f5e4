package undo

import (
	"os"
	"os/exec"
	"os/user"
	"slices"
	"testing"
	"time"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// keepRunning starts a process in a directory, with a file open for writing unless its name is "".
func (h *host) keepRunning(dir, file string) {
	cmd := exec.CommandContext(h.Context(), "sleep", "3600")
	cmd.Dir = h.path(dir)
	if file != "" {
		out := must(os.OpenFile(h.path(file), os.O_WRONLY, 0))
		defer func() { h.check(out.Close()) }()
		cmd.Stdout = out
	}
	h.check(cmd.Start())
	h.Cleanup(func() { _ = cmd.Wait() })
}

func TestSettingsAndLinksStayForNewerData(t *testing.T) {
	for name, c := range map[string]struct {
		after func(*host)
		want  string
	}{
		"nothing was written":    {func(*host) {}, "restored"},
		"a log":                  {func(h *host) { h.putLater("new/error.log", "x") }, "restored"},
		"newer rows":             {func(h *host) { h.putLater("new/rows", "1 2") }, "newer_data"},
		"an open file":           {func(h *host) { h.keepRunning(".", "new/rows") }, "newer_data"},
		"data in memory":         {func(h *host) { h.keepRunning("new", "") }, "newer_data"},
		"the old place is gone":  {func(h *host) { h.check(os.RemoveAll(h.path("data"))) }, "newer_data"},
		"the old place is empty": {func(h *host) { h.check(os.Remove(h.path("data/rows"))) }, "newer_data"},
		"a program runs there": {func(h *host) {
			h.put("new/serve", "#!/bin/sh")
			h.putLater("new/started", "x")
			h.keepRunning("new", "")
		}, "restored"},
	} {
		t.Run(name, func(t *testing.T) {
			inBothModes(t, func(h *host) {
				h.put("data/rows", "1")
				h.put("new/rows", "1")
				h.put("db.conf", "dir "+h.path("data"))
				h.check(os.Symlink("data", h.path("link")))
				h.write("db.conf", "dir "+h.path("new"))
				h.link("link", "new")
				c.after(h)
			}, map[string]string{"newer_data": alone}[c.want]+"link "+c.want+", db.conf "+c.want)
		})
	}
}

func TestSettingStaysIfItsOldPlaceWasRemovedSince(t *testing.T) {
	inBothModes(t, func(h *host) {
		h.put("v1/public/index", "1")
		h.put("web.conf", "root "+h.path("v1/public"))
		h.mkdir("v2")
		h.write("v2/index", "2")
		h.write("web.conf", "root "+h.path("v2"))
		h.putLater("v1/public/index", "1")
		h.check(os.RemoveAll(h.path("v1")))
	}, alone+"web.conf newer_data, v2/index restored, v2 restored")
}

func TestNamingTheDataOfAnotherServiceIsUndone(t *testing.T) {
	h := newHost(t)
	h.put("backup.conf", "")
	h.write("backup.conf", "include "+h.path("data"))
	h.putLater("data/rows", "1")
	h.keepRunning("data", "data/rows")
	h.undo("run", "backup.conf restored")
}

func TestLinkStaysInPlaceOfAMovedDirectory(t *testing.T) {
	inBothModes(t, func(h *host) {
		h.put("lib/app/rows", "1")
		h.put("srv/docs/index", "x")
		h.check(os.Chtimes(h.path("lib/app"), time.Time{}, time.Unix(1e9, 0)))
		h.check(os.Rename(h.path("lib/app"), h.path("srv/app")))
		h.link("lib/app", h.path("srv/app"))
		h.link("lib/docs", h.path("srv/docs"))
	}, alone+"lib/docs restored, lib/app newer_data")
}

func TestSettingCannotReturnToWhatACommandMoved(t *testing.T) {
	inBothModes(t, func(h *host) {
		h.put("old/key", "secret")
		h.put("app.conf", "key "+h.path("old/key"))
		h.move("old/key", "etc/key")
		h.write("app.conf", "key "+h.path("etc/key"))
	}, alone+"app.conf newer_data, etc/key note, old/key not_reversed")
}

func TestRevertLeavesALinkToWhatACommandMoved(t *testing.T) {
	h := newHost(t)
	h.put("lib/app/rows", "1")
	h.put("srv/index", "x")
	h.check(os.Chtimes(h.path("lib/app"), time.Time{}, time.Unix(1e9, 0)))
	h.move("lib/app", "srv/app")
	h.link("lib/app", h.path("srv/app"))

	req := h.request("run")
	req.Lockout = true
	if reply := h.serve(req, Options{}); !reply.LeftAlone || missing(h.path("lib/app/rows")) {
		t.Errorf("expected the host to be left alone with its link, got %s", h.summary(reply))
	}
}

func TestCopiedDirectoryWithNewerRowsStaysWhole(t *testing.T) {
	inBothModes(t, func(h *host) {
		h.put("data/schema", "1")
		h.mkdir("new")
		h.duplicate("data/schema", "new/schema")
		h.remove("data")
		h.link("data", "new")
		h.putLater("new/rows", "2")
	}, alone+"data newer_data, data newer_data, data/schema restored, new/schema restored, new note")
}

func TestBackupOfConfigurationPointsNowhereNew(t *testing.T) {
	h := newHost(t)
	h.put("db", "#!/bin/sh\nUser="+must(user.Current()).Username+"\n: "+h.path("main.conf"))
	h.check(os.Chmod(h.path("db"), 0o755))
	h.put("main.conf", "dir "+h.path("data"))
	h.duplicate("main.conf", "db-backup.conf")
	h.task(resource.Named(wire.ChangeRestart, h.path("db")), func() {})
	h.putLater("data/rows", "1")

	h.undo("run", "db-backup.conf restored, db restored")
}

func TestDatabaseSucceedsOneOfItsOwnType(t *testing.T) {
	dropped := []string{"/d/appendonly.aof", "/d/shop.rdb", "/old"}
	if got := predecessors("/d/dump.rdb", dropped); !slices.Equal(got, dropped[1:]) {
		t.Errorf("expected all but the append-only file, got %q", got)
	}
	if got := predecessors("/d/new.db", dropped); !slices.Equal(got, dropped) {
		t.Errorf("expected all paths, got %q", got)
	}
}
