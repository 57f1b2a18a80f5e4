package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"volant/bootstrap"
	"volant/bootstrap/enrol"
	"volant/internal/throttle"
	"volant/wire/session"
)

const (
	callTimeout       = 1500 * time.Millisecond // for a known agent to answer before SSH is asked
	extraPerHandshake = 50 * time.Millisecond   // added for every handshake that runs at the same time
	dialTimeout       = 10 * time.Second        // for an agent that SSH just spoke to; a silent one fails after 5 s
	dialBudget        = 12 * time.Second        // for all tries: a storm may refuse a dial after it seemed to succeed
	resolveAfter      = 2 * time.Second
	parallelAfter     = 500 * time.Millisecond // without a reply, before the next way is tried in parallel
	retryDirectAfter  = 24 * time.Hour         // before UDP is tried again for an agent that only SSH reached
	waySSH            = "ssh"
	sshEvery          = 3 // while a link is lost, every third attempt asks SSH
	maxLogins         = 3 // in one attempt, see errLoginOutdated
)

// dialer builds links to a remote agent: call it where its pin is known, else
// go over SSH. Its methods are called by one attempt at a time.
//
//	pin known   call --answer--> up
//	              | no reply for a while: SSH in parallel
//	              v
//	            SSH: see that an agent serves --> call --answer--> up
//	                                                | no reply for a while: a bridge in parallel
//	                                                v
//	                                              bridge --> up, remembered
type dialer struct {
	f       *Fleet
	target  Target
	key     linkKey
	to      bootstrap.Destination
	noLogin bool // SSH must not be used

	once sync.Once // loads pin
	// These are atomic: a dial that was too slow may still write them while the next
	// attempt runs.
	pin     atomic.Pointer[pin]
	lastMet atomic.Pointer[enrol.Met] // the agent of the last link in this run
	asked   atomic.Bool               // whether the agent's release was looked at
	// refused says that something just saw nothing listen at the agent's port.
	refused atomic.Bool
	held    heldLogin
	extras  extras
	queued  throttle.Queue
	// renew makes the next build go to SSH first.
	renew atomic.Bool
	// proven are the options of the last login after a reset; nil if there was none.
	proven atomic.Pointer[bootstrap.Options]
	// loginEnds is pin.LoginEnds of the last login, also if that started a transient agent.
	loginEnds atomic.Int64
	// strayed says that a repeated login led to another destination than that of key.
	strayed atomic.Bool
	// demoted says that no resident agent can be started, so one is started for the run.
	demoted atomic.Bool
	// mayBeBusy says that this attempt's call failed, but was not refused.
	mayBeBusy atomic.Bool
	// installed says that the agent was installed, and that no Answer has told so yet.
	installed atomic.Bool
	// trial is the upgrade that Link has yet to confirm.
	trial atomic.Pointer[trial]
	// obstacle is what kept the last login from replacing the agent; see OlderAgentError.Cause.
	obstacle atomic.Pointer[string]
}

func (d *dialer) build(ctx context.Context, attempt int) (*conn, error) {
	reach := func() (*conn, error) {
		if o := newLogin(ctx); o != nil {
			return d.logInAgain(ctx, *o)
		}
		return d.reach(ctx, attempt)
	}
	c, err := reach()
	for logins := 1; logins < maxLogins && errors.Is(err, errLoginOutdated); logins++ {
		d.renew.Store(true)
		c, err = reach()
	}
	// A host that refuses SSH is up. A link that was up before is retried by its caller.
	if firstLink := d.lastMet.Load() == nil; d.mayBeBusy.Swap(false) && firstLink && sshRefused(err) {
		c, err = d.callBusy(ctx, err)
	}
	if err == nil {
		if err := d.refuseOlder(c); err != nil {
			return nil, err
		}
	}
	if p := d.pin.Load(); err == nil && p != nil {
		d.lastMet.Store(&enrol.Met{Boot: c.hello.BootID, Home: p.Home, At: time.Now()})
	}
	if err == nil && c.hello.FIPS && !d.f.cfg.Listener {
		d.warnFIPS()
	}
	return c, err
}

