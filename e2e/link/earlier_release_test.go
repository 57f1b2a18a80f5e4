package link

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"volant/controller/link/fleet"
	"volant/hostagent/home"
	"volant/internal/freeport"
)

// TestUpgradeKeepsAgentIdentity: an agent that takes over the home of an earlier release keeps its key, its port
// and the controllers it served. The files are those that an agent of 0.1.0 left; the machine,
// port, controller and times are replaced with current ones.
func TestUpgradeKeepsAgentIdentity(t *testing.T) {
	p := startProcess(t)
	const from = "../../hostagent/home/testdata/home-1"
	if err := os.CopyFS(p.home, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(p.home, 0o700); err != nil { //nolint:gosec // a directory
		t.Fatal(err)
	}
	edit := func(name string, pairs ...string) {
		t.Helper()
		file := filepath.Join(p.home, name)
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(strings.NewReplacer(pairs...).Replace(string(b))), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	port := freeport.Address(t).Port
	pub, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	login := time.Now().Add(time.Minute).UTC() // after whatever changed on this machine
	edit("key", "92bbd0987712ea093904144bd18db099", home.MachineHash())
	edit("port", "59572", strconv.Itoa(port))
	edit("keys", "zUnbC5/5wJS10ezBNMliMSgjiDYHE6bJ/uW1pXN4v34=", base64.StdEncoding.EncodeToString(pub),
		"2026-12-24T11:37:32Z", login.Format(time.RFC3339), "2027-01-23T11:37:32Z", login.Add(home.DefaultLease).Format(time.RFC3339))

	other, _, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	rep := p.enrol(other) // what an upgrade does
	var was home.Serving
	if b, err := os.ReadFile(from + "/agent.json"); err != nil || json.Unmarshal(b, &was) != nil {
		t.Fatal(err)
	}
	if !rep.Agent.Equal(ed25519.PublicKey(was.Agent)) || rep.Port != port {
		t.Errorf("the agent has another key or port: %+v", rep)
	}
	known := sshTo{agent: func() (ed25519.PublicKey, string) {
		return rep.Agent, net.JoinHostPort("127.0.0.1", strconv.Itoa(rep.Port))
	}}
	run(t, link(t, newFleet(t, known, quick, func(c *fleet.Config) { c.Key = key })), task("echo"))
}
