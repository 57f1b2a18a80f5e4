package home

import (
	"os"
	"testing"
)

func TestNeedsLingering(t *testing.T) {
	for group, want := range map[string]bool{
		"user@1000.service/app.slice/shop.service":         true,
		"user@1000.service/app.slice/volant-agent.service": true,
		"user@1000.service/init.scope":                     false,
		"user@1000.service/session.slice/dbus.service":     false,
		"user@1001.service/app.slice/shop.service":         false,
		"session-4.scope":                                  false,
	} {
		if got := needsLingering("0::/user.slice/"+group+"\n", 1000); got != want {
			t.Errorf("%s: expected %v, got %v", group, want, got)
		}
	}
}

func TestLoginsThatShareRootsStore(t *testing.T) {
	h := Home(t.TempDir())
	want := func(n int) {
		t.Helper()
		if got := rootLoginsIn([]string{string(h)}); len(got) != n {
			t.Errorf("expected %d logins, got %v", n, got)
		}
	}
	h.BecomeUsers().Add(BecomeRecord{User: "postgres"})
	want(0)
	h.BecomeUsers().Add(BecomeRecord{User: "root"})
	want(1)
	if err := os.WriteFile(h.Path(uninstalling), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	want(0)
}
