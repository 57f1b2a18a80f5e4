package fleet

import "time"

// ResetExpired makes the links log in again whose certificate has ended since their login. It is
// for a caller that starts another run on the same links.
func (f *Fleet) ResetExpired() {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now().Unix()
	for _, l := range f.links {
		d, remote := l.build.(*dialer)
		if !remote {
			continue
		}
		if p := d.pin.Load(); p != nil && p.Enrolled.Unix() < p.LoginEnds && p.LoginEnds <= now {
			l.requireLogin()
		}
	}
}
