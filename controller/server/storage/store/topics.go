package store

import (
	"context"
	"sync"

	"volant/internal/wait"
)

// channel carries all notifications of PostgreSQL. The payload is the sender, a space and the topic.
const channel = "volant"

// topics are the listeners of this process, and the notifications that wait to be sent.
type topics struct {
	sender    string // random; it tells this process's notifications from others
	mu        sync.Mutex
	listeners map[chan struct{}]string
	unsent    map[string]bool
	queued    chan struct{} // holds one when unsent has some
}

// Listen returns a channel that receives after Notify on any server, and after each
// reconnect. Several notifications may arrive as one. A server that dies right after a
// commit sends none, so listeners also poll now and then.
func (d *DB) Listen(topic string) (woken <-chan struct{}, stop func()) {
	t, c := &d.topics, make(chan struct{}, 1)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.listeners == nil {
		t.listeners = map[chan struct{}]string{}
	}
	t.listeners[c] = topic
	return c, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.listeners, c)
	}
}

// Notify wakes the listeners of a topic on all servers, this one too. It never blocks.
func (d *DB) Notify(topic string) {
	d.topics.wake(topic)
	d.NotifyOthers(topic)
}

// NotifyHere is Notify without the listeners of other servers.
func (d *DB) NotifyHere(topic string) { d.topics.wake(topic) }

// NotifyOthers is Notify without the listeners of this server.
func (d *DB) NotifyOthers(topic string) {
	t := &d.topics
	if d.pg == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.unsent == nil {
		t.unsent = map[string]bool{}
	}
	t.unsent[topic] = true
	wait.Signal(t.queued)
}

// publish sends notifications until ctx ends, and then those that still wait.
func (d *DB) publish(ctx context.Context) {
	t := &d.topics
	for last := false; !last; {
		select {
		case <-t.queued:
		case <-ctx.Done():
			last = true
		}
		t.mu.Lock()
		unsent := t.unsent
		t.unsent = nil
		t.mu.Unlock()
		sending, cancel := context.WithTimeout(context.WithoutCancel(ctx), connectTimeout)
		for topic := range unsent {
			_, _ = d.pg.unlocked.ExecContext(sending, "SELECT pg_notify($1, $2)", channel, t.sender+" "+topic) // listeners also poll
		}
		cancel()
	}
}

func (t *topics) wake(topic string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c, wanted := range t.listeners {
		if wanted == topic {
			wait.Signal(c)
		}
	}
}

func (t *topics) wakeAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.listeners {
		wait.Signal(c)
	}
}
