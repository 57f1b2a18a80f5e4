package fleet

import (
	"context"
	"slices"
	"sync"

	"volant/bootstrap"
	"volant/wire"
)

// extras provides the bootstrap.Extras of one link. Its zero value is ready.
type extras struct {
	mu    sync.Mutex // guards views
	views []extrasView

	loginMu  sync.Mutex // guards what follows; held during a login
	sessions []*heldSession
	over     bool

	accepted acceptedEnv
}

// extrasView is the link for tasks with certain options. A play or a task may have other
// arguments for ssh than the one that made the link.
type extrasView struct {
	options [7]string
	reset   uint64 // see hostEpoch
	link    Link
}

// hostEpoch changes when a host has rebooted or its connection was reset. Either ends the sessions
// of ssh.
type hostEpoch struct {
	boot  string
	reset uint64
}

// epoch returns that of the last connection.
func (l *hostLink) epoch() (e hostEpoch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lastHello != nil {
		e.boot = l.lastHello.BootID
	}
	e.reset = l.loggedInAt
	return e
}

// withExtras returns l for the tasks of t.
func (d *dialer) withExtras(ctx context.Context, l *hostLink, t *Target) Link {
	if t.Relay != nil {
		return l
	}
	o, x, reset := &t.SSH, &d.extras, l.epoch().reset
	options := [...]string{o.SSHArgs, o.CommonArgs, o.ExtraArgs, o.Executable, o.Password, o.PrivateKeyFile, o.PrivateKey}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.views = slices.DeleteFunc(x.views, func(v extrasView) bool { return v.reset != reset })
	for _, v := range x.views {
		if v.options == options {
			return v.link
		}
	}

	var link Link = l
	if wants := d.f.shared.Extras(ctx, *o); wants.Agent != "" || wants.X11 || len(wants.Env) > 0 || len(wants.Ports) > 0 {
		link = &extrasLink{hostLink: l, d: d, ssh: *o, wants: wants}
	}
	if ctx.Err() == nil { // otherwise ssh may not have answered
		x.views = append(x.views, extrasView{options, reset, link})
	}
	return link
}

// extrasLink is a link whose sub-tasks get bootstrap.Extras.
type extrasLink struct {
	*hostLink
	d     *dialer
	ssh   bootstrap.Options
	wants bootstrap.Extras
}

// Run implements Link.
func (l *extrasLink) Run(ctx context.Context, r *Request) (*Answer, error) {
	// Undo may be what repairs sshd.
	display, err := l.forwardPorts(ctx, usesAgent(&r.Task))
	if err != nil && r.Task.UndoRequest == nil {
		return nil, err
	}
	defer func() { r.Task.Login = nil }() // a request that is made again may be stored for reading ahead
	r.Task.Login = l.acceptedVariables(ctx)
	if socket := l.agentSocket(ctx, usesAgent(&r.Task)); socket != "" {
		r.Task.Login = append(slices.Clip(r.Task.Login), wire.EnvVar{Name: "SSH_AUTH_SOCK", Value: socket})
	}
	if display != "" && l.wants.X11 {
		r.Task.Login = append(slices.Clip(r.Task.Login), wire.EnvVar{Name: "DISPLAY", Value: display})
	}
	return l.hostLink.Run(ctx, r)
}

// logIn makes a login with the options of l, and passes it to use, which must close or keep it.
func (l *extrasLink) logIn(ctx context.Context, use func(bootstrap.Session) error) error {
	release, err := l.d.acquireLogin(ctx)
	if err != nil {
		return err
	}
	defer release()
	ssh, err := l.f.cfg.Dial(ctx, l.ssh)
	if err != nil {
		return err
	}
	return use(ssh)
}
