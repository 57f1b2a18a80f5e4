package session

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func muxPair(t *testing.T, o MuxOptions) (opens, accepts Conn) {
	t.Helper()
	x, y := net.Pipe()
	opens, accepts = NewMux(x, MuxOptions{Window: o.Window}), NewMux(y, o)
	t.Cleanup(func() {
		_ = opens.Close(CodeDone, "")
		time.Sleep(muxLinger) // the linger period expires on the fake clock
	})
	return opens, accepts
}

// TestMuxKeepsStreamsSeparate: many streams carry their own bytes both ways, while others are reset or never read.
func TestMuxKeepsStreamsSeparate(t *testing.T) {
	for seed := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			const streams = 60
			a, b := muxPair(t, MuxOptions{Accept: streams, Window: int(seed%2) << 20})
			r := rand.New(rand.NewPCG(seed, 0))
			var all sync.WaitGroup
			for i := range streams {
				near, _ := a.OpenStream(t.Context())
				far, err := b.AcceptStream(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				text := make([]byte, r.IntN(300<<10))
				_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(text)
				go func() { _, _ = near.Write(text); _ = near.Close() }()
				switch r.IntN(5) {
				case 0:
					go far.Reset()
				case 1: // nobody reads it
				default:
					all.Go(func() { _, _ = io.Copy(far, far); _ = far.Close() })
					all.Go(func() {
						if got, err := io.ReadAll(near); err != nil || !bytes.Equal(got, text) {
							t.Errorf("seed %d, stream %d: %d of %d bytes, %v", seed, i, len(got), len(text), err)
						}
					})
				}
			}
			all.Wait()
		})
	}
}

// TestMuxForgetsStreams: streams that are over do not count against the limit.
func TestMuxForgetsStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := muxPair(t, MuxOptions{Accept: 1})
		for i := range 10 {
			near, _ := a.OpenStream(t.Context())
			far, err := b.AcceptStream(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			_ = near.Close()
			if i%2 == 0 {
				far.Reset()
			}
			_ = far.Close()
		}
	})
}

func muxFrame(kind byte, stream, n uint32, data int) []byte {
	return append(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32([]byte{kind}, stream), n), make([]byte, data)...)
}

// TestMuxRefusesFramesBeyondLimits: a peer cannot make a mux hold more than its limits.
func TestMuxRefusesFramesBeyondLimits(t *testing.T) {
	open := muxFrame(frameOpen, 1, 0, 0)
	for name, frames := range map[string][][]byte{
		"a long frame":       {open, muxFrame(frameData, 1, 1<<31, 0)},
		"beyond the window":  {open, bytes.Repeat(muxFrame(frameData, 1, muxData, muxData), 3)},
		"data after the end": {open, muxFrame(frameEnd, 1, 0, 0), muxFrame(frameData, 1, 1, 1)},
		"endless credit":     {open, muxFrame(frameCredit, 1, 1<<31, 0)},
		"too many streams":   {open, muxFrame(frameOpen, 2, 0, 0)},
		"opened and reset":   {open, muxFrame(frameReset, 1, 0, 0), muxFrame(frameOpen, 2, 0, 0)},
		"a stream not open":  {muxFrame(frameData, 7, 0, 0)},
		"an unknown kind":    {open, muxFrame(99, 1, 0, 0)},
	} {
		x, y := net.Pipe()
		c := NewMux(x, MuxOptions{Accept: 1})
		_, _ = y.Write(slices.Concat(frames...))
		_ = y.Close()
		<-c.Context().Done()
		if !errors.Is(Cause(c), errMuxProtocol) {
			t.Errorf("%s: %v", name, Cause(c))
		}
	}
}

// TestMuxLossIsNotEOFOrReset: a connection that breaks is neither the end nor a reset of its streams, which
// would cancel their sub-tasks.
func TestMuxLossIsNotEOFOrReset(t *testing.T) {
	x, y := net.Pipe()
	s, err := NewMux(x, MuxOptions{}).OpenStream(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	_ = y.Close()
	if _, err := s.Read(make([]byte, 1)); err == nil || errors.Is(err, io.EOF) || errors.Is(err, ErrReset) {
		t.Error(err)
	}
}

// TestMuxCarrierResetIsALoss is TestMuxLossIsNotEOFOrReset for a mux whose own stream is reset.
func TestMuxCarrierResetIsALoss(t *testing.T) {
	a, b := Pipe()
	defer a.Close(CodeDone, "") //nolint:errcheck // it cannot fail
	near, _ := a.OpenStream(t.Context())
	far, _ := b.AcceptStream(t.Context())
	s, _ := NewMux(near, MuxOptions{}).OpenStream(t.Context())
	far.Reset()
	if _, err := s.Read(make([]byte, 1)); err == nil || errors.Is(err, ErrReset) {
		t.Error(err)
	}
}
