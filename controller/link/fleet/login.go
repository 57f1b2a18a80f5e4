package fleet

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"volant/bootstrap"
	"volant/bootstrap/enrol"
	"volant/internal/procs"
	"volant/wire"
	"volant/wire/session"
)

func (d *dialer) enrolment() bootstrap.Enrolment {
	e := d.target.Enrol
	e.Controller, e.Name, e.Protocol = d.f.id.Public(), d.f.cfg.Name, wire.Version
	if m := d.lastMet.Load(); m != nil {
		e.Met = *m
	}
	e.Replaces, e.LeaveOlder = d.pin.Load().replaces(), d.installedLately()
	if d.target.Way != "" {
		e.Call = d.f.serverCall()
	}
	return e
}

// bootstrap gets an agent running over SSH and pins its key. The SSH connection
// is the caller's.
func (d *dialer) bootstrap(ctx context.Context, callErr error) (ssh bootstrap.Session, info bootstrap.AgentInfo, err error) {
	if d.noLogin {
		return nil, info, errNoLogin
	}
	ctx, release, err := d.takePlace(ctx)
	if err != nil {
		return nil, info, err
	}
	defer release()
	defer procs.All()() // keys, and the agent to be sent
	begin := time.Now()
	defer func() {
		outcome := "ok"
		if err != nil {
			outcome = "failed"
			if ssh != nil {
				_ = ssh.Close()
			}
		}
		d.f.cfg.Metrics.Connected("bootstrap", outcome, time.Since(begin))
	}()
	d.asked.Store(true) // what SSH finds or installs is current
	if ssh, err = d.login(ctx); err != nil {
		return nil, info, explainRefusal(err, callErr)
	}
	e := d.enrolment()
	if errors.As(callErr, new(*versionError)) {
		e.Restart = true
	}
	upgrade := d.prepareUpgrade(&e)
	info, err = ssh.EnsureAgent(ctx, d.f.cfg.Binaries, e)
	d.noteUpgrade(upgrade, info, err)
	if err != nil {
		return ssh, info, err
	}
	if err = d.speaks(info); err != nil {
		return ssh, info, err
	}
	d.probeEnv(ctx, ssh)
	d.storePin(info)
	if info.Installed && info.Trial == "" {
		d.noteInstalled()
		d.installed.Store(true)
	}
	return ssh, info, nil
}

// explainRefusal completes the message of a login that the host refused, where the agent
// had sent us there: what worked without SSH until now may have worked for weeks.
func explainRefusal(err, callErr error) error {
	var refused *bootstrap.Error
	if !errors.Is(callErr, session.ErrNotServed) || !errors.As(err, &refused) || refused.Kind != bootstrap.KindAuth {
		return err
	}
	return &bootstrap.Error{
		Kind: refused.Kind, Err: err,
		Msg: refused.Msg + "\r\nThe agent on this host requires a new SSH login because this controller's access has expired or changed.",
	}
}

// speaks refuses an agent whose protocol is not ours.
func (d *dialer) speaks(info bootstrap.AgentInfo) error {
	if info.Protocol < wire.MinVersion || info.Protocol > wire.Version+1 {
		advice := ""
		if d.target.Enrol.Keep {
			advice = "; run `volant agent upgrade` to replace it"
		}
		return &bootstrap.Error{Kind: bootstrap.KindStart, Msg: fmt.Sprintf(
			"the agent on the host (%s) supports protocol %d, this controller %d to %d%s", info.Version, info.Protocol, wire.MinVersion, wire.Version, advice)}
	}
	return nil
}

// outdated tells whether the agent is to be replaced by the one that this controller
// carries: it is older, or of another build that this controller put there itself. It
// is asked once in a run. An older one that took the place of ours stays for a day.
func (d *dialer) outdated(c *conn) bool {
	if d.f.cfg.Binaries == nil || d.target.Enrol.Keep || d.asked.Swap(true) {
		return false
	}
	ours := d.f.cfg.Binaries.Version()
	switch {
	case wire.NewerRelease(c.hello.Agent, ours):
		return false
	case wire.OlderRelease(c.hello.Agent, ours):
		return !d.installedLately()
	}
	if g, ok := d.f.cfg.Binaries.(bootstrap.Digester); ok && c.hello.Digest != "" {
		if sum, err := g.Digest(c.hello.Arch); err == nil {
			r := d.pin.Load().replaces()
			return !strings.HasPrefix(sum, c.hello.Digest) && (r == c.hello.Digest || r == enrol.AnyBuild)
		}
	}
	return c.hello.Agent != ours
}

