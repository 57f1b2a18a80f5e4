package agentcmd

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"

	"volant/bootstrap"
	"volant/bootstrap/enrol"
	"volant/controller/engine/run"
	"volant/controller/link/fleet"
	"volant/internal/py/shlex"
	"volant/stage"
	"volant/wire"
)

const (
	// returnWithin is how long an outbound agent may be away during an upgrade. If the new one does
	// not connect, the host starts the old one after a minute.
	returnWithin = 3 * time.Minute
	// installWithin also covers the upload.
	installWithin = 10 * time.Minute
)

var errUpgradeInterrupted = errors.New("interrupted; a new agent that was not confirmed is replaced by the old one within a minute")

// newFleet returns a fleet for one host. The caller closes it.
func (w *agentWork) newFleet() (*fleet.Fleet, error) {
	return fleet.New(fleet.Config{
		Key: w.key, Name: run.ControllerName(), StateDir: w.j.StateDir(), Binaries: w.j.Agents, Log: slog.New(slog.DiscardHandler),
		AllowOlder: true,
	})
}

// upgrade installs or upgrades an agent over SSH.
func (w *agentWork) upgrade(ctx context.Context, c *bootstrap.Client, t fleet.Target, s *agentState) error {
	was := s.Version
	var u *fleet.Upgrade
	var refused bool
	defer func() { u.Skip() }() // unless it has ended

	e := w.enrolment(t, w.key)
	e.Replaces, e.Keep = enrol.AnyBuild, false
	e.MayReplace = func(ctx context.Context) bool {
		u = w.upgrades.Begin(ctx, t.Name)
		refused = u == nil
		return !refused
	}
	info, err := c.EnsureAgent(ctx, w.j.Agents, e)
	failure := info.UpgradeError
	switch {
	case failure != nil:
		u.End(failure)
		failure = errors.Join(failure, err)
	case bootstrap.Lasting(err) != nil && s.State == "absent" && t.Fallback != fleet.NoFallback:
		s.State, s.Cause = "agentless", err.Error()
		return nil
	case err != nil:
		if w.look(ctx, c, s) != nil { // the attempt may have stopped the agent
			*s = agentState{Host: s.Host}
		}
		return err
	case info.Trial != "":
		failure = w.finishUpgrade(ctx, t, info, u)
	}

	if err := errors.Join(fleet.ForgetChoice(ctx, w.j.StateDir(), t), w.look(ctx, c, s)); err != nil {
		*s = agentState{Host: s.Host} // the agent that it describes may have been replaced
		return errors.Join(failure, err)
	}
	s.Was = was
	if failure != nil {
		return fmt.Errorf("upgrade failed: %w", failure)
	}
	if refused {
		return w.notUpgraded(ctx)
	}
	if confirmed := info.Trial != ""; !confirmed && s.noteResponse(ctx, c) {
		return errors.New("the agent does not respond; check the host's load, or kill its process and upgrade again")
	}
	return nil
}

func (w *agentWork) finishUpgrade(ctx context.Context, t fleet.Target, info bootstrap.AgentInfo, u *fleet.Upgrade) error {
	f, err := w.newFleet()
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // all was answered
	return f.FinishUpgrade(ctx, t, info, u)
}

// notUpgraded is the error of a host that was not admitted to the upgrade.
func (w *agentWork) notUpgraded(ctx context.Context) error {
	if failure := w.upgrades.Stopped(); failure != nil {
		return fmt.Errorf("not upgraded, because the upgrade of %s failed", failure.Host)
	}
	return context.Cause(ctx)
}

// finishUpgrades says why upgrades have stopped, or lets runs upgrade agents again.
func (w *agentWork) finishUpgrades() {
	if failure := w.upgrades.Stopped(); failure != nil {
		w.j.Warn(failure.Advice())
	} else if err := w.upgrades.Resume(); err != nil {
		w.j.Warn("Runs may not upgrade agents for a day: " + err.Error())
	}
}

// upgradeOutbound upgrades an agent through its own connection to the server.
func (w *agentWork) upgradeOutbound(ctx context.Context, l fleet.Link, t fleet.Target, s *agentState) error {
	old := l.Info()
	if wire.NewerRelease(old.Agent, w.j.Agents.Version()) {
		return nil
	}
	bin, err := w.j.Agents.Open(old.Arch)
	if err != nil {
		return fmt.Errorf("reading the agent for %s: %w", old.Arch, err)
	}
	u := w.upgrades.Begin(ctx, t.Name)
	if u == nil {
		return w.notUpgraded(ctx)
	}
	defer u.Skip() // unless it has ended
	z, err := gzip.NewReader(bytes.NewReader(bin.Gzip))
	if err != nil {
		return err
	}
	program, err := io.ReadAll(io.LimitReader(z, bin.Size+1))
	if err != nil {
		return err
	}

	failure := w.installOutbound(ctx, l, t, program, u)
	if ctx.Err() != nil {
		*s = agentState{Host: s.Host}
		return ctx.Err()
	}
	u.End(failure)
	s.Was = old.Agent
	err = w.lookOutbound(ctx, l, t.Name, s)
	if failure != nil {
		return errors.Join(fmt.Errorf("upgrade failed: %w", failure), err)
	}
	return err
}

// installOutbound puts program on trial and confirms it.
func (w *agentWork) installOutbound(ctx context.Context, l fleet.Link, t fleet.Target, program []byte, u *fleet.Upgrade) error {
	ctx, cancel := context.WithTimeout(ctx, installWithin)
	defer cancel()
	key := base64.StdEncoding.EncodeToString(w.key.Public().(ed25519.PublicKey))
	line := fmt.Sprintf("./agent install --trial --listen none --name %s --controller %s --cpus=%d --memory=%d",
		shlex.Quote(run.ControllerName()), key, t.Enrol.Limits.CPUs, t.Enrol.Limits.Memory)

	// The result arrives through the agent that connects next.
	stdout, stderr, code, err := shellOutput(ctx, l, t.Name, line, stage.BytesFile("./agent", "/volant-agent", program))
	if err != nil {
		return err
	}
	if code != "0" {
		return fmt.Errorf("the new agent did not start (exit code %s): %.500q", code, strings.TrimSpace(stderr+stdout))
	}
	reply, err := enrol.ParseReply(stdout)
	if err != nil || reply.Trial == "" { // without a trial, this program was already installed
		return err
	}
	if l.Info().PID != int64(reply.PID) {
		return errors.New("the new agent did not connect to the server")
	}
	return fleet.ConfirmTrial(ctx, l, reply, u)
}
