package relaying_test

import (
	"crypto/ed25519"
	"testing"

	"volant/controller/engine/watch/listen"
	"volant/controller/link/fleet"
	"volant/e2e/harness"
	"volant/hostagent/home"
	"volant/hostagent/sim"
	"volant/wire"
)

func TestHintsPassTheRelay(t *testing.T) {
	s := newSite(t)
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	call := home.Call{Addresses: []string{s.address}, Relay: s.id.Public(), Token: s.token(1), Controllers: []home.Called{{Key: public, Name: "runs"}}}
	dir := t.TempDir()
	agents, err := sim.Start(sim.Options{Agents: 1, Dir: dir, Call: &call})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = agents.Close() })
	s.joined(home.Home(dir + "/agent0"))
	cfg, target := fleet.Config{Key: key}, fleet.Target{Name: "web", Relay: &fleet.Relay{Socket: s.socket, Agent: agents.Agents[0].Key}}
	l := harness.Listen(t, listen.Options{Fleet: cfg, Scope: "job", Targets: []fleet.Target{target}})

	f, err := fleet.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	link, err := f.Link(t.Context(), target)
	if err == nil {
		_, err = fleet.Register(t.Context(), link.Run, wire.WatchSet{Key: wire.WatchKey("job", "web")})
	}
	if err != nil {
		t.Fatal(err)
	}
	l.Clean("web")
	agents.Agents[0].SetDrifted(true)
	l.Drifted("web")
}
