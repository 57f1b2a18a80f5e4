package fleet

import (
	"context"
	"maps"
	"slices"
	"sync"

	"volant/bootstrap"
	"volant/wire"
)

// acceptedEnv tells which variables of SendEnv and SetEnv a host accepts. Each login that reaches
// the agent finds that out, and the pin keeps it for later runs. It stays true for as long as they
// need no login, because the agent demands one when the settings of sshd or PAM change.
type acceptedEnv struct {
	mu    sync.Mutex      // guards names
	names map[string]bool // nil: those of the pin; the map is never modified
}

// acceptedNames returns what is known of the names. The caller must not modify it.
func (d *dialer) acceptedNames() map[string]bool {
	a := &d.extras.accepted
	a.mu.Lock()
	defer a.mu.Unlock()
	if p := d.pin.Load(); a.names == nil && p != nil {
		return p.AcceptedEnv
	}
	return a.names
}

func (d *dialer) setAcceptedNames(names map[string]bool) {
	a := &d.extras.accepted
	a.mu.Lock()
	defer a.mu.Unlock()
	a.names = names
}

// probeEnv replaces what is known with the answer of a new login.
func (d *dialer) probeEnv(ctx context.Context, ssh bootstrap.Session) {
	names := map[string]bool{}
	if p, ok := ssh.(bootstrap.EnvProber); ok {
		found, _ := p.AcceptedEnv(ctx) // acceptedVariables tries again, and reports a failure
		maps.Copy(names, found)
	}
	d.setAcceptedNames(names)
}

// acceptedVariables returns the variables of l that the host accepts. It logs in if one was never
// offered to the host. The caller must not modify the result.
func (l *extrasLink) acceptedVariables(ctx context.Context) []wire.EnvVar {
	names := l.d.acceptedNames()
	if l.lacksNames(names) && l.mayProbe() {
		names = l.probeNewNames(ctx)
	}
	refused := func(v wire.EnvVar) bool { return !names[v.Name] }
	if !slices.ContainsFunc(l.wants.Env, refused) {
		return l.wants.Env
	}
	var accepted []wire.EnvVar
	for _, v := range l.wants.Env {
		if !refused(v) {
			accepted = append(accepted, v)
		}
	}
	return accepted
}

func (l *extrasLink) lacksNames(names map[string]bool) bool {
	return slices.ContainsFunc(l.wants.Env, func(v wire.EnvVar) bool {
		_, known := names[v.Name]
		return !known
	})
}

// mayProbe reports whether SSH is expected to reach the host. It need not if the agent calls a
// server, or was introduced in another way.
func (l *extrasLink) mayProbe() bool {
	p := l.d.pin.Load()
	return l.d.target.Way != WayRelay && (p == nil || p.Resolved)
}

// probeNewNames adds the variables of l to what is known, and returns that.
func (l *extrasLink) probeNewNames(ctx context.Context) map[string]bool {
	d := l.d
	d.extras.loginMu.Lock()
	defer d.extras.loginMu.Unlock()
	if names := d.acceptedNames(); !l.lacksNames(names) {
		return names
	}
	var found map[string]bool
	err := l.logIn(ctx, func(ssh bootstrap.Session) (err error) {
		defer ssh.Close() //nolint:errcheck // the answer tells the result
		if p, ok := ssh.(bootstrap.EnvProber); ok {
			found, err = p.AcceptedEnv(ctx)
		}
		return err
	})
	if ctx.Err() != nil {
		return d.acceptedNames()
	}

	names := map[string]bool{}
	for _, v := range l.wants.Env { // a failure is not repeated for each task
		names[v.Name] = false
	}
	maps.Copy(names, d.acceptedNames())
	maps.Copy(names, found)
	d.setAcceptedNames(names)
	if err != nil {
		l.f.warn("Tasks on " + l.name + " may lack variables of SendEnv and SetEnv: " + err.Error())
	} else if old := d.pin.Load(); old != nil {
		p := *old
		p.AcceptedEnv = names
		d.keepPin(&p)
	}
	return names
}
