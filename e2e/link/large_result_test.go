package link

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"volant/controller/link/inflight"
	"volant/hostagent/sim"
	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/wire"
)

// largeResults answers every module with bytes that cannot be compressed.
type largeResults struct {
	sim.Ping
	ran chan struct{}
}

func (r largeResults) Run(context.Context, *subtask.Env, *wire.Task) (*wire.Outcome, error) {
	data := make([]byte, 3*wire.MaxChunk/2)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	close(r.ran)
	return &wire.Outcome{Result: wire.Dict{Dict: value.DictOf("data", data)}, Path: "native"}, nil
}

func TestLargeResultStaysOnItsHostUntilThereIsRoom(t *testing.T) {
	runner := largeResults{ran: make(chan struct{})}
	l := link(t, newFleet(t, atAgent(startSim(t, sim.Options{Agents: 1, Runner: runner}).Agents[0])))
	var budget inflight.Budget
	var other, own inflight.Share
	budget.Begin(&other)
	budget.Begin(&own)
	if err := other.Hold(t.Context(), inflight.Limit); err != nil {
		t.Fatal(err)
	}
	taken := other.Pass()
	var released atomic.Bool
	go func() { // ends soon after the module has run
		<-runner.ran
		time.Sleep(200 * time.Millisecond) // a result that did not wait would arrive meanwhile
		released.Store(true)
		other.Release(taken)
	}()

	request := pingTask(1)
	request.Room = &own
	answer, err := l.Run(t.Context(), request)
	if err != nil {
		t.Fatal(err)
	}
	data, _ := answer.Result.Lookup("data").([]byte)
	if !released.Load() || answer.RoundTrips != 2 || len(data) != 3*wire.MaxChunk/2 {
		t.Errorf("got %d bytes in %d round trips; there was room: %v", len(data), answer.RoundTrips, released.Load())
	}
}
