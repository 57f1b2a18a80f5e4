package fleet

import (
	"cmp"
	"context"
	"encoding/hex"

	"volant/bootstrap"
)

// linkKey names a link and its pin: ten aliases of a machine share one. Hosts with the same
// address that ssh reaches by different routes do not.
type linkKey struct {
	host  string
	port  int
	user  string
	route string // see bootstrap.Destination
}

// keyOf returns the key of the link that leads to t now.
func keyOf(ctx context.Context, shared *bootstrap.Shared, t *Target) (linkKey, bootstrap.Destination) {
	var to bootstrap.Destination
	if t.Relay != nil {
		to.Route = hex.EncodeToString(t.Relay.Agent)
	} else {
		to = shared.Destination(ctx, t.SSH)
	}
	return linkKey{t.SSH.Host, t.SSH.Port, cmp.Or(t.SSH.User, t.SSH.LocalUser), to.Route}, to
}

// needsLogin reports whether only a login can confirm that the pinned agent is the right one,
// and that this controller may still use it.
func (d *dialer) needsLogin() bool {
	p := d.pin.Load()
	return d.target.Way == "" && d.lastMet.Load() == nil && (d.to.Opaque || d.f.cfg.NoFastPaths || (p != nil && p.singleUse()))
}

// noteRoute completes a new pin with what its login showed of the route.
func (d *dialer) noteRoute(p *pin, info bootstrap.AgentInfo) {
	p.LoginEnds = loginEnds(info)
	d.loginEnds.Store(p.LoginEnds)
	p.Resolved, p.Elsewhere = true, !d.to.Opaque && info.Route != d.key.route
	if old := d.pin.Load(); p.Elsewhere && d.lastMet.Load() != nil && old != nil && !old.Elsewhere {
		d.strayed.Store(true)
	}
	if d.key.route == "" {
		return
	}
	// Earlier releases filed this agent under the key without a route, which may mean another machine.
	bare := linkKey{host: d.key.host, port: d.key.port, user: d.key.user}
	if old, _ := d.f.pins.load(bare); old != nil && !old.Resolved && old.Agent.Equal(p.Agent) {
		if err := d.f.pins.remove(bare); err != nil {
			d.f.log.Warn("Cannot remove an outdated pinned key", "host", d.target.Name, "err", err)
		}
	}
}

// neverUp reports whether l has only failed so far, with other credentials than those of t.
func (l *hostLink) neverUp(t *Target) bool {
	d, remote := l.build.(*dialer)
	if !remote {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lastHello == nil && l.attempt == nil && (credentials(&d.target.SSH) != credentials(&t.SSH) || rootLogin(&d.target) != rootLogin(t))
}

// rootLogin is what decides whether root can install the agent.
func rootLogin(t *Target) [2]string {
	if b := t.Enrol.AsRoot; b != nil {
		return [2]string{b.Method, b.Password}
	}
	return [2]string{}
}

// credentials is what decides whether a login to a destination succeeds.
func credentials(o *bootstrap.Options) [10]any {
	return [...]any{o.Password, o.PrivateKeyFile, o.PrivateKey, o.Passphrase, o.SSHArgs, o.CommonArgs, o.ExtraArgs, o.NoHostKeyCheck, o.Timeout, o.Retries}
}
