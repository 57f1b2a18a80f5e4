package home

import (
	"crypto/ed25519"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/internal/fileid"
	"volant/internal/testkit/testwait"
)

func TestLoginAllowed(t *testing.T) {
	const passwd = "root:x:0:0:root:/root:/bin/bash\ndeploy:x:1000:1000::/home/deploy:/bin/bash\nsvc:x:1001:1001::/:/usr/sbin/nologin\nold:x:1002:1002::/:/bin/sh\n"
	const shadow = "deploy:!:19000:0:99999:7:::\nold:!:19000:0:99999:7::20000:\n"
	for _, c := range []struct {
		uid   int
		today int64
		want  string
	}{
		{0, 20500, "<nil>"},
		{1000, 20500, "<nil>"},
		{1001, 20500, "the account svc has the shell /usr/sbin/nologin, which allows no logins"},
		{1002, 19999, "<nil>"},
		{1002, 20000, "the account old has expired"},
		{4242, 20500, "<nil>"},
	} {
		if got := fmt.Sprint(loginAllowed(passwd, shadow, c.uid, c.today)); got != c.want {
			t.Errorf("uid %d on day %d: got %q, want %q", c.uid, c.today, got, c.want)
		}
	}
}

func TestListenOn(t *testing.T) {
	at := func(s string) *Serving { return &Serving{Listen: s} }
	for _, c := range []struct {
		asked, arrived string
		s              *Serving
		want           string
	}{
		{"127.0.0.1", "127.0.0.2", at("127.0.0.2"), "127.0.0.1"},
		{"none", "127.0.0.2", nil, "none"},
		{"", "127.0.0.2", nil, "127.0.0.2"},
		{"", "127.0.0.2", at("127.0.0.2"), "127.0.0.2"},
		{"", "", at("127.0.0.2"), "127.0.0.2"},
		{"", "127.0.0.3", at("127.0.0.2"), ""}, // two networks: all addresses
		{"", "127.0.0.3", at(""), ""},
		{"", "127.0.0.3", at("none"), "none"},
	} {
		if got := listenOn(c.asked, c.arrived, c.s); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
	for in, want := range map[string]string{"127.0.0.9 5000 127.0.0.1 22": "127.0.0.1", "fe80::1 1 fe80::2%eth0 22": "", "::1 1 ::1 22": "::1", "": "", "x": ""} {
		if got := arrivedAt(in); got != want {
			t.Errorf("%q: %q", in, got)
		}
	}
}

func TestHome(t *testing.T) {
	h := Home(filepath.Join(t.TempDir(), "home"))
	if err := h.Open(); err != nil {
		t.Fatal(err)
	}
	key, err := h.LoadKey("machine a")
	if err != nil {
		t.Fatal(err)
	}
	if again, err := h.LoadKey("machine a"); err != nil || !again.Equal(key) {
		t.Errorf("the key changed: %v", err)
	}
	if st, err := os.Stat(h.Path("key")); err != nil || st.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", st.Mode(), err)
	}
	pub, _, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	g := &Gate{home: h}
	// The user who runs the tests may log in; TestLoginAllowed covers other accounts.
	g.accounts, g.today = [2]fileid.ID{fileid.Stat("/etc/passwd"), fileid.Stat("/etc/shadow")}, time.Now().Unix()/86400
	if g.Allow(pub) == nil {
		t.Error("an unknown key is served")
	}
	if err := h.Grant(Controller{Key: pub, Name: "me"}, time.Hour); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "the list of keys to settle", fileid.Stat(h.Path("keys")).Settled)
	if err := g.Allow(pub); err != nil {
		t.Error(err)
	}
	if other, _, _ := ed25519.GenerateKey(nil); g.Allow(other) == nil {
		t.Error("another key is served")
	}
	g.list[0].Expires = time.Now().Add(-time.Second)
	if g.Allow(pub) == nil {
		t.Error("a lease that is over is served")
	}
	if cloned, err := h.LoadKey("machine b"); err != nil || cloned.Equal(key) {
		t.Errorf("a clone kept its key: %v", err)
	}
	if (&Gate{home: h}).Allow(pub) == nil {
		t.Error("a clone serves the old controller")
	}
	if err := os.Chmod(string(h), 0o777); err != nil {
		t.Fatal(err)
	}
	if h.Open() == nil {
		t.Error("a home that others can write to is used")
	}
}
