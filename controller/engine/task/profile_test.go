package task

import (
	"testing"
	"time"

	"volant/controller/link/fleet"
	"volant/controller/report/events"
	"volant/internal/stopwatch"
	"volant/wire"
)

func TestAWrongPasswordIsBecomeTime(t *testing.T) {
	ev := &events.SubTask{Err: &wire.Fault{Code: wire.FaultPassword}}
	h := &managedHost{item: &item{HostTask: &HostTask{runner: &Runner{}}, keywords: &keywords{}}}
	items := h.spent(&wire.Task{Become: &wire.Become{}}, &fleet.Answer{Outcome: &wire.Outcome{}}, ev, time.Second)
	if len(items) != 1 || items[0].Kind != stopwatch.Become || items[0].Time != time.Second {
		t.Errorf("expected 1 s of become, got %+v", items)
	}
}
