package undo

import (
	"os"
	"slices"
	"testing"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
)

func TestRenamedConfigurationKeepsWhatItNames(t *testing.T) {
	for name, want := range map[string]string{
		"10-a.conf":  "a.conf conflict, index conflict",
		"a.conf.bak": "a.conf unchanged, index restored",
	} {
		h := newHost(t)
		h.write("index", "site")
		h.write("a.conf", "root "+h.path("index"))
		time.Sleep(20 * time.Millisecond) // the times of files are coarse
		h.write("other", "x")
		h.check(os.Rename(h.path("a.conf"), h.path(name)))
		h.undo("run", "other restored, "+want)
	}
}

func TestIncludeStaysForNewerConfiguration(t *testing.T) {
	for _, c := range []struct{ old, now, want string }{
		{"", "include apps/*.conf;", "conflict"},
		{"", "!includedir apps/", "conflict"},
		{"", "include apps/*.vhost;", "restored"},
		{"", "# include apps/*.conf;", "restored"},
		{"include apps/*;", "include apps/*.conf;", "restored"},
	} {
		h := newHost(t)
		h.store.searched[h.root] = 2
		h.put("web.conf", c.old)
		h.write("web.conf", c.now)
		h.putLater("apps/shop.conf", "x")
		h.undo("run", "web.conf "+c.want)
	}
}

func TestDatabaseStaysWithRowsInItsLog(t *testing.T) {
	for log, want := range map[string]string{"rows": "conflict", "": "restored"} {
		h := newHost(t)
		h.write("a.db", "schema")
		h.putLater("a.db-wal", log)
		h.undo("run", "a.db "+want)
	}
}

func TestReleaseStaysIfTheOldOneLacksNewerUploads(t *testing.T) {
	for oldUploads, want := range map[string]string{"local": "conflict", "shared": "restored"} {
		h := newHost(t)
		for _, file := range []string{"local/1", "shared/1", "releases/1/app", "releases/2/app"} {
			h.put(file, "x")
		}
		h.check(os.Symlink(h.path(oldUploads), h.path("releases/1/uploads")))
		h.check(os.Symlink(h.path("shared"), h.path("releases/2/uploads")))
		h.check(os.Symlink("releases/1", h.path("current")))
		h.link("current", "releases/2")
		h.putLater("shared/2", "x")
		h.undo("run", "current "+want)
	}
}

func TestGroupIsNeededOnlyIfItGivesMoreAccess(t *testing.T) {
	h := newHost(t)
	h.put("site/index", "x")
	accounts := &system.Accounts{GroupNames: map[uint32]string{usage.Stat(h.path("site")).Gid: "shop"}}
	h.check(os.Chmod(h.root, 0o700))
	for mode, want := range map[os.FileMode]bool{0o750: true, 0o755: false} {
		h.check(os.Chmod(h.path("site"), mode))
		if needsGroup(accounts, h.path("site/index"), "web", []string{"shop"}) != want {
			t.Errorf("%v: expected needed = %t", mode, want)
		}
	}
}

func TestWorkersCountAsProcessesOfAService(t *testing.T) {
	p := &plan{accounts: &system.Accounts{UserNames: map[uint32]string{33: "web"}}}
	p.processes = func() []usage.Process { return []usage.Process{{Unit: "db.service"}, {Unit: "nginx.service", UID: 33}} }
	for service, want := range map[string]bool{"nginx": true, "db": false} {
		if hasProcessOf(p, service, []string{"web"}) != want {
			t.Errorf("%s: expected %t", service, want)
		}
	}
}

func TestPasswordOfAnACLRuleIsFound(t *testing.T) {
	got, _ := decide.NewPasswords(nil, []byte("user shop on >pw1234 ~* +@all\necho >file"))
	if !slices.Equal(got, []string{"pw1234"}) {
		t.Errorf("expected pw1234, got %q", got)
	}
}

func TestServiceWithoutIPv6LoopbackHasNotMoved(t *testing.T) {
	port := system.Port{Number: 6379}
	now := []system.Listener{{Address: "127.0.0.1", Port: port}}
	for address, want := range map[string]bool{"::1": false, "10.0.0.4": true} {
		if lostAddress([]system.Port{port}, []system.Listener{{Address: address, Port: port}}, now) != want {
			t.Errorf("%s: expected lost = %t", address, want)
		}
	}
}

func TestLastSudoRuleStays(t *testing.T) {
	const rule = "root ALL=(ALL) NOPASSWD: ALL"
	for later, want := range map[string]string{"": "", rule: "", "# " + rule: "sudoers.d/new", "root ALL=(ALL) ALL": "sudoers.d/new"} {
		h := newHost(t)
		h.put("sudoers.d/old", "")
		h.write("sudoers.d/new", rule)
		if later != "" {
			time.Sleep(20 * time.Millisecond) // the times of files are coarse
			h.put("sudoers.d/old", later)
		}
		req := h.request("run")
		req.Logins = []string{"root"}
		p := planOf(h, req)
		addLastSudoRules(p, h.path("sudoers"))
		p.decide(t.Context())
		if got := keptBy(h, p); got != want {
			t.Errorf("%q: expected %q to stay, got %q", later, want, got)
		}
	}
}

func TestNewerConfigurationUsesAModule(t *testing.T) {
	for later, want := range map[string]bool{"location / { echo hi; }": true, "# echo hi;": false, "listen 80;": false} {
		h := newHost(t)
		h.put("echo.so", "\x00echo\x00")
		h.put("web/later", later)
		h.write("web/own", "echo hi;")
		got := userOfModule(planOf(h, h.request("run")), h.path("echo.so"), h.path("web"), 0)
		if (got != "") != want {
			t.Errorf("%q: expected a user: %v, got %q", later, want, got)
		}
	}
}
