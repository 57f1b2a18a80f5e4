package bootstrap

import (
	"crypto/ed25519"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"volant/internal/testkit/netdelay"
)

// TestFarHost limits the round trips of a login and of the installation that follows. What TCP's
// and SSH's windows add to the upload is not counted. The login is that of x/crypto/ssh, which
// takes seven (ADR 0011).
func TestFarHost(t *testing.T) {
	l := newLab(t, "process", 1)
	o := l.options("h1")
	known, err := os.ReadFile(l.path("keys", "known_hosts"))
	if err != nil {
		t.Fatal(err)
	}
	at := func(relay string) Options {
		o := o
		host, port, _ := net.SplitHostPort(relay)
		o.Host = host
		o.Port, _ = strconv.Atoi(port)
		file := filepath.Join(t.TempDir(), "known_hosts")
		if err := os.WriteFile(file, []byte(strings.ReplaceAll(string(known), "]:"+strconv.Itoa(l.options("h1").Port), "]:"+port)), 0o600); err != nil {
			t.Fatal(err)
		}
		o.CommonArgs = "-F none -o UserKnownHostsFile=" + file + " -o StrictHostKeyChecking=yes -o IdentitiesOnly=yes"
		return o
	}
	install := func(relay string) (AgentInfo, error) {
		e := Enrolment{Controller: make([]byte, ed25519.PublicKeySize), Name: "test"}
		return dial(t, at(relay)).EnsureAgent(t.Context(), smallAgent(testVersion), e)
	}
	server := net.JoinHostPort(o.Host, strconv.Itoa(o.Port))
	netdelay.CountAtMost(t, "login", 7, server, func(relay string) { dial(t, at(relay)) })
	netdelay.CountAtMost(t, "login and installation", 11, server, func(relay string) {
		_ = os.RemoveAll(l.path("hosts/h1/home/.local"))
		if info, err := install(relay); err != nil || !info.Installed {
			t.Fatalf("%+v, %v", info, err)
		}
	})
	netdelay.CountAtMost(t, "login and enrolment", 10, server, func(relay string) {
		if info, err := install(relay); err != nil || info.Installed {
			t.Fatalf("%+v, %v", info, err)
		}
	})
}
