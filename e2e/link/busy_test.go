package link

import (
	"context"
	"testing"
	"time"

	"volant/bootstrap"
	"volant/controller/fleet"
	"volant/hostagent/sim"
)

func TestBusyAgentIsReachedOnAHostThatRefusesSSH(t *testing.T) {
	t.Parallel()
	agent := startSim(t, sim.Options{Agents: 1}).Agents[0]
	r := newRelay(t, agent.Addr)
	f := newFleet(t, sshTo{}, func(cfg *fleet.Config) {
		if err := fleet.SavePin(cfg.StateDir, "127.0.0.1", 22, "h", agent.Key, r.addr()); err != nil {
			t.Fatal(err)
		}
		cfg.Dial = func(context.Context, bootstrap.Options) (bootstrap.Session, error) {
			return nil, &bootstrap.Error{Kind: bootstrap.KindConnect, Msg: "Connection refused"}
		}
	})
	const longerThanAHandshake = 5500 * time.Millisecond
	r.cut.Store(true)
	defer time.AfterFunc(longerThanAHandshake, func() { r.cut.Store(false) }).Stop()
	if _, err := link(t, f).Run(t.Context(), pingTask(1)); err != nil {
		t.Fatalf("expected an answer after the pause, got %v", err)
	}
}
