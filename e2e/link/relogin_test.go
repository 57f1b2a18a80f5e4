package link

import (
	"crypto/ed25519"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"volant/controller/link/fleet"
)

// changingHost makes a fleet of one host whose .bashrc changes right after each of the first
// logins.
func changingHost(t *testing.T, changes int) (f *fleet.Fleet, logins *int) {
	t.Helper()
	home := t.TempDir()
	t.Setenv("HOME", home)
	p := startProcess(t)
	var key ed25519.PublicKey
	logins = new(int)
	ssh := sshTo{calls: logins, agent: func() (ed25519.PublicKey, string) {
		r := p.enrol(key)
		if *logins <= changes {
			time.Sleep(20 * time.Millisecond) // file times advance in ticks
			if err := os.WriteFile(filepath.Join(home, ".bashrc"), []byte("N="+strconv.Itoa(*logins)), 0o600); err != nil {
				t.Error(err)
			}
		}
		return r.Agent, net.JoinHostPort(r.Address, strconv.Itoa(r.Port))
	}}
	return newFleet(t, ssh, quick, func(c *fleet.Config) { key = c.Key.Public().(ed25519.PublicKey) }), logins
}

// TestChangeAfterLogin: cloud-init may change a host between the login and the connection to
// its agent. The controller then logs in again.
func TestChangeAfterLogin(t *testing.T) {
	f, logins := changingHost(t, 2)
	run(t, link(t, f), task("echo"))
	if *logins != 3 {
		t.Errorf("%d logins, want 3", *logins)
	}
}

// TestChangeAfterEveryLogin: the logins are bounded, and the message blames no firewall.
func TestChangeAfterEveryLogin(t *testing.T) {
	f, logins := changingHost(t, 100)
	_, err := f.Link(t.Context(), target("h"))
	if err == nil || !strings.Contains(err.Error(), "immediately after") || strings.Contains(err.Error(), "firewall") || *logins != 3 {
		t.Errorf("after %d logins: %v", *logins, err)
	}
}
