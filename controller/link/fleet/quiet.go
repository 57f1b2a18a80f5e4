package fleet

import (
	"time"

	"volant/wire"
)

// Nothing is sent while a sub-task runs, so a link that a firewall cuts then would look like one
// with a slow sub-task. A link over UDP that is quiet gets a Ping, and is suspected without a Pong.
const (
	quietAfter = 400 * time.Millisecond
	// quietPerLink stretches that time, so that a run sends at most a thousand such Pings a second.
	quietPerLink = time.Millisecond
	// The links are looked at every watchEvery, or less often in a fleet of thousands.
	watchEvery   = 250 * time.Millisecond
	watchPerHost = 100 * time.Microsecond
)

// progress changes only while a connection works in both directions. Packets do not show that: an
// agent whose firewall drops what comes in keeps repeating its last one.
type progress struct {
	pongs uint64
	// rtt changes with acknowledgements, which also come while a transfer holds up the Pong.
	rtt time.Duration
	// frames are counted for a mux, which has no acknowledgements or repetitions.
	frames uint64
}

func (c *conn) progress() progress {
	p := progress{pongs: c.pongs.Load(), rtt: c.quic.RTT()}
	if received, sent := c.quic.Packets(); sent == 0 {
		p.frames = received
	}
	return p
}

// worksSince reports whether the connection has worked since it was at p.
func (c *conn) worksSince(p progress) bool { return c.progress() != p }

// quiet is the state of checkQuiet. Only the fleet's watch uses it.
type quiet struct {
	at     progress
	since  time.Time // when the connection was there, or the Ping was sent; zero: nothing runs
	pinged bool
}

// watch probes links that have sub-tasks under way and drops the silent ones.
func (f *Fleet) watch() {
	var links []*hostLink
	active := 0
	for {
		every := min(max(watchEvery, time.Duration(f.hosts.Load())*watchPerHost), f.cfg.Silence/5)
		due := time.Now().Add(every)
		select {
		case <-f.ctx.Done():
			return
		case <-time.After(every):
		}

		links = links[:0]
		f.mu.Lock()
		for _, l := range f.links {
			links = append(links, l)
		}
		f.mu.Unlock()

		now := time.Now()
		stalled := now.Sub(due)
		quietFor := max(quietAfter, time.Duration(active)*quietPerLink)
		active = 0
		for _, l := range links {
			if c := l.current(); c != nil && c.check(now, stalled, quietFor) {
				active++
			}
		}
	}
}

// check is one turn of the watch, which has woken up late by stalled. It returns the result of
// checkQuiet.
func (c *conn) check(now time.Time, stalled, quietFor time.Duration) bool {
	if stalled > overloadTick {
		c.excuse(stalled, now)
	}
	watched := c.checkQuiet(now, quietFor)
	c.probe(now)
	return watched
}

// excuse keeps a time in which this process did not run from counting as silence of the agent.
// Its answers may be waiting in the socket.
func (c *conn) excuse(stalled time.Duration, now time.Time) {
	c.quiet = quiet{}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range []*time.Time{&c.heard, &c.asked, &c.answered} {
		if !t.IsZero() {
			*t = t.Add(min(stalled, now.Sub(*t)))
		}
	}
}

// checkQuiet sends a Ping if the connection has been quiet for a while, and suspects it if that got
// no answer. It reports whether the connection is one that needs watching.
func (c *conn) checkQuiet(now time.Time, quietFor time.Duration) bool {
	q := &c.quiet
	if c.active.Load() == 0 || c.heldBack.Load() > 0 || !c.overUDP() {
		*q = quiet{}
		return false
	}
	switch age := now.Sub(q.since); {
	case q.since.IsZero() || c.worksSince(q.at):
		*q = quiet{at: c.progress(), since: now}
	case !q.pinged && age >= quietFor:
		q.since, q.pinged = now, true
		c.f.spawn(c.ping) // ends when written, or with the connection
	case q.pinged && age >= c.patience() && !c.suspected.Load():
		at := q.at
		c.f.spawn(func() { c.suspect(at) }) // ends with the connection at the latest
	}
	return true
}

func (c *conn) ping() { c.send(&wire.Ping{N: uint64(time.Now().UnixNano())}) }

// overUDP reports whether the connection depends on UDP, directly or through the pool.
func (c *conn) overUDP() bool {
	if c.released == nil {
		return c.udp != nil
	}
	d, ok := c.owner.build.(*dialer)
	return ok && !d.pin.Load().throughSSH()
}
