package relay

import (
	"maps"
	"testing"
	"time"
)

func TestWhereaboutsOfAgentsThatMove(t *testing.T) {
	now := time.Now()
	r := New(Options{})
	p := &peer{address: "b:8441", agents: map[string]peerAgent{
		"1": {Key: []byte("1"), Name: "moved", Since: now.Add(-time.Minute)},
		"2": {Key: []byte("2"), Name: "moving", Since: now.Add(-time.Minute)},
	}}
	r.peers[p] = true
	r.agents["1"] = &agent{name: "moved", since: now}
	if got := r.Whereabouts(); !maps.Equal(got, map[string]string{"moved": "", "moving": "b:8441"}) {
		t.Errorf("expected the latest connection of each agent, got %v", got)
	}

	delete(r.peers, p)
	r.peerLost = now
	r.noteMoving(p, now)
	if r.Moving([]string{"moved", "offline"}) || !r.Moving([]string{"moved", "moving"}) {
		t.Error("expected a wait only for the agent that has lost its server")
	}
	r.noteMoving(p, now.Add(-moveWithin))
	if r.Moving([]string{"moving"}) {
		t.Error("expected the wait to end")
	}
}
