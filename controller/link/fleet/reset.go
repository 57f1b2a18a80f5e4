package fleet

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"volant/bootstrap"
	"volant/bootstrap/enrol"
	"volant/wire"
	"volant/wire/session"
)

// resets orders the resets of a run. A login satisfies those that came before it began.
type resets struct {
	last atomic.Uint64 // the number of the latest one
	// byHost has the latest number of each inventory name. A play may change the port or the user
	// after a reset, and the link to that destination must log in too.
	byHost sync.Map
}

func (r *resets) of(host string) uint64 {
	if r.last.Load() == 0 {
		return 0
	}
	v, _ := r.byHost.Load(host)
	n, _ := v.(uint64)
	return n
}

// Reset makes Link fail for t until a new login has succeeded, which also renews the groups, limits
// and environment of tasks. An agent that is only reached through the relay opens a new connection
// to its server instead. Reset does not connect, and sub-tasks that are under way continue.
func (f *Fleet) Reset(ctx context.Context, t Target) {
	l := f.linkTo(ctx, &t)
	n, wasDue := l.requireLogin()
	f.resets.byHost.Store(t.Name, n)
	f.shared.ForgetDestinations()
	if c := l.current(); c != nil && !wasDue {
		c.reset(ctx) // no task may follow, and a kept become worker must end even so
	}
}

// requireLogin returns the number of a new reset of l, and whether a login was already due.
func (l *hostLink) requireLogin() (n uint64, wasDue bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	wasDue = l.resetAt > l.loggedInAt
	l.resetAt = l.f.resets.last.Add(1)
	l.unsharedAt = l.resetAt
	return l.resetAt, wasDue
}

// connect returns the connection for a task on t. After a reset, it makes one attempt to log in and
// fails with it, as ssh does, although the agent may still answer.
func (l *hostLink) connect(ctx context.Context, t *Target) (*conn, error) {
	ofHost := l.f.resets.of(t.Name)
	l.mu.Lock()
	due := max(ofHost, l.resetAt)
	if l.loggedInAt < due && t.onlyRelayed() {
		l.mu.Unlock()
		return l.redial(ctx, due)
	}
	for excused := 0; l.loggedInAt < due; l.mu.Lock() {
		o := t.SSH
		o.Unshared = l.loggedInAt < max(ofHost, l.unsharedAt)
		if l.attempt == nil && !l.startLogin(o) {
			l.mu.Unlock()
			return nil, &Unreachable{Host: l.name, Err: errOver}
		}
		a := l.attempt
		l.mu.Unlock()
		if err := l.waitFor(ctx, a); err != nil {
			return nil, err
		}
		if a.err == nil || a.satisfies < due {
			continue
		}
		if excused++; excused > maxExcused || !l.failedFromOverload(a) {
			return nil, &Unreachable{Host: l.name, Err: a.err}
		}
	}
	l.mu.Unlock()
	return l.get(ctx, time.Now())
}

// onlyRelayed reports whether the agent's connection to its server takes the place of SSH.
func (t *Target) onlyRelayed() bool {
	return t.Relay != nil || (t.Way == WayRelay && t.Transient != enrol.TransientAlways)
}

// redialTimeout bounds the test of an outbound agent, which may try several servers.
const redialTimeout = time.Minute

// redial satisfies the resets up to due for an outbound agent. A new link would prove nothing: it
// uses the agent's open connection to the server, which outlives a broken firewall or resolver.
func (l *hostLink) redial(ctx context.Context, due uint64) (*conn, error) {
	c, err := l.get(ctx, time.Time{})
	if err != nil || c.hello.Transient { // a check run has started it over SSH, and it has no server
		return c, err
	}
	_, release, err := waitInLine(ctx, l.f.ssh, l.build.queue())
	if err != nil {
		return nil, err
	}
	defer release()

	asking, cancel := context.WithTimeout(ctx, redialTimeout)
	defer cancel()
	reply, err := AskLockout(asking, l.Run, &wire.LockoutRequest{Op: wire.LockoutRedial})
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case errors.As(err, new(*Unreachable)):
		return nil, err
	case err != nil:
		return nil, &Unreachable{Host: l.name, Err: &relayError{err: err}}
	case reply.Error != "":
		return nil, &Unreachable{Host: l.name, Err: &relayError{err: errors.New(printable(reply.Error))}}
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.loggedInAt = max(l.loggedInAt, due)
	return c, nil
}

// startLogin begins an attempt that must log in with o. The present connection stays up until that
// has succeeded, because other inventory names may have sub-tasks on it. l.mu is held.
func (l *hostLink) startLogin(o bootstrap.Options) bool {
	a := &attempt{done: make(chan struct{}), began: time.Now(), parallel: true, satisfies: l.f.resets.last.Load()}
	old := l.conn
	started := l.f.spawn(func() { // ends with the attempt, bounded by f.ctx
		l.try(withNewLogin(l.f.ctx, o), a, 0, 0)
		if a.err == nil && old != nil {
			_ = old.quic.Close(session.CodeReconnect, "reset")
		}
	})
	if started {
		l.attempt = a
	}
	return started
}

type newLoginKey struct{}

// withNewLogin returns the context of an attempt for which only a login with o counts.
func withNewLogin(ctx context.Context, o bootstrap.Options) context.Context {
	return context.WithValue(ctx, newLoginKey{}, &o)
}

// newLogin returns the options of withNewLogin, or nil for other attempts.
func newLogin(ctx context.Context) *bootstrap.Options {
	o, _ := ctx.Value(newLoginKey{}).(*bootstrap.Options)
	return o
}

// unshared returns options with which no ControlMaster stands in for the login.
func unshared(o bootstrap.Options) bootstrap.Options {
	o.Unshared = true
	return o
}

// loginOptions returns the options of the next login. A play that replaces a key or password and
// then resets the connection has made those of the link's first task invalid.
func (d *dialer) loginOptions(ctx context.Context) bootstrap.Options {
	if o := newLogin(ctx); o != nil {
		return *o
	}
	if o := d.proven.Load(); o != nil {
		return *o
	}
	return d.target.SSH
}

// logInAgain builds the connection of an attempt with a newLogin.
func (d *dialer) logInAgain(ctx context.Context, o bootstrap.Options) (c *conn, err error) {
	d.load()
	d.refused.Store(false)
	if d.target.Transient != "" || d.demoted.Load() {
		c, err = d.transient(ctx)
	} else {
		d.renew.Store(false)
		ssh, info, loginErr := d.bootstrap(ctx, nil)
		if loginErr != nil {
			return nil, loginErr
		}
		c, err = d.callOrBridge(ctx, ssh, info)
	}
	if err != nil {
		return nil, err
	}

	c.reset(ctx)                     // warm processes have the groups and environment of an earlier login
	o.Timeout = d.target.SSH.Timeout // the connect_timeout of a reboot ends with that task
	d.proven.Store(&o)
	return c, nil
}
