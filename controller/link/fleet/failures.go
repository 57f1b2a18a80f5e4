package fleet

import (
	"errors"
	"strings"
	"time"

	"volant/bootstrap"
	"volant/wire/session"
)

// probeEvery is how often the agent's port is tried on a host that refuses connections. Its
// kernel reports a closed UDP port only once a second, which each loop item or poll would wait for.
const probeEvery = 10 * time.Second

// failures are what the attempts to restore a lost link have shown.
type failures struct {
	first     time.Time // when the first one failed
	probed    time.Time // see justRefused
	agentGone bool      // the agent's port was closed
	sshClosed bool      // the last login was refused
	hostDown  bool      // a login got no answer: the host may be rebooting
	other     error     // of the last attempt that did more than call the agent
}

func (f *failures) add(err error) {
	if f.first.IsZero() {
		f.first = time.Now()
	}
	if _, onlyCalled := errors.AsType[*callError](err); !onlyCalled {
		f.other = err
	}
	f.agentGone = f.agentGone || errors.Is(err, errRefused)
	if e, ok := errors.AsType[*bootstrap.Error](err); ok {
		text := strings.ToLower(e.Msg) // OpenSSH and jump hosts give only a message
		f.sshClosed = sshRefused(err)
		f.hostDown = f.hostDown || e.Kind == bootstrap.KindTimeout || strings.Contains(text, "no route to host") || strings.Contains(text, "unreachable")
	}
}

// cause returns the error to report after a last attempt that failed with err. Not every attempt
// uses SSH, and UDP must not get the blame for a host that is down.
func (l *hostLink) cause(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, onlyCalled := errors.AsType[*callError](err); onlyCalled && l.failures.other != nil {
		return l.failures.other
	}
	return err
}

// sshRefused reports whether a login failed because the host refused the connection.
func sshRefused(err error) bool {
	e, ok := errors.AsType[*bootstrap.Error](err)
	return ok && e.Kind == bootstrap.KindConnect && strings.Contains(strings.ToLower(e.Msg), "connection refused")
}

// agentRefused reports whether a call got an answer that waiting does not change.
func agentRefused(err error) bool {
	otherAgent := errors.Is(err, session.ErrPin) || errors.As(err, new(*versionError))
	return otherAgent || errors.Is(err, errRefused) || errors.Is(err, session.ErrNotServed)
}

// justRefused reports whether the next attempt may skip the agent's port. If not, it counts as tried.
func (f *failures) justRefused() bool {
	if f.agentGone && f.sshClosed && time.Since(f.probed) < probeEvery {
		return true
	}
	f.probed = time.Now()
	return false
}

// expired reports whether to give up after an attempt that failed with err, and else the longest
// pause before the next one. The window is that of the outage, not of the caller, so after it each
// task or item makes one attempt, as with ansible-core. It is shorter for a host that has refused
// connections all along, unless the agent may still be running a sub-task that was sent.
func (l *hostLink) expired(err error, since time.Time, sent bool) (over bool, longestPause time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := &l.failures
	if !sent && !f.first.IsZero() && f.first.Before(since) {
		since = f.first
	}
	if l.refusedFor > 0 && f.sshClosed && !f.hostDown && (!sent || f.agentGone || l.lastHello.Transient) {
		return time.Since(since) > l.window || time.Since(since) > l.refusedFor && errors.As(err, new(*bootstrap.Error)), time.Second
	}
	return time.Since(since) > l.window, 5 * time.Second
}
