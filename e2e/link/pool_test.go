package link

import (
	"context"
	"crypto/ed25519"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"volant/bootstrap"
	"volant/controller/link/fleet"
	"volant/controller/link/pool"
	"volant/hostagent/dedup"
	"volant/hostagent/sim"
	"volant/internal/testkit/testwait"
)

// TestPooledGoodbyeEndsSessions: a large run that closes its pooled links together with Goodbye still ends
// the session on every agent.
func TestPooledGoodbyeEndsSessions(t *testing.T) {
	const hosts = 100 // the smallest large fleet
	var handshakes atomic.Int32
	dir, state := t.TempDir(), t.TempDir()
	s, err := sim.Start(sim.Options{Agents: hosts, Dir: dir, Allow: func(ed25519.PublicKey) error {
		handshakes.Add(1)
		return nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close() //nolint:errcheck // other tests check it
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	pooling := &fleet.Pooling{
		Idle: func(*bootstrap.Options, int) time.Duration { return time.Hour },
		Start: func(_ context.Context, cfg pool.Config) error {
			ready := make(chan error, 2)
			serving.Go(func() { ready <- pool.Serve(t.Context(), cfg, nil, func() { ready <- nil }) }) // ends with the test
			return <-ready
		},
	}
	journals := func() int {
		files, _ := filepath.Glob(filepath.Join(dir, "*", "journal", "*"+dedup.Suffix))
		return len(files)
	}
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "a run with only pooled connections", func() bool {
		before := handshakes.Load()
		f := newFleet(t, sshTo{}, func(c *fleet.Config) {
			c.Key, c.StateDir, c.Pooling = key, state, pooling
			c.Dial = func(_ context.Context, o bootstrap.Options) (bootstrap.Session, error) {
				i, err := strconv.Atoi(o.User)
				return atAgent(s.Agents[i]), err
			}
		})
		for i := range hosts {
			l, err := f.Link(t.Context(), target(strconv.Itoa(i)))
			if err == nil {
				_, err = l.Run(t.Context(), pingTask(1))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		pooled := handshakes.Load() == before
		if n := journals(); n != hosts {
			t.Fatalf("got %d journals during the run, want %d", n, hosts)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		testwait.Until(t, "the agents to delete their journals", func() bool { return journals() == 0 })
		return pooled
	})
}
