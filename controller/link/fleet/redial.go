package fleet

import (
	"context"
	"fmt"

	"volant/bootstrap/enrol"
)

// redialInParallel connects to the agent again while its connection old is suspected to be dead;
// suspected tells whether it still is. If old depends on UDP and a call gets no answer, it also
// goes through SSH. That way is not remembered, since the cut may be brief.
func (d *dialer) redialInParallel(ctx context.Context, old *conn, suspected func() bool) (c *conn, err error) {
	d.load()
	if p := d.pin.Load(); p == nil || p.Address == "" || d.target.Transient == enrol.TransientAlways {
		return nil, errSilent
	}
	if !old.overUDP() || old.loginFailed.Load() {
		c, err = d.call(ctx, callTimeout, suspected)
	} else {
		c, err = d.callOrLogIn(ctx, suspected, func(ctx context.Context) (*conn, error) {
			c, err := d.bridgeAgain(ctx, suspected)
			old.loginFailed.Store(err != nil && ctx.Err() == nil && suspected())
			return c, err
		})
	}
	if err != nil {
		return nil, err
	}
	if err := d.refuseOlder(c); err != nil {
		return nil, err
	}
	return c, nil
}

// bridgeAgain reaches the pinned agent through a new login. It does not enroll, which could replace
// an agent that is running the sub-task.
func (d *dialer) bridgeAgain(ctx context.Context, suspected func() bool) (*conn, error) {
	ctx, release, err := d.takePlace(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	if !suspected() {
		return nil, errAnswered
	}
	ssh, err := d.login(ctx)
	if err != nil {
		return nil, err
	}
	c, err := d.bridge(ctx, ssh, d.pin.Load().Home)
	if err != nil {
		_ = ssh.Close()
		return nil, err
	}
	d.noteSlowPath()
	return c, nil
}

// callOrLogIn calls the pinned agent, and runs logIn in parallel if that gets no answer for a
// while. A call that fails is a *callFailed. A stall of this process is not held against the agent:
// every host that was being called would get a login.
func (d *dialer) callOrLogIn(ctx context.Context, suspected func() bool, logIn func(context.Context) (*conn, error)) (*conn, error) {
	stalls := d.f.overload.stalls.Load()
	return d.race(ctx, func(ctx context.Context, began func()) (*conn, error) {
		c, err := d.callNow(ctx, dialTimeout, suspected, began)
		if err != nil && !agentRefused(err) && ctx.Err() == nil && d.f.overload.stalledSince(stalls) {
			c, err = d.callNow(ctx, dialTimeout, suspected, began)
		}
		if err != nil {
			d.mayBeBusy.Store(suspected == nil && !agentRefused(err))
			return nil, &callFailed{err}
		}
		return c, nil
	}, func(ctx context.Context) (*conn, error) {
		if err := d.f.overload.settle(ctx, stalls, d.f.headStart()); err != nil {
			return nil, err
		}
		return logIn(ctx)
	})
}

// noteSlowPath tells a verbose run that UDP does not reach a host. That is no warning, since it is
// what a firewall does by default.
func (d *dialer) noteSlowPath() {
	address := d.pin.Load().Address
	d.f.log.Info("Agent is reached through SSH", "host", d.target.Name, "address", address)
	if tell := d.target.SSH.Told; tell != nil {
		tell(fmt.Sprintf("<%s> AGENT: The agent does not respond on UDP %s, so it is reached through SSH", d.target.Name, address))
	}
}