func (d *dialer) reach(ctx context.Context, attempt int) (*conn, error) {
	if r := d.target.Relay; r != nil {
		return d.viaRelay(ctx, r)
	}
	d.load()
	if d.target.Transient == enrol.TransientAlways || d.demoted.Load() {
		return d.transient(ctx)
	}
	if c := d.fromPool(ctx); c != nil {
		if d.outdated(c) {
			return d.upgrade(ctx, c)
		}
		return c, nil
	}
	var callErr error
	renew := d.renew.Swap(false) || d.needsLogin()
	if p := d.pin.Load(); p != nil && d.target.Way != "" && !renew {
		c, err := d.anyWay(ctx, p)
		if err == nil && d.outdated(c) {
			return d.upgrade(ctx, c)
		}
		needsLogin := errors.Is(err, session.ErrNotServed)
		if err == nil || (d.target.Way == WayRelay && !needsLogin) {
			return c, err
		}
		callErr = err
	}
	if p := d.pin.Load(); p != nil && p.Address != "" && !renew && d.sameAddress(ctx) {
		c, err := d.meet(ctx, attempt)
		var failed *callFailed
		switch {
		case err == nil && !d.outdated(c):
			return c, nil
		case err == nil:
			return d.upgrade(ctx, c)
		case !errors.As(err, &failed):
			return nil, err
		}
		callErr = failed.err
		d.f.log.Info("Agent does not respond", "host", d.target.Name, "address", d.pin.Load().Address, "err", callErr)
		if attempt%sshEvery == 1 { // the first and then now and then: SSH costs more than a datagram
			return nil, &callError{callErr}
		}
	}
	if d.target.Transient == enrol.TransientAbsent {
		return d.transient(ctx)
	}
	ssh, info, err := d.bootstrap(ctx, callErr)
	if err != nil {
		return nil, err
	}
	return d.callOrBridge(ctx, ssh, info)
}

// callBusy gives an agent more time to answer. If it does not, the error is loginErr.
func (d *dialer) callBusy(ctx context.Context, loginErr error) (*conn, error) {
	c, err := d.callStarted(ctx, func() {})
	if err != nil {
		return nil, loginErr
	}
	if d.outdated(c) {
		return d.upgrade(ctx, c)
	}
	return c, nil
}

// load reads the pin, once.
func (d *dialer) load() {
	d.once.Do(func() {
		p, err := d.f.pins.load(d.key)
		if p != nil && d.to.Confined(d.target.Enrol.Listen) {
			p.Address = "" // an earlier run may have used UDP
		}
		if p != nil {
			d.loginEnds.Store(p.LoginEnds)
		}
		if d.pin.Store(p); err != nil {
			d.f.log.Warn("Cannot use the pinned key", "host", d.target.Name, "err", err)
		}
	})
}

// meet calls the pinned agent. When it does not answer for a while, and this
// is an attempt that may use SSH, SSH is tried in parallel: the first connection
// that is up is used.
func (d *dialer) meet(ctx context.Context, attempt int) (*conn, error) {
	if d.refused.Swap(false) {
		return nil, &callFailed{errRefused}
	}
	mayAsk := attempt%sshEvery != 1 && d.target.Transient == ""
	if p := d.pin.Load(); p.Way == waySSH && mayAsk && time.Since(p.Called) < retryDirectAfter {
		d.noteSlowPath() // known to be the only way: not tried every time
		return nil, &callFailed{errors.New("it did not respond earlier")}
	}
	if !mayAsk {
		c, err := d.call(ctx, callTimeout, nil)
		if err != nil {
			return nil, &callFailed{err}
		}
		return c, nil
	}
	return d.callOrLogIn(ctx, nil, func(ctx context.Context) (*conn, error) {
		ssh, info, err := d.bootstrap(ctx, errSilent)
		if err != nil {
			return nil, err
		}
		return d.callOrBridge(ctx, ssh, info)
	})
}

// callOrBridge meets an agent that SSH just spoke to: by a call, or where UDP
// does not pass, through that SSH connection, which it takes over.
func (d *dialer) callOrBridge(ctx context.Context, ssh bootstrap.Session, info bootstrap.AgentInfo) (*conn, error) {
	bridge := func(ctx context.Context) (*conn, error) { return d.bridge(ctx, ssh, info.Home) }
	var c *conn
	var err error
	p := d.pin.Load()
	switch known := p.Way == waySSH && time.Since(p.Called) < retryDirectAfter; {
	case info.Port == 0: // agent_listen is none
		c, err = bridge(ctx)
	case known:
		if c, err = bridge(ctx); err == nil || errors.Is(err, session.ErrNotServed) {
			break
		}
		fallthrough
	default:
		if c, err = d.race(ctx, d.callStarted, bridge); err != nil {
			break
		}
		if c.udp != nil {
			d.remember("")
			break
		}
		d.remember(waySSH)
		d.noteSlowPath()
	}
	switch {
	case err == nil && c.udp == nil: // it lives as long as the link
	case err == nil && info.Session && info.Started: // else it ends with whoever started it
		d.f.log.Info("Agent depends on its login session, which stays open", "host", d.target.Name)
		d.held.keep(ssh)
	default:
		_ = ssh.Close()
	}
	if errors.Is(err, session.ErrNotServed) {
		err = &agentError{fmt.Errorf("%w: %w", errLoginOutdated, err)}
	}
	return c, err
}

