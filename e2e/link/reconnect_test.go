package link

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"io"
	"testing"
	"time"

	"volant/controller/link/fleet"
	"volant/hostagent/sim"
	"volant/internal/testkit/testwait"
)

// quick shortens the timeouts, so that a test soon detects a lost link.
func quick(c *fleet.Config) { c.Silence, c.Reconnect = 500*time.Millisecond, time.Minute }

func TestCutLinkRunsTaskOnce(t *testing.T) {
	r := new(scripted)
	s := startSim(t, sim.Options{Agents: 1, Runner: r})
	rel := newRelay(t, s.Agents[0].Addr)
	ssh := sshTo{agent: func() (ed25519.PublicKey, string) { return s.Agents[0].Key, rel.addr() }}
	l := link(t, newFleet(t, ssh, quick))
	const ms = int64(200)
	for name, cut := range map[string]func(){
		"ends while cut": rel.cutUntilDialled,
		"runs on": func() {
			rel.cutUntilDialled()
			testwait.Poll(testwait.Timeout, rel.reconnected) // holds the sub-task
		},
	} {
		t.Run(name, func(t *testing.T) {
			before := r.runs.Load()
			r.slept.Store(&cut)
			a := run(t, l, task("sleep", "ms", ms))
			if a.Result.Lookup("slept") != ms || a.Reconnects == 0 {
				t.Errorf("%v after %d reconnects", a.Result.Dict, a.Reconnects)
			}
			if n := r.runs.Load() - before; n != 1 {
				t.Errorf("ran %d times", n)
			}
		})
	}
	t.Run("before it came", func(t *testing.T) {
		before := r.runs.Load()
		rel.cutUntilDialled()
		a := run(t, l, task("echo"))
		if n := r.runs.Load() - before; n != 1 || a.Reconnects == 0 {
			t.Errorf("ran %d times after %d reconnects", n, a.Reconnects)
		}
	})
	t.Run("for good", func(t *testing.T) {
		l := link(t, newFleet(t, ssh, quick, func(c *fleet.Config) { c.Reconnect = time.Second }))
		rel.cut.Store(true)
		defer rel.cut.Store(false)
		var u *fleet.Unreachable
		if _, err := l.Run(t.Context(), task("echo")); !errors.As(err, &u) {
			t.Errorf("got %v", err)
		}
	})
}

// TestStrayPacketIsNoAnswer: a packet that was in flight when the link was cut does not count as an answer, and
// does not delay detecting the cut.
func TestStrayPacketIsNoAnswer(t *testing.T) {
	r := new(scripted)
	s := startSim(t, sim.Options{Agents: 1, Runner: r})
	rel := newRelay(t, s.Agents[0].Addr)
	ssh := sshTo{agent: func() (ed25519.PublicKey, string) { return s.Agents[0].Key, rel.addr() }}
	l := link(t, newFleet(t, ssh, func(c *fleet.Config) { c.Silence = time.Hour }))
	run(t, l, task("echo"))
	dials := rel.dials.Load()

	// The agent keeps repeating this result, since no acknowledgement reaches it. One of the
	// repetitions is the stray packet: QUIC would ignore a packet that it has already received.
	deafen := func() { rel.deaf.Store(true) }
	r.slept.Store(&deafen)
	run(t, l, task("sleep", "ms", int64(10)))
	rel.cutUntilDialled()
	rel.deaf.Store(false)

	time.AfterFunc(100*time.Millisecond, rel.stray)
	run(t, l, task("echo"))
	if rel.dials.Load() == dials {
		t.Error("expected a second connection to be dialed while the link was cut")
	}
}

func TestLinkCutWhileStaging(t *testing.T) {
	r := new(scripted)
	s := startSim(t, sim.Options{Agents: 1, Runner: r})
	rel := newRelay(t, s.Agents[0].Addr)
	ssh := sshTo{agent: func() (ed25519.PublicKey, string) { return s.Agents[0].Key, rel.addr() }}
	l := link(t, newFleet(t, ssh, quick))
	content := bytes.Repeat([]byte("0123456789abcdef"), 1<<16)
	q := task("cat")
	q.Files = append(q.Files, memFile("src", "", content))
	inner, opened := q.Files[0].Open, 0
	q.Files[0].Open = func() (io.ReadCloser, error) {
		if opened++; opened == 1 {
			rel.cutUntilDialled()
		}
		return inner()
	}
	if a := run(t, l, q); a.Result.Lookup("size") != int64(len(content)) {
		t.Errorf("got %v", a.Result.Dict)
	}
	if n := r.runs.Load(); n != 1 || opened < 2 {
		t.Errorf("ran %d times, opened %d times", n, opened)
	}
}
