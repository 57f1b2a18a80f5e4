package undo

import (
	"os"
	"testing"
	"time"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

func TestSettingStaysIfTheDirectoryOfItsOldLogIsGone(t *testing.T) {
	for removed, want := range map[string]string{
		"site/access.log": "main.conf restored, web restored",
		"site":            "main.conf conflict, web unchanged",
	} {
		h := newHost(t)
		h.put("web", "#!/bin/sh\n: "+h.path("main.conf"))
		h.check(os.Chmod(h.path("web"), 0o755))
		h.put("main.conf", "access_log "+h.path("site/access.log"))
		h.put("site/access.log", "")
		h.write("main.conf", "access_log off")
		h.task(resource.Named(wire.ChangeRestart, h.path("web")), func() {})
		h.check(os.RemoveAll(h.path(removed)))
		h.check(os.Chtimes(h.root, time.Time{}, time.Now().Add(time.Minute)))

		h.undo("run", want)
	}
}
