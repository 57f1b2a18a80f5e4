package fleet

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"volant/bootstrap"
	"volant/wire"
)

// forwardAgainAfter is how long after a failure a host is asked again to take a forward.
const forwardAgainAfter = time.Minute

// x11Forward stands for the X11 forward among the ports of a heldSession.
const x11Forward = "forwardx11"

// heldSession is an SSH session that forwards the user's ssh-agent, or else ports. It is held for
// the run, as ssh holds one for a task.
type heldSession struct {
	agent string   // see bootstrap.Extras
	ports []string // the same

	epoch   hostEpoch
	closer  io.Closer // nil: it is not open
	gone    <-chan struct{}
	socket  string // of the ssh-agent, on the host
	display string // DISPLAY, on the host
	failed  time.Time
}

// isOpen reports whether the session works. It closes one that has ended, and one from another
// epoch: after a power cut, ssh takes long to notice that its peer is gone.
func (s *heldSession) isOpen(now hostEpoch) bool {
	if s.epoch != now {
		s.close()
		s.epoch, s.failed = now, time.Time{}
	}
	select {
	case <-s.gone:
		s.close()
	default:
	}
	return s.closer != nil
}

func (s *heldSession) close() {
	if s.closer != nil {
		_ = s.closer.Close() // the connection may be dead already
	}
	s.closer, s.gone, s.socket, s.display = nil, nil, "", ""
}

// session returns the session that includes these forwards. It replaces those that hold only some
// of the ports, which could not be bound twice. loginMu is held.
func (x *extras) session(agent string, ports []string) *heldSession {
	for _, s := range x.sessions {
		if s.agent == agent && includes(s.ports, ports) {
			return s
		}
	}
	x.sessions = slices.DeleteFunc(x.sessions, func(s *heldSession) bool {
		replaced := s.agent == agent && includes(ports, s.ports)
		if replaced {
			s.close()
		}
		return replaced
	})
	s := &heldSession{agent: agent, ports: ports}
	x.sessions = append(x.sessions, s)
	return s
}

func includes(all, some []string) bool {
	return !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(all, s) })
}

// end closes the sessions.
func (x *extras) end() {
	x.loginMu.Lock()
	defer x.loginMu.Unlock()
	for _, s := range x.sessions {
		s.close()
	}
	x.over = true
}

// forwardPorts sets up the port forwards unless they are up, and returns the DISPLAY of their
// session. It logs in for X11 alone only if needsDisplay is set. As with ssh, a forward that cannot
// be set up is an error only with ExitOnForwardFailure.
func (l *extrasLink) forwardPorts(ctx context.Context, needsDisplay bool) (display string, err error) {
	wanted, hasPorts := l.wants.Ports, len(l.wants.Ports) > 0
	if l.wants.X11 {
		wanted = append(slices.Clip(wanted), x11Forward)
	}
	if !hasPorts && (!l.wants.X11 || !needsDisplay) {
		return "", nil
	}
	x := &l.d.extras
	x.loginMu.Lock()
	defer x.loginMu.Unlock()
	s := x.session("", wanted)
	if s.isOpen(l.epoch()) || x.over || time.Since(s.failed) < forwardAgainAfter {
		return s.display, nil
	}

	release, err := l.d.acquireLogin(ctx)
	if err != nil {
		return "", context.Cause(ctx)
	}
	defer release()
	o := l.ssh
	o.Shared = l.f.shared
	o.ExtraArgs += " -a"
	ports, err := bootstrap.HoldPorts(ctx, o)
	if err == nil {
		s.closer, s.gone, s.ports, s.display = ports, ports.Gone(), wanted, ports.Display
		return s.display, nil
	}
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	e, ok := errors.AsType[*bootstrap.Error](err)
	if hasPorts && (l.wants.PortsRequired || (ok && e.Kind == bootstrap.KindConfig)) {
		return "", &Unreachable{Host: l.name, Err: err}
	}
	s.failed = time.Now()
	missing := "port forwards"
	if !hasPorts {
		missing = "X11 display"
	}
	l.f.warn("Tasks on " + l.name + " have no " + missing + ": " + err.Error())
	return "", nil
}

// agentSocket returns the socket of the user's ssh-agent on the host, or "" for none. It logs in
// for that only if needed is set.
func (l *extrasLink) agentSocket(ctx context.Context, needed bool) string {
	if l.wants.Agent == "" {
		return ""
	}
	x := &l.d.extras
	x.loginMu.Lock()
	defer x.loginMu.Unlock()
	s := x.session(l.wants.Agent, nil)
	if s.isOpen(l.epoch()) || !needed || x.over || time.Since(s.failed) < forwardAgainAfter {
		return s.socket
	}

	err := l.logIn(ctx, func(ssh bootstrap.Session) error {
		f, ok := ssh.(bootstrap.Forwarder)
		if !ok {
			return ssh.Close()
		}
		socket, gone, err := f.Forward(ctx)
		if err != nil {
			_ = ssh.Close()
			return err
		}
		s.closer, s.gone, s.socket = ssh, gone, socket
		return nil
	})
	if err != nil && ctx.Err() == nil {
		s.failed = time.Now()
		l.f.warn("Tasks on " + l.name + " have no ssh-agent: " + err.Error())
	}
	return s.socket
}

// agentUsers are the natives that run programs of anybody's choice, or report the environment.
var agentUsers = map[string]bool{"command": true, "shell": true, "raw": true, "git": true, "pip": true, "setup": true}

// usesAgent reports whether a sub-task may use an ssh-agent or a display. Most natives never would,
// which spares them the login. The become command itself may authenticate with the agent.
func usesAgent(t *wire.Task) bool {
	return t.Become != nil || !t.Native || agentUsers[t.Module[strings.LastIndexByte(t.Module, '.')+1:]]
}
