package undo

import (
	"slices"
	"testing"

	"volant/hostagent/baseline/sites"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/wire"
)

func TestReplacedPasswordNeedsEvidence(t *testing.T) {
	const (
		ofOld = "*81F5E21E35407D884A6CD4A731AEBFB6AF209E1B" // PASSWORD('root')
		ofNew = "*94BDCEBE19083CE2A1F959FD02F964C7AF4CFC29" // PASSWORD('test')
	)
	h := newHost(t)
	h.put("env", "DB_PASSWORD=root")
	h.write("env", "DB_PASSWORD=test")
	p := h.plan()

	for name, c := range map[string]struct {
		hashes, served, restored, kept []string
		failing, stays                 bool
	}{
		"no evidence":          {stays: true},
		"rotated":              {hashes: []string{ofNew}, failing: true, stays: true},
		"mistyped":             {hashes: []string{ofOld}},
		"both valid":           {hashes: []string{ofOld, ofNew}},
		"broken now":           {failing: true},
		"local server":         {served: []string{"root"}},
		"remote server":        {restored: []string{"root"}},
		"another client stays": {restored: []string{"root"}, kept: []string{"test"}, stays: true},
	} {
		s := passwordSurvey{
			services: &services{plan: p},
			others:   wire.UndoValues{Restored: digestsOfValues("run", c.restored), Kept: digestsOfValues("run", c.kept)},
			database: func() system.MySQLPasswords { return c.hashes },
			failing:  func(string) bool { return c.failing },
		}
		if got := s.obstacle(p.rewrittenFiles()[0], func() []string { return c.served }); (got != nil) != c.stays {
			t.Errorf("%s: expected it to stay = %t, got %+v", name, c.stays, got)
		}
	}
}

func TestRotatedKeyStays(t *testing.T) {
	for option, want := range map[string]string{
		"APP_KEY=base64:": "env conflict", "secret_key = ": "env conflict", "API_TOKEN=": "env conflict",
		"SORT_KEY=": "env restored", "signing_key = /etc/": "env restored",
	} {
		h := newHost(t)
		h.put("env", option+"b2xk")
		h.write("env", option+"bmV3")
		h.undo("run", want)
	}
}

func TestPasswordKeepsItsHashAndIsReportedToOtherStores(t *testing.T) {
	h := newHost(t)
	h.put("users", "app:$6$aaaaaaaaaaaaaaaaaaaa")
	h.put("env", "MQ_PASSWORD=old")
	h.write("users", "app:$6$bbbbbbbbbbbbbbbbbbbb")
	h.write("env", "MQ_PASSWORD=new")

	req := h.request("run")
	req.Op = wire.UndoCompare
	req.Planned = true
	if got := h.serve(req, Options{}).Values; !slices.Contains(got.Kept, digestOfValue("run", "new")) {
		t.Errorf("expected the new password among the kept values, got %+v", got)
	}
	h.undo("run", "env conflict, users conflict")
}

func TestCodeAndReferencesAreNotReplacedPasswords(t *testing.T) {
	for _, c := range []struct {
		file, start string
		want        int
	}{
		{"settings.py", "PASSWORD = '", 1},
		{"views.py", "password = form.", 0},
		{"index.html", "Your password ", 0},
		{"env", "PASSWORD=${", 0},
		{"app.conf", "secret /etc/", 0},
	} {
		if got := decide.ReplacedPasswords(c.file, []byte(c.start+"old"), []byte(c.start+"new")); len(got) != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestOnlyRelatedSitesUseAFile(t *testing.T) {
	h := newHost(t)
	users := []system.ServiceStatus{{Name: "shop"}}
	users[0].Unit.Settings = "gunicorn -b 127.0.0.1:8001"
	for config, want := range map[string]bool{
		"root /srv/shop/current;": true, "proxy_pass http://127.0.0.1:8001;": true,
		"root /srv/blog;": false, "proxy_pass http://127.0.0.1:8002;": false,
	} {
		h.put("site", config)
		if got := siteUses(sites.Site{Service: "nginx", File: h.path("site")}, "/srv/shop/shared/.env", users); got != want {
			t.Errorf("%s: got %t, want %t", config, got, want)
		}
	}
}

func TestSwitchOfARemoteDatabaseStays(t *testing.T) {
	h := newHost(t)
	h.put("env", "DB_NAME=shop26")
	h.write("env", "DB_NAME=shop27")
	h.undo("run", "env conflict")
}

func TestPasswordWithoutAServerIsRestored(t *testing.T) {
	h := newHost(t)
	h.put("app.conf", "password=old")
	h.write("app.conf", "password=new")
	h.undo("run", "app.conf restored")
}

func TestSwitchOfARedisDatabaseStays(t *testing.T) {
	for _, c := range []struct{ old, now, want string }{
		{"URL=redis://cache/0", "URL=redis://cache/2", "env conflict"},
		{"URL=redis://cache", "URL=redis://cache/2", "env conflict"},
		{"REDIS_DB=1", "REDIS_DB=2", "env conflict"},
		{"URL=redis://cache", "URL=redis://cache/0", "env restored"},
		{"FEE=1", "REDIS_DB=2", "env restored"},
	} {
		h := newHost(t)
		h.put("env", c.old)
		h.write("env", c.now)
		h.undo("run", c.want)
	}
}
