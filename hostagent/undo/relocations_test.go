package undo

import (
	"os"
	"os/exec"
	"os/user"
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
		"newer rows":             {func(h *host) { h.putLater("new/rows", "1 2") }, "conflict"},
		"an open file":           {func(h *host) { h.keepRunning(".", "new/rows") }, "conflict"},
		"data in memory":         {func(h *host) { h.keepRunning("new", "") }, "conflict"},
		"the old place is gone":  {func(h *host) { h.check(os.RemoveAll(h.path("data"))) }, "conflict"},
		"the old place is empty": {func(h *host) { h.check(os.Remove(h.path("data/rows"))) }, "conflict"},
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
			}, "link "+c.want+", db.conf "+c.want)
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
	}, "web.conf conflict, v2/index conflict, v2 conflict")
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
	}, "lib/docs restored, lib/app conflict")
}

func TestCopiedDirectoryWithNewerRowsStaysWhole(t *testing.T) {
	inBothModes(t, func(h *host) {
		h.put("data/schema", "1")
		h.mkdir("new")
		h.duplicate("data/schema", "new/schema")
		h.remove("data")
		h.link("data", "new")
		h.putLater("new/rows", "2")
	}, "data conflict, data conflict, data/schema conflict, new/schema conflict, new conflict")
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
