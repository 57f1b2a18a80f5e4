package relaying_test

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/link/fleet"
	"volant/e2e/harness"
	"volant/hostagent/callhome"
	"volant/hostagent/home"
	"volant/internal/freeport"
	"volant/internal/testkit/testwait"
	"volant/wire/session"
)

func leave(ctx context.Context, h home.Home, id *session.Identity, call home.Call) error {
	c := callhome.Caller{Home: h, Identity: id, Log: slog.New(slog.DiscardHandler)}
	return c.Leave(ctx, call)
}

func TestFailedDepartureSaysWhyAndKeepsTheAgentConnecting(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	h, id, call := home.Home(t.TempDir()), identity(t), s.call(s.token(1))
	want := func(ctx context.Context, want error) {
		t.Helper()
		err := leave(ctx, h, id, call)
		if left, _ := home.Departure(h, call.Relay); left || !errors.Is(err, want) {
			t.Errorf("expected %q and no note of a departure, got %v, %t", want, err, left)
		}
	}
	want(t.Context(), callhome.ErrNotEnrolled)

	s.stop()
	soon, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	want(soon, callhome.ErrNoAnswer)
}

func TestRunNotesTheInventoryNameOfAnAgentForTheServer(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	out, code := l.Playbook("- {hosts: all, gather_facts: false, vars: {volant_route: any}, tasks: [ping: ]}\n")
	l.Want(out, code, 0)
	hosts, err := fleet.RoutedHosts(filepath.Join(l.Home, "state"))
	if err != nil || len(hosts) != 1 || hosts[0].Name != "h1" || len(hosts[0].Agent) != ed25519.PublicKeySize {
		t.Errorf("expected the agent of h1, got %+v, %v", hosts, err)
	}
}

// TestPoweroffIsADepartureAndARebootIsNot uses the unit of contrib.
func TestPoweroffIsADepartureAndARebootIsNot(t *testing.T) {
	l := harness.ParallelHost(t)
	address := fmt.Sprintf("%s:%d", strings.Fields(l.MustExec("h1", "getent hosts controller"))[0], freeport.Address(t).Port)
	data := filepath.Dir(l.File("data/server.yml", fmt.Sprintf("listen: 127.0.0.1:0\nrelay: {listen: '%s', address: '%[1]s'}\n", address)))
	cmd := harness.ServerCommand(data)
	cmd.Env = harness.ServerEnviron(l.Home)
	server := harness.StartServer(t, cmd)
	user := harness.ServerLogin(t, &http.Client{}, server.URL+server.FirstLink(), "ana")
	must := func(name string, args ...string) string {
		t.Helper()
		out, code := l.Run(3*time.Minute, name, args...)
		if code != 0 {
			t.Fatalf("expected %s %v to succeed, got exit %d:\n%s", name, args, code, out)
		}
		return out
	}
	until := func(path, text string) {
		t.Helper()
		testwait.Until(t, path+" has "+text, func() bool { return strings.Contains(user.Get(server.URL+path).Body, text) })
	}
	inventoryHas := func(text string) bool {
		inventory, _ := os.ReadFile(filepath.Join(data, "enrolled.yml")) // the caller misses its text
		return strings.Contains(string(inventory), text)
	}
	wantDepartures := func(want int) {
		t.Helper()
		if log := user.Get(server.URL + "/api/v2/audit-log").Body; strings.Count(log, "host left") != want {
			t.Fatalf("expected %d departures, got %s\n%s", want, log, l.MustExec("h1", "journalctl -u volant-leave"))
		}
	}

	out := must("volant", "agent", "enroll", "--server-dir", data, "--var", "zone=first")
	command, _, _ := strings.Cut(out[strings.Index(out, "s=$("):], "\n")
	must("volant-lab", "exec", "--dir", l.Dir, "h1", "command -v curl || { apt-get update -qq && apt-get install -qq --no-install-recommends curl; }")
	l.MustExec("h1", command)
	must("volant", "agent", "configure", "h1", "--server-dir", data, "--group", "web", "--var", "rack=seventh")
	testwait.Until(t, "both variables in the inventory", func() bool { return inventoryHas("first") && inventoryHas("seventh") })
	until("/access/callers/h1", "seventh")
	unit, err := os.ReadFile(filepath.Join(harness.Root(t), "contrib", "volant-leave.service"))
	if err != nil {
		t.Fatal(err)
	}
	l.MustExec("h1", "cat > /etc/systemd/system/volant-leave.service << 'END'\n"+string(unit)+"END")
	l.MustExec("h1", "systemctl enable --now volant-leave && systemctl restart volant-agent volant-leave")
	must("volant-lab", "reboot", "--dir", l.Dir, "h1")
	l.Eventually("h1", "systemctl is-active volant-leave", "active")
	l.Eventually("h1", "journalctl -u volant-leave | grep -c 'is not powering off'", "2")
	wantDepartures(0)

	l.Exec("h1", "systemctl poweroff") // the shutdown may end the command
	testwait.Until(t, "the host is off", func() bool { return strings.Contains(must("volant-lab", "status", "--dir", l.Dir), "down") })
	until("/access/callers", "Departed hosts")
	testwait.Until(t, "an inventory without the host", func() bool { return !inventoryHas("h1") })

	must("volant-lab", "down", "--keep", "--dir", l.Dir)
	must("volant-lab", "systemd", "up", "--dir", l.Dir, "--hosts", "1")
	until("/api/v2/enrolled-hosts/h1", `"connected":true`)
	until("/api/v2/enrolled-hosts/h1", `"variables":{"rack":"seventh","zone":"first"}`)
	wantDepartures(1)

	l.MustExec("h1", "/var/lib/volant-agent/bin/volant-agent leave")
	l.Eventually("h1", "grep -c -m 1 'does not connect before the next boot' /var/lib/volant-agent/log", "1")
	wantDepartures(2)
}
