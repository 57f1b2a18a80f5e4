package task

import (
	"testing"
	"time"

	"volant/controller/events"
	"volant/internal/stopwatch"
	"volant/wire"
)

func TestAWrongPasswordIsBecomeTime(t *testing.T) {
	ev := &events.SubTask{Err: &wire.Fault{Code: wire.FaultPassword}}
	items := new(managedHost).spent(&wire.Task{Become: &wire.Become{}}, nil, ev, time.Second)
	if len(items) != 1 || items[0].Kind != stopwatch.Become || items[0].Time != time.Second {
		t.Errorf("expected 1 s of become, got %+v", items)
	}
}
