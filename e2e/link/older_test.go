package link

import (
	"context"
	"errors"
	"strings"
	"testing"

	"volant/bootstrap"
	"volant/controller/link/fleet"
	"volant/hostagent/sim"
	"volant/wire"
	"volant/wire/frame"
	"volant/wire/session"
)

const laterRelease = "99.0.0"

// carrying makes a fleet that of a controller whose agent has the given release.
func carrying(t *testing.T, release string) func(*fleet.Config) {
	return func(c *fleet.Config) { c.Binaries = bootstrap.FromDir(t.TempDir(), "", release) }
}

// changedLogin is a login whose enrollment has another result.
type changedLogin struct {
	sshTo
	change func(*bootstrap.AgentInfo)
}

func (s changedLogin) EnsureAgent(ctx context.Context, b bootstrap.Binaries, e bootstrap.Enrolment) (bootstrap.AgentInfo, error) {
	info, err := s.sshTo.EnsureAgent(ctx, b, e)
	s.change(&info)
	return info, err
}

func wantRefusal(t *testing.T, err error, cause string) {
	t.Helper()
	if !errors.As(err, new(*fleet.OlderAgentError)) || !errors.As(err, new(*fleet.Unreachable)) {
		t.Fatalf("expected the host to be unreachable because of its older agent, got %v", err)
	}
	for _, want := range []string{"(" + wire.Release() + ") is older", "(" + laterRelease + ")", cause, "`volant agent upgrade`"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("expected %q in %q", want, err)
		}
	}
}

func TestOlderAgentIsRefusedWithTheCause(t *testing.T) {
	agent := startSim(t, sim.Options{Agents: 1}).Agents[0]
	for cause, c := range map[string]struct {
		manual, passive bool
		enrolled        bootstrap.AgentInfo
	}{
		"agent_upgrade is manual":        {manual: true},
		"this command installs no agent": {passive: true},
		"only root can replace its":      {enrolled: bootstrap.AgentInfo{NeedsRoot: true}},
		"it came back within a day":      {enrolled: bootstrap.AgentInfo{Installed: true}},
	} {
		t.Run(cause, func(t *testing.T) {
			login := changedLogin{atAgent(agent), func(info *bootstrap.AgentInfo) {
				info.NeedsRoot, info.Installed = c.enrolled.NeedsRoot, c.enrolled.Installed
			}}
			f := newFleet(t, login.sshTo, carrying(t, laterRelease), func(cfg *fleet.Config) {
				cfg.Dial = func(context.Context, bootstrap.Options) (bootstrap.Session, error) { return login, nil }
			})
			host := target("web")
			host.Enrol.Keep, host.Enrol.Passive, host.Fallback = c.manual, c.passive, fleet.ToAgentless

			for range 2 { // the second attempt has a pinned key, and needs no login
				_, err := f.Link(t.Context(), host)
				wantRefusal(t, err, cause)
			}
		})
	}
}

// A killed run is resumed by a later release that cannot log in. The refusal must leave the
// result of the run's last sub-task on the host, or it could not be collected after the upgrade.
func TestRefusalKeepsTheSessionOfAResumedRun(t *testing.T) {
	agent := atAgent(startSim(t, sim.Options{Agents: 1}).Agents[0])
	var killed fleet.Config
	first := link(t, newFleet(t, agent, func(c *fleet.Config) {
		c.Run, c.SessionKey = wire.NewRunID(), make([]byte, wire.SessionKeyLen)
		killed = *c
	}))
	sent := pingTask(1)
	sent.Hold = true
	run(t, first, sent)

	resume := func(c *fleet.Config) { *c = killed }
	refusing := newFleet(t, agent, resume, carrying(t, laterRelease), func(c *fleet.Config) {
		c.Dial = func(context.Context, bootstrap.Options) (bootstrap.Session, error) {
			return nil, &bootstrap.Error{Kind: bootstrap.KindAuth, Msg: "Permission denied."}
		}
	})
	_, err := refusing.Link(t.Context(), target("h"))
	wantRefusal(t, err, "the attempt failed: Permission denied")
	if err := refusing.Close(); err != nil {
		t.Fatal(err)
	}

	again := pingTask(1)
	again.Before = sent.SentTo
	if answer := run(t, link(t, newFleet(t, agent, resume)), again); !answer.Collected {
		t.Error("expected the result to be collected, but the sub-task ran again")
	}
}

func TestAgentsThatAreNotRefused(t *testing.T) {
	agent := atAgent(startSim(t, sim.Options{Agents: 1}).Agents[0])
	for name, c := range map[string]struct {
		controller string
		manages    bool
	}{
		"the same release":                {controller: wire.Release()},
		"a newer agent":                   {controller: "0.0.1"},
		"an older agent, for its upgrade": {controller: laterRelease, manages: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(t, agent, carrying(t, c.controller), func(cfg *fleet.Config) { cfg.AllowOlder = c.manages })
			run(t, link(t, f), pingTask(1))
		})
	}
}

func TestNewerAgentWithoutACommonProtocolIsRefused(t *testing.T) {
	controller, agent := session.Pipe()
	control, err := agent.OpenStream(t.Context())
	if err == nil {
		err = frame.NewWriter(control).Send(&wire.Hello{Version: wire.Version + 1, MinVersion: wire.Version + 1, Agent: laterRelease})
	}
	if err != nil {
		t.Fatal(err)
	}
	f := newFleet(t, sshTo{}, func(c *fleet.Config) {
		c.Local = func(context.Context) (session.Conn, error) { return controller, nil }
	})

	_, err = f.Local(t.Context())
	if err == nil || !strings.Contains(err.Error(), "upgrade Volant on this controller") {
		t.Errorf("expected the advice to upgrade the controller, got %v", err)
	}
}
