package relay

import (
	"maps"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"
)

// listFollower is a relay that copies the list of another one, and counts the entries that it gets.
type listFollower struct {
	relay   *Relay
	peer    peer
	version uint64
	entries int
}

func (f *listFollower) poll(from *Relay) {
	list := from.listFor(f.version)
	f.relay.applyList(&f.peer, list)
	f.version = list.Version
	f.entries += len(list.Agents) + len(list.Gone)
}

// setListed connects or disconnects an agent as Relay.keep does.
func setListed(r *Relay, number int, connected bool, at time.Time) {
	key := strconv.Itoa(number)
	delete(r.agents, key)
	if connected {
		r.agents[key] = &agent{name: "host" + key, since: at}
	}
	r.changes.add(key, len(r.agents))
}

func TestPeersGetEachNewAgentOnce(t *testing.T) {
	for _, agents := range []int{1_000, 10_000} {
		r, f := New(Options{}), listFollower{relay: New(Options{})}
		for i := range agents {
			setListed(r, i, true, time.Now())
			if i%50 == 49 {
				f.poll(r)
			}
		}
		f.poll(r)
		if f.entries != agents || len(f.peer.agents) != agents {
			t.Errorf("a peer got %d entries and knows %d agents, want %d", f.entries, len(f.peer.agents), agents)
		}
	}
}

func TestPeersHaveTheListHoweverLateTheyAsk(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // the test is seeded
	r, f := New(Options{}), listFollower{relay: New(Options{})}
	now := time.Now()
	for range 60 {
		changes := []int{0, 1, 20, minAgentLog, 3 * minAgentLog}[random.IntN(5)]
		for range changes {
			now = now.Add(time.Second)
			setListed(r, random.IntN(300), random.IntN(3) > 0, now)
		}
		f.poll(r)
		same := maps.EqualFunc(r.agents, f.peer.agents, func(a *agent, copied peerAgent) bool {
			return a.name == copied.Name && a.since.Equal(copied.Since)
		})
		if !same {
			t.Fatalf("after %d changes, the peer's %d agents differ from the relay's %d", changes, len(f.peer.agents), len(r.agents))
		}
		if kept := len(r.changes.keys); kept > 2*minAgentLog {
			t.Fatalf("the log has %d changes, want at most %d", kept, 2*minAgentLog)
		}
	}
}
