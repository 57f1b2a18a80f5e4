package link

import (
	"crypto/ed25519"
	"testing"
	"time"

	"volant/controller/fleet"
	"volant/hostagent/sim"
	"volant/internal/testkit/netdelay"
)

// TestFarAgent limits the round trips until a known agent's first answer: QUIC's handshake, the
// agent's Hello, and the sub-task. A result of ordinary length takes one.
func TestFarAgent(t *testing.T) {
	agent := startSim(t, sim.Options{Agents: 1, Runner: new(scripted)}).Agents[0]
	far := func(d time.Duration) fleet.Link {
		address := netdelay.UDP(t, agent.Addr.String(), d)
		return link(t, newFleet(t, sshTo{agent: func() (ed25519.PublicKey, string) { return agent.Key, address }}))
	}
	netdelay.AtMost(t, "connection and first answer", 3.4, func(d time.Duration) {
		run(t, far(d), task("echo"))
	})
	// QUIC sends about 40 KB before it waits for the first acknowledgment.
	netdelay.AtMost(t, "the same, and a long result", 4.4, func(d time.Duration) {
		l := far(d)
		run(t, l, task("echo"))
		run(t, l, task("big", "n", int64(200<<10)))
	})
}