// markPortClosed says that nothing listens at the agent's port any more.
func (d *dialer) markPortClosed() { d.refused.Store(true) }

func (d *dialer) queue() *throttle.Queue { return &d.queued }

// end lets go of what was kept for the run.
func (d *dialer) end() {
	d.held.end()
	d.extras.end()
}

// storePin remembers what SSH vouched for. Only an SSH host key that verified
// replaces another agent's pin in silence.
func (d *dialer) storePin(info bootstrap.AgentInfo) {
	p := &pin{
		Agent: info.Agent, Address: info.DialAddress, HostKey: info.HostKey, HostKeyOK: info.HostKeyOK,
		Home: info.Home, Version: info.Version, Build: cmp.Or(info.Build, otherBuild), Enrolled: time.Now().UTC().Truncate(time.Second),
	}
	if len(info.Connection) <= maxConnection {
		p.Connection = info.Connection
	}
	p.AcceptedEnv = d.acceptedNames()
	d.noteRoute(p, info)
	old := d.pin.Load()
	if old != nil && old.Address == p.Address {
		p.Way, p.Called = old.Way, old.Called
	}
	if old != nil && old.Agent.Equal(p.Agent) {
		p.WarnedOfFIPS = old.WarnedOfFIPS
	}
	if old != nil && d.target.Enrol.Passive && old.Version == p.Version { // such a login does not tell the build
		p.Build = old.Build
	}
	if old != nil && !old.Agent.Equal(p.Agent) && !info.HostKeyOK {
		d.f.log.Warn("Agent's key changed and the SSH host key was not checked", "host", d.target.Name)
	}
	d.keepPin(p)
	if err := d.f.pins.forgetOtherPorts(d.key, p); err != nil {
		d.f.log.Warn("Cannot forget the agent's other ports", "host", d.target.Name, "err", err)
	}
}

// remember notes which way the agent was met.
func (d *dialer) remember(way string) {
	p := *d.pin.Load()
	if p.Way == way && (way == "" || time.Since(p.Called) < retryDirectAfter) {
		return
	}
	p.Way, p.Called = way, time.Now().UTC().Truncate(time.Second)
	d.keepPin(&p)
}

// warnFIPS warns of a host in FIPS mode, unless the user was told of this agent in an earlier run.
// One warning stands for all hosts of a run.
func (d *dialer) warnFIPS() {
	known := d.pin.Load()
	if known != nil && known.WarnedOfFIPS {
		return
	}
	d.f.fips.Do(func() {
		d.f.warn(d.target.Name + " is in FIPS mode, but the agent's cryptography is not FIPS-validated and ignores the host's crypto policy. " +
			"Set volant_agent to none for hosts that must use only validated cryptography. Other hosts in this run may also be affected.")
	})
	if known != nil {
		p := *known
		p.WarnedOfFIPS = true
		d.keepPin(&p)
	}
}

func (d *dialer) keepPin(p *pin) {
	d.pin.Store(p)
	d.noteRouted(p.Agent)
	if err := d.f.pins.save(d.key, p); err != nil {
		d.f.log.Warn("Cannot save the pinned key", "host", d.target.Name, "err", err)
	}
}

// localBuilder makes the link to the session inside this process.
type localBuilder struct{ f *Fleet }

func (b localBuilder) build(ctx context.Context, _ int) (*conn, error) {
	begin := time.Now()
	conn, err := b.f.cfg.Local(ctx)
	if err != nil {
		return nil, err
	}
	c, err := b.f.handshake(ctx, conn, "", nil)
	if err != nil {
		_ = conn.Close(session.CodeProtocol, err.Error())
		return nil, err
	}
	b.f.cfg.Metrics.Connected("local", "ok", time.Since(begin))
	return c, nil
}

func (localBuilder) redialInParallel(context.Context, *conn, func() bool) (*conn, error) {
	return nil, errSilent
}
func (localBuilder) end()                   {}
func (localBuilder) markPortClosed()        {}
func (localBuilder) queue() *throttle.Queue { return &neverQueued }

// neverQueued is the queue of a link without logins.
var neverQueued throttle.Queue
