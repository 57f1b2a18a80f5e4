package session

import (
	"context"
	"math"
	"net"
	"testing"
	"time"
)

func TestConnectionIDsDoNotCollideInLargeFleets(t *testing.T) {
	peer, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close() //nolint:errcheck // only read
	e := endpoint(t, identity(t))
	ctx, cancel := context.WithCancel(t.Context())
	dialed := make(chan struct{})
	go func() { // ends with ctx
		defer close(dialed)
		_, _ = e.Dial(ctx, peer.LocalAddr(), make([]byte, 32))
	}()
	defer func() { cancel(); <-dialed }()
	packet := make([]byte, 2048)
	_ = peer.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := peer.Read(packet); err != nil {
		t.Fatal(err)
	}
	// Each of 100,000 connections has up to six IDs.
	const ids = 6 * 100_000
	// The length of the source ID follows the flags, the version and the destination ID.
	length := float64(packet[6+int(packet[5])])
	if chance := ids * ids / 2 / math.Pow(256, length); chance > 1e-6 {
		t.Errorf("IDs of %.0f bytes are expected to collide %.2g times, want at most 1e-6", length, chance)
	}
}
