package run

import (
	"slices"
	"sync"

	"volant/controller/report/events"
)

// messages passes the messages of a project to the current run as events, or buffers them for the next
// run.
type messages struct {
	mu   sync.Mutex // guards what follows
	bus  *events.Bus
	kept []events.Message // shown while there was no run
}

// maxKept bounds the messages that are kept for the run that follows.
const maxKept = 1000

// tell reports to the operator and to the run's record.
func (p *Project) tell() events.Reporter { return events.Reporter{To: projectMessages{p}} }

type projectMessages struct{ p *Project }

// Event implements events.Callback.
func (m projectMessages) Event(e events.Event) {
	t := &m.p.messages
	t.mu.Lock()
	bus := t.bus
	if msg, ok := e.(events.Message); ok && bus == nil && len(t.kept) < maxKept {
		t.kept = append(t.kept, msg)
	}
	t.mu.Unlock()
	if bus != nil {
		bus.Event(e)
		return
	}
	events.NewScreen(m.p.Display).Event(e)
}

// EarlyMessages returns the messages that were shown while there was no run.
func (p *Project) EarlyMessages() []events.Message {
	p.messages.mu.Lock()
	defer p.messages.mu.Unlock()
	return slices.Clone(p.messages.kept)
}

// newBus makes the bus of a run, and hands it the project's messages until end.
func (p *Project) newBus() (bus *events.Bus, end func()) {
	bus = events.NewBus(events.NewScreen(p.Display))
	t := &p.messages
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, m := range t.kept {
		bus.Early(m)
	}
	t.bus = bus
	return bus, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.bus = nil
	}
}
