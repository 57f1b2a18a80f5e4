package link

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"volant/bootstrap"
	"volant/controller/link/fleet"
	"volant/hostagent/sim"
)

// The first calls fail after their parallel login. The more calls there are, the later that login
// starts, so the last ones fail before it.
func TestBusyAgentsAreReachedOnHostsThatRefuseSSH(t *testing.T) {
	t.Parallel()
	const hosts, longerThanAHandshake = 100, 5500 * time.Millisecond
	agents := startSim(t, sim.Options{Agents: hosts, Memory: true}).Agents
	var relays []*relay
	f := newFleet(t, sshTo{}, func(cfg *fleet.Config) {
		for i, agent := range agents {
			relays = append(relays, newRelay(t, agent.Addr))
			if err := fleet.SavePin(cfg.StateDir, "127.0.0.1", 22, fmt.Sprint("h", i), agent.Key, relays[i].addr()); err != nil {
				t.Fatal(err)
			}
		}
		cfg.MaxDials = hosts
		cfg.Dial = func(context.Context, bootstrap.Options) (bootstrap.Session, error) {
			return nil, &bootstrap.Error{Kind: bootstrap.KindConnect, Msg: "Connection refused"}
		}
	})

	var all sync.WaitGroup
	for i, r := range relays {
		all.Go(func() {
			r.cut.Store(true)
			defer time.AfterFunc(longerThanAHandshake, func() { r.cut.Store(false) }).Stop()
			if _, err := f.Link(t.Context(), target(fmt.Sprint("h", i))); err != nil {
				t.Errorf("host %d: expected a link after the pause, got %v", i, err)
			}
		})
	}
	all.Wait()
}
