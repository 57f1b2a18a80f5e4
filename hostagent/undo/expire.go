package undo

import "time"

const (
	// Runs are reported as expired, instead of unknown, within these bounds.
	markersFor = 90 * 24 * time.Hour
	maxMarkers = 2000
	// expireEvery bounds the wait for the next expiry, as the clock may be set and other processes add runs.
	expireEvery = 6 * time.Hour
)

// Expire removes the runs that are older than their maximum age. It returns the time until the
// next one is, and whether the store has any left.
func (s *Store) Expire() (next time.Duration, more bool) {
	d, err := s.openDir(false)
	if err != nil {
		return 0, false
	}
	defer d.close()
	defer d.lock()()
	for _, r := range d.runs() {
		maxAge, _ := d.limits(r)
		left := maxAge - time.Since(r.modified)
		if left <= 0 {
			if d.expire(r) {
				continue
			}
			left = time.Hour
		}
		if !more || left < next {
			next, more = left, true
		}
	}
	for _, suffix := range []string{expiredSuffix, incompleteSuffix, rolloutSuffix, dueSuffix, journalSuffix, openSuffix} {
		markers := d.list(suffix)
		for i, m := range markers {
			if (time.Since(m.modified) > markersFor || len(markers)-i > maxMarkers) && !d.has(m.name+logSuffix) {
				_ = d.remove(m.name + suffix)
			}
		}
	}
	d.pruneRequirements()
	return next, more
}

// expireIn schedules Expire, unless it is due earlier.
func (s *Store) expireIn(wait time.Duration) {
	wait = min(wait, expireEvery)
	at := time.Now().Add(wait)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.expiry != nil && s.expiryAt.Before(at) {
		return
	}
	if s.expiry != nil {
		s.expiry.Stop()
	}
	s.expiryAt, s.expiry = at, time.AfterFunc(wait, func() {
		s.mu.Lock()
		s.expiry = nil
		s.mu.Unlock()
		if next, more := s.Expire(); more {
			s.expireIn(next)
		}
	})
}
