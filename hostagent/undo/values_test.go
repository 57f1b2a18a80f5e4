package undo

import (
	"testing"

	"volant/hostagent/undo/resource"
)

func TestReplacedPasswordStaysAfterACommand(t *testing.T) {
	h := newHost(t)
	h.put("db.cnf", "password=old\n")
	h.write("db.cnf", "password=new\n")
	h.undo("run", "db.cnf restored")

	h.next("with a command")
	h.write("db.cnf", "password=new\n")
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
