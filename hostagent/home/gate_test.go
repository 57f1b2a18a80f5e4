package home

import (
	"crypto/ed25519"
	"os"
	"strings"
	"testing"
	"time"

	"volant/internal/fileid"
)

// openGate returns a temporary home and its gate.
func openGate(t *testing.T) (Home, *Gate) {
	t.Helper()
	h := Home(t.TempDir())
	if err := os.Chmod(string(h), 0o700); err != nil {
		t.Fatal(err)
	}
	g := &Gate{home: h}
	// The user who runs the tests may log in; TestLoginAllowed covers other accounts.
	g.accounts, g.today = [2]fileid.ID{fileid.Stat("/etc/passwd"), fileid.Stat("/etc/shadow")}, time.Now().Unix()/86400
	return h, g
}

// TestKeysOfFormat1LastADay reads a list of controllers from an agent that did not record logins. Its entries are
// valid for a day after their last login.
func TestKeysOfFormat1LastADay(t *testing.T) {
	h, g := openGate(t)
	text, err := os.ReadFile("testdata/home-1/keys")
	if err != nil {
		t.Fatal(err)
	}
	write := func(renewed time.Time) {
		t.Helper()
		s := strings.Replace(string(text), "2026-12-24T11:37:32Z", renewed.UTC().Format(time.RFC3339), 1)
		s = strings.Replace(s, "2027-01-23T11:37:32Z", renewed.Add(DefaultLease).UTC().Format(time.RFC3339), 1)
		if err := os.WriteFile(h.Path("keys"), []byte(s), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(time.Now())
	list, err := h.Controllers()
	if err != nil || len(list) != 1 || list[0].Name != "root@vm" || len(list[0].Key) != ed25519.PublicKeySize {
		t.Fatalf("%+v, %v", list, err)
	}
	key := list[0].Key
	write(time.Now().Add(time.Minute)) // after whatever changed on this machine
	if err := g.Allow(key); err != nil {
		t.Errorf("on the day of its login: %v", err)
	}
	write(time.Now().Add(-25 * time.Hour))
	if err := g.Allow(key); err == nil || !strings.Contains(err.Error(), "more than a day ago") && !strings.Contains(err.Error(), "has changed") {
		t.Errorf("a day later: %v", err)
	}
	other, _, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Grant(Controller{Key: other, Login: h.currentAccess("", 0)}, 0); err != nil {
		t.Fatal(err)
	}
	if list, err = h.Controllers(); err != nil || len(list) != 2 || !list[0].Key.Equal(key) || list[0].Login != nil || list[1].Login == nil {
		t.Errorf("after another was enrolled: %+v, %v", list, err)
	}
	if err := g.Allow(other); err != nil {
		t.Errorf("the other: %v", err)
	}
}

// TestEnrolledOnTheHost expects a controller that volant-agent install enrolled to need no SSH access.
func TestEnrolledOnTheHost(t *testing.T) {
	h, g := openGate(t)
	key, _, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Grant(Controller{Key: key, Local: true}, 0); err != nil {
		t.Fatal(err)
	}
	if err := h.changeControllers(func(list []Controller) []Controller {
		list[0].Renewed = list[0].Renewed.AddDate(0, 0, -20)
		return list
	}); err != nil {
		t.Fatal(err)
	}
	if err := g.Allow(key); err != nil {
		t.Error(err)
	}
}

// TestOpenLinkSurvivesHomeRemoval expects a run to continue after the agent's home is removed, and a new link to need a
// login.
func TestOpenLinkSurvivesHomeRemoval(t *testing.T) {
	h, g := openGate(t)
	key, _, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := h.Grant(Controller{Key: key, Login: h.currentAccess("", 0)}, 0); err != nil {
		t.Fatal(err)
	}
	up := time.Now()
	if err := g.Allow(key); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(string(h)); err != nil {
		t.Fatal(err)
	}
	if err := g.Serves(key, up); err != nil {
		t.Errorf("the link that is up: %v", err)
	}
	if g.Allow(key) == nil {
		t.Error("a new link is served by nobody's leave")
	}
}
