package agentcmd

import (
	"context"
	"crypto/ed25519"
	"errors"
	"sync"

	"volant/bootstrap"
	"volant/bootstrap/enrol"
	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/link/fleet"
	"volant/wire"
)

// agentWork manages the agents of many hosts.
type agentWork struct {
	j       *cli.Session
	opt     *agentOptions
	key     ed25519.PrivateKey
	next    ed25519.PrivateKey // to replace key; nil: it stays
	retired []string           // the fingerprints that a rotation revokes
	shared  bootstrap.Shared

	upgrades fleet.Upgrades
	terminal sync.Mutex // held during a question about one host
}

func (w *agentWork) all(ctx context.Context, targets []fleet.Target) []agentState {
	states := make([]agentState, len(targets))
	tokens := make(chan struct{}, max(1, w.opt.Forks))
	var wg sync.WaitGroup
	for i, t := range targets {
		tokens <- struct{}{}
		wg.Go(func() { // ends with the host, which its timeouts bound
			defer func() { <-tokens }()
			states[i] = agentState{Host: t.Name}
			if err := w.one(ctx, t, &states[i]); err != nil {
				if w.opt.Action == "upgrade" && ctx.Err() != nil {
					err = errUpgradeInterrupted
				}
				states[i].Error = err.Error()
				if states[i].State == "" {
					states[i].State = "failed"
				}
			}
		})
	}
	wg.Wait()
	return states
}

func (w *agentWork) one(ctx context.Context, t fleet.Target, s *agentState) error {
	if t.Relay != nil {
		return w.calling(ctx, t, s)
	}
	t.SSH.Shared = &w.shared
	t.SSH.Unshared = t.SSH.Unshared || w.opt.Action == disarm // an open connection proves no access
	c, err := bootstrap.Dial(ctx, t.SSH)
	if err != nil {
		s.State = "unreachable"
		return err
	}
	defer c.Close() //nolint:errcheck // the result is already known
	err = w.look(ctx, c, s)
	if mends := w.opt.Action == "upgrade" || w.opt.Action == "uninstall"; err != nil && (!mends || !errors.Is(err, bootstrap.ErrBlocked)) {
		return err
	}
	switch w.opt.Action {
	case "upgrade":
		return w.upgrade(ctx, c, t, s)
	case "uninstall":
		return w.uninstall(ctx, c, t, s)
	case "keys":
		return w.keys(ctx, c, t, s)
	case disarm:
		return w.disarm(t, s, func(r *wire.LockoutRequest) (*wire.LockoutReply, error) {
			return fleet.CallLockout(ctx, c.Run, s.Home, "", r)
		})
	case dropUndo, releaseUndo:
		return w.undoOverSSH(ctx, c, t, s)
	}
	if chosen := fleet.ChoiceOf(ctx, w.j.StateDir(), w.j.Release, t); chosen != nil && t.Fallback != fleet.NoFallback {
		s.noteFallback(chosen.Cause, chosen.To == fleet.ToAgentless)
	}
	err = s.noteOtherHomes(ctx, c)
	s.noteResponse(ctx, c) // last, because it closes the connection
	return err
}

func (w *agentWork) enrolment(t fleet.Target, key ed25519.PrivateKey) enrol.Request {
	e := t.Enrol
	e.Controller, e.Name, e.Protocol = key.Public().(ed25519.PublicKey), run.ControllerName(), wire.Version
	return e
}
