package multiserver

import (
	"errors"
	"net"
	"sync/atomic"
)

// balancer passes the UDP packets of agents on to the relay of one server, until it is given
// another.
type balancer struct {
	front  net.PacketConn
	target atomic.Pointer[net.UDPAddr]
}

// newBalancer returns a balancer that leads to this server, and ends with the test.
func (n *Node) newBalancer() *balancer {
	front, err := net.ListenPacket("udp", "127.0.0.1:0")
	n.must(err)
	b := &balancer{front: front}
	b.leadTo(n)
	n.t.Cleanup(func() { n.must(front.Close()) })
	go b.serve() // ends with front
	return b
}

func (b *balancer) leadTo(n *Node) {
	address, err := net.ResolveUDPAddr("udp", n.relay)
	n.must(err)
	b.target.Store(address)
}

// serve gives each agent its own socket toward the servers. Agents repeat the packets that it
// loses.
func (b *balancer) serve() {
	backs := map[string]net.PacketConn{}
	buf := make([]byte, 64<<10)
	for {
		size, agent, err := b.front.ReadFrom(buf)
		if errors.Is(err, net.ErrClosed) {
			break
		}
		if err != nil {
			continue
		}
		back := backs[agent.String()]
		if back == nil {
			if back, err = net.ListenPacket("udp", "127.0.0.1:0"); err != nil {
				continue
			}
			backs[agent.String()] = back
			go b.answer(back, agent) // ends with back
		}
		_, _ = back.WriteTo(buf[:size], b.target.Load())
	}
	for _, back := range backs {
		_ = back.Close()
	}
}

func (b *balancer) answer(back net.PacketConn, agent net.Addr) {
	buf := make([]byte, 64<<10)
	for {
		size, _, err := back.ReadFrom(buf)
		if err != nil {
			return
		}
		_, _ = b.front.WriteTo(buf[:size], agent)
	}
}
