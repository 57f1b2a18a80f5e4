package link

import (
	"context"
	"crypto/ed25519"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"volant/bootstrap"
	"volant/controller/engine/watch/listen"
	"volant/controller/link/fleet"
	"volant/e2e/harness"
	"volant/hostagent/sim"
	"volant/wire"
	"volant/wire/frame"
	"volant/wire/session"
)

func listenerOptions(t *testing.T, login func(user string) sshTo, targets ...fleet.Target) listen.Options {
	t.Helper()
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	return listen.Options{Scope: "job", Targets: targets, Fleet: fleet.Config{
		Key: key, StateDir: t.TempDir(),
		Dial: func(_ context.Context, o bootstrap.Options) (bootstrap.Session, error) { return login(o.User), nil },
	}}
}

func register(t *testing.T, l fleet.Link, host string) {
	t.Helper()
	set := wire.WatchSet{Key: wire.WatchKey("job", host), Resources: []wire.Managed{{Resource: wire.Resource{Kind: wire.ChangeFile, Name: "/etc/motd"}}}}
	if hint, err := fleet.Register(t.Context(), l.Run, set); err != nil || !hint.Registered || hint.Watched != 1 {
		t.Fatalf("expected one watched resource, got %+v, %v", hint, err)
	}
}

func TestListenerReportsDriftBesideAFlood(t *testing.T) {
	s := startSim(t, sim.Options{Agents: 2})
	agents := map[string]*sim.Agent{"web": s.Agents[0], "noisy": s.Agents[1]}
	alias := target("web")
	alias.Name = "alias"
	var logins atomic.Int32
	l := harness.Listen(t, listenerOptions(t, func(user string) sshTo {
		logins.Add(1)
		return atAgent(agents[user])
	}, target("web"), alias, target("noisy")))

	web := link(t, newFleet(t, atAgent(agents["web"]))) // with another key, as of another server
	register(t, web, "web")
	register(t, web, "alias")
	l.Clean("web")
	l.Clean("alias")
	agents["noisy"].SetFlooding(true)
	agents["web"].SetDrifted(true)
	if hint := l.Drifted("alias"); hint.Key != "job\nalias" || len(hint.Changed) != 1 {
		t.Errorf("expected the alias's key and one change, got %+v", hint)
	}
	l.Drifted("web")
	l.Problem("noisy", "too many hints")

	check := task("ansible.builtin.copy")
	check.Task.Check = true
	if a := run(t, web, check); a.Result.Lookup("changed") != true {
		t.Errorf("expected a change on the drifted host, got %v", a.Result.Dict)
	}
	register(t, web, "web")
	l.Clean("web")
	if n := logins.Load(); n != 2 {
		t.Errorf("expected one login per agent, got %d", n)
	}
}

func TestListenerRetriesOnRequest(t *testing.T) {
	a := startSim(t, sim.Options{Agents: 1}).Agents[0]
	var installed atomic.Bool
	opt := listenerOptions(t, nil, target("web"))
	opt.Fleet.Dial = func(context.Context, bootstrap.Options) (bootstrap.Session, error) {
		if !installed.Load() {
			return nil, bootstrap.ErrNoAgent
		}
		return atAgent(a), nil
	}
	l := harness.Listen(t, opt)
	l.Problem("web", "no resident agent")
	installed.Store(true)
	register(t, link(t, newFleet(t, atAgent(a))), "web")
	l.Retry("unknown", "web")
	l.Clean("web")
}

// scriptedAgent sends Hello and then the messages to each controller. It closes a link after Goodbye.
func scriptedAgent(t *testing.T, features wire.Feature, messages ...wire.Message) sshTo {
	t.Helper()
	_, key, _ := ed25519.GenerateKey(nil)
	id, err := session.NewIdentity(key)
	if err != nil {
		t.Fatal(err)
	}
	udp, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	ep := session.NewEndpoint(udp, id)
	l, err := ep.Listen(func(ed25519.PublicKey) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	t.Cleanup(func() {
		_ = ep.Close()
		serving.Wait()
	})
	serving.Go(func() { // ends with the test
		for c, err := l.Accept(t.Context()); err == nil; c, err = l.Accept(t.Context()) {
			s, err := c.OpenStream(t.Context())
			if err != nil {
				continue
			}
			_ = frame.NewWriter(s).Send(append([]wire.Message{&wire.Hello{Version: 1, MinVersion: 1, Features: features}}, messages...)...)
			for r := frame.NewReader(s); ; {
				if m, err := r.Read(); err != nil || m.Kind() == wire.KindGoodbye {
					break
				}
			}
			_ = c.Close(session.CodeDone, "")
		}
	})
	return sshTo{agent: func() (ed25519.PublicKey, string) { return id.Public(), ep.Addr().String() }}
}

func TestListenerValidatesAgents(t *testing.T) {
	long := wire.Unwatched{Reason: strings.Repeat("x", 4000)}
	var large []wire.Unwatched
	var pongs []wire.Message
	for range wire.MaxHintExcluded {
		large, pongs = append(large, long), append(pongs, &wire.Pong{})
	}
	agents := map[string]sshTo{
		"old":   scriptedAgent(t, wire.FeatureUndo),
		"many":  scriptedAgent(t, wire.FeatureWatch, &wire.Hint{Key: "job\nmany", Changed: make([]wire.Resource, wire.MaxHintChanged+1)}),
		"large": scriptedAgent(t, wire.FeatureWatch, &wire.Hint{Key: "job\nlarge", Unwatched: large}),
		"pongs": scriptedAgent(t, wire.FeatureWatch, pongs...),
		"down":  {agent: func() (ed25519.PublicKey, string) { return nil, "" }},
		"foreign": scriptedAgent(t, wire.FeatureWatch, &wire.Hint{Key: "job\nold", Serial: 1},
			&wire.Hint{Key: "job\nforeign", Serial: 2, Changed: []wire.Resource{{Kind: wire.ChangeFile, Name: "\x1b[2J"}}}),
	}
	var targets []fleet.Target
	for name := range agents {
		targets = append(targets, target(name))
	}
	l := harness.Listen(t, listenerOptions(t, func(user string) sshTo { return agents[user] }, targets...))
	for host, problem := range map[string]string{"old": "volant agent upgrade", "many": "invalid hint", "large": "invalid hint", "pongs": "too many", "down": "unreachable"} {
		l.Problem(host, problem)
	}
	if hint := l.Drifted("foreign"); hint.Serial != 2 || hint.Changed[0].Name != "?[2J" {
		t.Errorf("expected the host's own hint with printable text, got %+v", hint)
	}
	if old, foreign := l.Lines("old"), l.Lines("foreign"); len(old) != 1 || len(foreign) != 1 {
		t.Errorf("expected the hint with another host's key to be dropped, got %+v and %+v", old, foreign)
	}
}
