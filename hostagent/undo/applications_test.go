package undo

import (
	"testing"

	"volant/wire"
)

func TestRevertKeepsOnlyWhatBelongsToApplications(t *testing.T) {
	h := hostWithRelease(t)
	h.put("env", "DB_PASSWORD=oldsecret1")
	h.put("client", "oldsecret1")
	h.write("env", "DB_PASSWORD=newsecret2")
	h.write("client", "newsecret2")
	program := h.path("current/app.py")
	all := []string{program, h.path("env"), h.path("client")}

	for name, c := range map[string]struct {
		found *Applications
		other string // a file of another store
		want  string
	}{
		"sshd changed":      {&Applications{Paths: all}, "/etc/ssh/sshd_config", "client current env v2 v2/app.py"},
		"firewall changed":  {&Applications{Paths: all[:1], NetworkChanged: true}, "/etc/motd", "current v2 v2/app.py"},
		"no other cause":    {&Applications{Paths: all}, "/etc/motd", ""},
		"needed by logins":  {nil, "/etc/ssh/sshd_config", ""},
		"shared script":     {&Applications{Paths: all, Shared: []string{h.path("current/firewall.sh")}}, "/etc/sudoers", "client env"},
		"named by no unit":  {&Applications{}, "/etc/sudoers", "current v2 v2/app.py"},
		"only root's unit":  {&Applications{Shared: all[:1]}, "/etc/sudoers", ""},
		"worker":            {&Applications{Workers: all[:1]}, "/etc/sudoers", "current v2 v2/app.py"},
		"worker's settings": {&Applications{Workers: all}, "/etc/sudoers", ""},
		"password of a VPN": {&Applications{Paths: all[:2]}, "/etc/sudoers", ""},
	} {
		req := h.request("run")
		req.Lockout = true
		req.Previewed = []wire.Change{{Kind: wire.ChangeFile, Name: c.other, Before: "file"}}
		p := planOf(h, req)
		c.found.keepForDatabases(t.Context(), p)
		if got := keptBy(h, p); got != c.want {
			t.Errorf("%s: expected %q to stay, got %q", name, c.want, got)
		}
	}
}

func TestRevertKeepsDatabasePasswordsThatNoUnitNames(t *testing.T) {
	h := newHost(t)
	h.put("my.cnf", "[client]\npassword=oldsecret1")
	h.put("env", "DB_PASSWORD=oldsecret1")
	h.put("wifi", "password=oldsecret3")
	h.write("my.cnf", "[client]\npassword=newsecret2")
	h.write("env", "DB_PASSWORD=newsecret2")
	h.write("wifi", "password=newsecret4")

	for name, c := range map[string]struct {
		found Applications
		want  string
	}{
		"firewall changed":   {Applications{NetworkChanged: true}, "env my.cnf"},
		"no other cause":     {Applications{}, ""},
		"read by a cron job": {Applications{NetworkChanged: true, Shared: []string{h.path("env")}, Jobs: []string{h.path("env")}}, "env my.cnf"},
		"used by a login":    {Applications{NetworkChanged: true, Shared: []string{h.path("env")}}, ""},
	} {
		req := h.request("run")
		req.Lockout = true
		p := planOf(h, req)
		c.found.keepForDatabases(t.Context(), p)
		if got := keptBy(h, p); got != c.want {
			t.Errorf("%s: expected %q to stay, got %q", name, c.want, got)
		}
	}
}

func TestRevertKeepsDatabaseLoginWithItsServer(t *testing.T) {
	for _, c := range []struct{ setting, server, want string }{
		{"DB_USER=", "/etc/mysql/my.cnf", "/etc/mysql/my.cnf env"},
		{"DB_NAME=", "/etc/mysql/my.cnf", "/etc/mysql/my.cnf env"},
		{"DB_PASSWORD=", "/etc/redis/redis.conf", "/etc/redis/redis.conf env"},
		{"DB_PASSWORD=", "/etc/openvpn/server.conf", "env"}, // a file of the network never stays
		{"DB_PASSWORD=", "/etc/other.conf", ""},
		{"TITLE=", "/etc/mysql/my.cnf", ""},
	} {
		h := newHost(t)
		h.put("env", c.setting+"old\nDB_PORT=3306")
		h.write("env", c.setting+"new\nDB_PORT=3307")
		req := h.request("run")
		req.Lockout = true
		req.Previewed = []wire.Change{{Kind: wire.ChangeFile, Name: c.server, Before: "file"}}
		p := planOf(h, req)
		p.host.Items[p.index[subject{wire.ChangeFile, c.server}]].NewValues = []string{"3307"}

		found := Applications{Paths: []string{h.path("env")}, NetworkChanged: true}
		found.keepForDatabases(t.Context(), p)
		if got := keptBy(h, p); got != c.want {
			t.Errorf("%+v: %q stays", c, got)
		}
	}
}
