package cluster

import (
	"time"

	"volant/controller/server/model"
)

const (
	// graceAfterGap replaces the lease timeout for servers that have sent no heartbeat since the observer itself
	// lost the database. They may need longer to reconnect.
	graceAfterGap = 20 * time.Second
	// maxGap is the longest time between two observations that count as continuous.
	maxGap = 3500 * time.Millisecond
)

// detector finds silent servers. It counts only time in which the observer could write its own
// heartbeats, so an outage of the database expires no lease. The zero value is ready.
type detector struct {
	last    time.Duration // of the observation before
	watched map[string]watched
}

type watched struct {
	seen     time.Time // its last heartbeat; only compared for equality
	deadline time.Duration
}

// silent takes an observation and returns the servers whose leases are to expire.
func (d *detector) silent(list []model.Server, now time.Duration) (out []model.Server) {
	before, allowed := d.watched, model.LeaseTimeout
	if before == nil || now-d.last > maxGap {
		before, allowed = nil, graceAfterGap
	}
	d.last, d.watched = now, map[string]watched{}
	for _, s := range list {
		w, known := before[s.ID]
		if !known || !w.seen.Equal(s.Seen) {
			w = watched{s.Seen, now + allowed}
			if s.Responsive() { // it has connected again
				w.deadline = now + model.LeaseTimeout
			}
		}
		d.watched[s.ID] = w
		if s.HasLease() && now >= w.deadline {
			out = append(out, s)
		}
	}
	return out
}
