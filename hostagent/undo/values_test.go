package undo

import (
	"os"
	"testing"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

func TestReplacedPasswordIsRestoredOnRequest(t *testing.T) {
	h := newHost(t)
	h.put("db.cnf", "password=old\n")
	h.write("db.cnf", "password=new\n")
	h.undo("run", "db.cnf conflict")

	h.next("with a command")
	h.write("db.cnf", "password=newer\n")
	req := h.request("with a command")
	req.UnknownEffects = true
	h.wantItems(h.serve(req, Options{}), "db.cnf not_reversed")

	req.Credentials = true
	h.wantItems(h.serve(req, Options{}), "db.cnf restored")
}

func TestClientKeepsThePasswordOrAddressOfAServerThatStays(t *testing.T) {
	for _, c := range []struct{ server, client, value string }{
		{"requirepass ", "AUTH=", "s3cret!"},
		{"port = ", "URL=http://127.0.0.1:", "9090"},
		{"if ($http_x_token != ", "API_TOKEN=", "tok_ccc222ddd"},
		{"server_name ", "URL=https://user@", "shop.internal"},
		{"bind ", "HOST=", "10.0.0.7"},
		{"socket = ", "socket=", "/run/db/shop.sock"},
		{"# a new option\nrequirepass ", "AUTH=", "new"},
	} {
		h := newHost(t)
		h.put("server", c.server+"8080\n")
		h.put("client", c.client+"8080\n")
		h.put("other", "LIMIT=8080\n")
		h.write("server", c.server+c.value+"\n")
		h.write("client", c.client+c.value+"\n")
		h.write("other", "LIMIT=4096\n")
		h.put("server", c.server+c.value+"\ntimeout 1\n")
		h.undo("run", "other restored, client conflict, server conflict")
	}
}

func TestUserRemovedFromAPasswordFileStaysRemoved(t *testing.T) {
	h := newHost(t)
	h.put("added.htpasswd", "ann:x\n")
	h.put("removed.htpasswd", "ann:x\nbob:y\n")
	h.write("added.htpasswd", "ann:x\nbob:y\n")
	h.write("removed.htpasswd", "ann:x\n")
	h.undo("run", "removed.htpasswd not_reversed, added.htpasswd restored")
}

func TestGeneratedKeyStays(t *testing.T) {
	h := newHost(t)
	h.scope.Tracked = []string{h.root}
	h.write("installed.key", "from the project")
	h.task(resource.Program("openssl"), func() {
		h.put("backup.key", "generated")
		h.put("backup.key.pub", "public")
	})
	h.undo("run", "backup.key.pub restored, backup.key not_reversed, installed.key restored")
}

func TestCommonWordsDoNotKeepFilesTogether(t *testing.T) {
	const content = "index index.html; listen 127.0.0.1; size 1024mb; WantedBy=multi-user.target; client_max_body_size\n"
	h := newHost(t)
	h.put("default.conf", "index index.html;\n")
	h.check(os.Chtimes(h.path("default.conf"), time.Time{}, time.Now().Add(-time.Hour)))
	h.write("one.conf", content)
	h.write("two.conf", content)
	h.put("one.conf", content+"edited\n")
	h.undo("run", "two.conf restored, one.conf conflict")
}

func TestFileStaysIfItsOldContentUsesARemovedName(t *testing.T) {
	h := newHost(t)
	h.put("env", "DB_USER=old\n")
	h.put("other", "USER=old\nOWNER=older\n")
	h.write("env", "# DB_USER=old\nDB_USER=new\n")
	h.write("other", "USER=old\nOWNER=ann\n")
	req := h.request("run")
	req.Removed = []string{"old"}
	h.wantItems(h.serve(req, Options{}), "other restored, env conflict")
}

func TestCheckoutStaysIfItsOldCommitUsesARemovedName(t *testing.T) {
	h, _ := updatedCheckout(t, "", "git checkout v2")
	for name, want := range map[string]string{"1": "app conflict", "2": "app restored", "absent": "app restored"} {
		req := h.request("run")
		req.Removed = []string{name}
		h.wantItems(h.serve(req, Options{Check: true}), want)
	}
}

func TestDirectoryWithNewerLogsIsOnlyANote(t *testing.T) {
	for dir, harmless := range map[string]bool{"/var/log/app": true, "/var/cache/app": true, "/var/lib/app": false} {
		e := &entry{Kind: wire.ChangeFile, Name: dir}
		p := &plan{foreseen: map[*entry]outcome{e: {err: files.ErrNotEmpty}}}
		it := decide.Item{Key: decide.Key{Kind: e.Kind, Name: dir}}
		p.addObstacle(&it, []*entry{e})
		if it.Obstacle == nil || it.Obstacle.Harmless != harmless {
			t.Errorf("%s: expected it to stay with harmless = %t, got %+v", dir, harmless, it.Obstacle)
		}
	}
}
