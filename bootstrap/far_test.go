package bootstrap

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"volant/internal/netdelay"
)

// TestFarHost holds how many round trips a login takes, and an installation behind it. What
// TCP's congestion window adds to the upload is not counted. The login is that of
// x/crypto/ssh, which takes seven (ADR 0011).
func TestFarHost(t *testing.T) {
	l := newLab(t, "process", 1)
	o := l.options("h1")
	known, err := os.ReadFile(l.path("keys", "known_hosts"))
	if err != nil {
		t.Fatal(err)
	}
	at := func(roundTrip time.Duration) Options {
		o := o
		host, port, _ := net.SplitHostPort(netdelay.TCP(t, net.JoinHostPort(o.Host, strconv.Itoa(o.Port)), roundTrip))
		o.Host = host
		o.Port, _ = strconv.Atoi(port)
		file := filepath.Join(t.TempDir(), "known_hosts")
		if err := os.WriteFile(file, []byte(strings.ReplaceAll(string(known), "]:"+strconv.Itoa(l.options("h1").Port), "]:"+port)), 0o600); err != nil {
			t.Fatal(err)
		}
		o.CommonArgs = "-F none -o UserKnownHostsFile=" + file + " -o StrictHostKeyChecking=yes -o IdentitiesOnly=yes"
		return o
	}
	netdelay.AtMost(t, "login", 7.5, func(d time.Duration) { dial(t, at(d)) })
	netdelay.AtMost(t, "login and installation", 13.2, func(d time.Duration) {
		_ = os.RemoveAll(l.path("hosts/h1/home/.local"))
		if info, err := ensure(t, at(d)); err != nil || !info.Installed {
			t.Fatalf("%+v, %v", info, err)
		}
	})
	netdelay.AtMost(t, "login and enrolment", 10.5, func(d time.Duration) {
		if info, err := ensure(t, at(d)); err != nil || info.Installed {
			t.Fatalf("%+v, %v", info, err)
		}
	})
}
