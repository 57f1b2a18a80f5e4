package fleet

import (
	"cmp"
	"time"

	"volant/bootstrap"
)

// loginEnds returns when the credentials of a login end by this controller's clock, in Unix
// seconds, or zero if they do not. Only the host knows the expiry-time of a key.
func loginEnds(info bootstrap.AgentInfo) int64 {
	if info.LoginLeft <= 0 {
		return info.LoginEnds
	}
	onHost := cmp.Or(info.Answered, time.Now()).Add(info.LoginLeft).Unix()
	return min(onHost, cmp.Or(info.LoginEnds, onHost))
}

// ResetExpired makes the links log in again whose credential has ended. It is for a caller that
// starts another run on the same links. As in any run, a ControlMaster may stand in for the login.
func (f *Fleet) ResetExpired() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, l := range f.links {
		if d, remote := l.build.(*dialer); remote && d.expired() {
			l.mu.Lock()
			l.resetAt = f.resets.last.Add(1)
			l.mu.Unlock()
		}
	}
}

// expired reports whether the credential of the last login has ended.
func (d *dialer) expired() bool {
	ends := d.loginEnds.Load()
	return ends != 0 && time.Now().Unix() >= ends
}