// upgrade replaces the agent over SSH. Where that cannot be done, it returns c, which build
// refuses if the agent is older.
func (d *dialer) upgrade(ctx context.Context, c *conn) (*conn, error) {
	d.f.log.Info("Agent has a different version", "host", d.target.Name, "agent", c.hello.Agent)
	if d.f.upgrades.Stopped() != nil {
		return c, nil
	}
	ssh, info, err := d.bootstrap(ctx, nil)
	if err != nil {
		d.f.log.Warn("Agent could not be replaced", "host", d.target.Name, "err", err)
		if c.alive() {
			d.obstacle.Store(new("the attempt failed: " + strings.TrimSuffix(printable(err.Error()), ".")))
			return c, nil
		}
		return nil, err
	}
	_ = c.quic.Close(session.CodeReconnect, "replaced by a newer agent")
	return d.callOrBridge(ctx, ssh, info)
}

// transient starts an agent for this run over SSH, or, when that is wanted only
// where none serves, meets the one that does.
func (d *dialer) transient(ctx context.Context) (*conn, error) {
	ctx, release, err := d.takePlace(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	ssh, err := d.login(ctx)
	if err != nil {
		return nil, err
	}
	d.probeEnv(ctx, ssh) // first, because the agent may take the only session that sshd allows
	e := d.enrolment()
	e.Transient = cmp.Or(d.target.Transient, enrol.TransientAbsent)
	e.NoInstall = d.f.cfg.NoInstall
	upgrade := d.prepareUpgrade(&e)
	info, rw, err := ssh.Transient(ctx, d.f.cfg.Binaries, e)
	d.noteUpgrade(upgrade, info, err)
	if err == nil {
		err = d.speaks(info)
	}
	if err != nil {
		_ = ssh.Close()
		return nil, err
	}
	d.asked.Store(true)
	if rw == nil { // one serves
		d.storePin(info)
		return d.callOrBridge(ctx, ssh, info)
	}
	d.loginEnds.Store(loginEnds(info))
	c, err := d.f.tunnel(ctx, rw, info.Agent, "")
	if err != nil {
		_ = ssh.Close()
	}
	return c, blameAgent(ctx, err)
}

// bridge reaches the agent of a home through SSH. The connection ends with it.
func (d *dialer) bridge(ctx context.Context, ssh bootstrap.Session, home string) (*conn, error) {
	rw, err := ssh.Bridge(ctx, home)
	if err != nil {
		return nil, err
	}
	p := d.pin.Load()
	c, err := d.f.tunnel(ctx, rw, p.Agent, p.Connection)
	return c, blameAgent(ctx, err)
}

// tunnel makes a link over a stream, which ends with it.
func (f *Fleet) tunnel(ctx context.Context, rw io.ReadWriteCloser, agent ed25519.PublicKey, sshConnection string) (c *conn, err error) {
	defer f.countConnect("ssh", time.Now(), &err)
	e := session.NewTunnel(rw, f.id)
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := e.Dial(ctx, session.TunnelAddr, agent)
	if err == nil {
		if c, err = f.handshake(ctx, conn, sshConnection, nil); err != nil {
			_ = conn.Close(session.CodeProtocol, err.Error())
		}
	}
	if err != nil {
		_ = e.Close()
		return nil, err
	}
	c.tunnelClosed = make(chan struct{})
	closed := c.tunnelClosed
	if !f.spawn(func() { // ends with the connection
		defer close(closed)
		<-conn.Context().Done()
		time.Sleep(closeGrace) // for the last packet, which says why
		_ = e.Close()
	}) {
		_ = e.Close()
		return nil, errOver
	}
	return c, nil
}

// End ends a transient agent, and waits until it has removed its files. The next sub-task starts
// another. No sub-task may be running.
func (l *hostLink) End(ctx context.Context) {
	c := l.current()
	if c == nil || c.tunnelClosed == nil {
		return
	}
	l.goodbye()
	select {
	case <-c.tunnelClosed:
	case <-ctx.Done():
	}
}

// closeGrace is how long a tunnel outlives its connection.
const closeGrace = 50 * time.Millisecond
