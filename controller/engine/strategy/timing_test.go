package strategy_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/engine/strategy"
	"volant/controller/engine/task"
	"volant/controller/link/fleet"
	"volant/controller/report/events"
)

// slowToConnect takes a second for each link, and keeps the last sub-task's event.
type slowToConnect struct {
	scripted
	last events.SubTask
}

func (s *slowToConnect) Remote(ctx context.Context, t fleet.Target) (task.Transport, error) {
	time.Sleep(time.Second) // a slow connection
	return s.scripted.Remote(ctx, t)
}

func (s *slowToConnect) Event(e events.Event) {
	if sub, ok := e.(events.SubTask); ok {
		s.last = sub
	}
}

// TestConnectingIsNotNetworkTime: connecting does not count as time on the wire.
func TestConnectingIsNotNetworkTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &slowToConnect{scripted: scripted{answer: good}}
		_, out, err := runIn(t.Context(), t, t.TempDir(), "a\n", pings, s, func(o *strategy.Options) { o.Bus.Add(s) })
		if err != nil || s.last.Connect != time.Second || s.last.Wire != 0 {
			t.Errorf("connect %s, wire %s: %v\n%s", s.last.Connect, s.last.Wire, err, out)
		}
	})
}
