package fleet

import (
	"crypto/ed25519"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"volant/wire/session"
)

// packetCounter is a connection of which only the packets matter.
type packetCounter struct {
	session.Conn
	received atomic.Uint64
}

func (*packetCounter) Peer() ed25519.PublicKey            { return make([]byte, ed25519.PublicKeySize) }
func (*packetCounter) RTT() time.Duration                 { return 0 }
func (c *packetCounter) Packets() (received, sent uint64) { return c.received.Load(), 0 }

// TestUnansweredRequestDelaysTheNext: how long a request holds up the next one, where only one may be unanswered.
func TestUnansweredRequestDelaysTheNext(t *testing.T) {
	for name, tc := range map[string]struct {
		hosts    int32
		answered bool
		packets  uint64
		want     time.Duration
	}{
		"few hosts":     {1, false, 0, 0},
		"answered":      {2, true, 1, 0},
		"a long task":   {2, false, 1, pacedFor},
		"a silent host": {2, false, 0, pacedFor + pacedAtMost},
	} {
		synctest.Test(t, func(t *testing.T) {
			link := &packetCounter{}
			c := &conn{f: &Fleet{unanswered: make(chan struct{}, 1)}, quic: link, udp: &net.UDPAddr{}}
			c.f.hosts.Store(tc.hosts)
			begin := time.Now()
			first, _ := c.pace(t.Context())
			link.received.Add(tc.packets)
			if tc.answered {
				first()
			}
			second, err := c.pace(t.Context())
			if took := time.Since(begin); err != nil || took != tc.want {
				t.Fatalf("%s: waited %s, %v", name, took, err)
			}
			first()
			second()
		})
	}
}
