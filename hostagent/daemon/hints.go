package daemon

import (
	"cmp"
	"context"
	"errors"
	"os/user"
	"reflect"
	"sync"
	"time"

	"volant/hostagent/subtask"
	"volant/internal/py"
	"volant/wire"
	"volant/wire/frame"
	"volant/wire/session"
)

// Watcher keeps the watched sets of an agent. It calls Agent.WatchChanged after the status of one has changed.
type Watcher interface {
	Register(ctx context.Context, set wire.WatchSet) (wire.Hint, error)
	Status(key string) wire.Hint
}

// broadcast wakes all who wait for the next change.
type broadcast struct {
	mu   sync.Mutex
	next chan struct{} // nil: nobody waits
}

func (b *broadcast) wait() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next == nil {
		b.next = make(chan struct{})
	}
	return b.next
}

// WatchChanged makes listeners get the hints that have changed. It does not block.
func (a *Agent) WatchChanged() {
	b := &a.watchChanges
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next != nil {
		close(b.next)
		b.next = nil
	}
}

// register runs wire.WatchModule. Every controller may use every key: all of them can run any
// program as this user, and so could read or replace the stored sets.
func (a *Agent) register(ctx context.Context, t *subtask.Conversation, task *wire.Task, h subtask.Hooks) *wire.Outcome {
	if a.cfg.Watcher == nil {
		return subtask.Fault(wire.FaultModule, false, errors.New("only a resident agent can watch resources"))
	}
	set, err := wire.WatchSetOf(task)
	if err == nil {
		err = h.Started()
	}
	if err != nil {
		return subtask.Fault(wire.FaultInternal, false, err)
	}
	t.Started(0)
	expandHomes(set.Resources, a.user)
	hint, err := a.cfg.Watcher.Register(ctx, set)
	if own, ok := a.cfg.Watcher.(*homeWatcher); ok && err == nil && set.Root != wire.RootNone {
		cfg := a.cfg.Become
		cfg.Env = a.shell.Login().Environ
		err = own.registerAsRoot(ctx, cfg, task.Become, set)
	}
	if err != nil {
		return subtask.Fault(wire.FaultInternal, true, err)
	}
	a.WatchChanged()
	return wire.WatchOutcome(hint.Printable())
}

// expandHomes resolves "~" in paths, which the results of some modules leave to the host.
func expandHomes(resources []wire.Managed, login string) {
	home := func(name string) (string, bool) {
		u, err := user.Lookup(cmp.Or(name, login))
		if err != nil {
			return "", false
		}
		return u.HomeDir, true
	}
	for i := range resources {
		if r := &resources[i].Resource; r.Kind == wire.ChangeFile {
			r.Name = py.ExpandUser(r.Name, home)
		}
	}
}

// serveListener sends hints until the link or ctx ends. The link has no session, and its slots are never served.
func (l *link) serveListener(ctx context.Context, r *frame.Reader) {
	defer context.AfterFunc(ctx, func() { _ = l.conn.Close(session.CodeShutdown, "the agent is stopping") })()
	subscriptions := make(chan []string)
	l.slots.Go(func() { l.sendHints(subscriptions) }) // ends with the connection
	for {
		m, err := r.Read()
		if errors.As(err, new(*frame.UnknownError)) {
			continue
		}
		s, subscribes := m.(*wire.Subscribe)
		switch {
		case err != nil, subscribes && len(s.Keys) > wire.MaxWatchSets:
			_ = l.conn.Close(session.CodeProtocol, "the control stream ended or has an invalid message")
			return
		case m.Kind() == wire.KindGoodbye:
			_ = l.conn.Close(session.CodeDone, "")
			return
		case subscribes:
			select {
			case subscriptions <- s.Keys:
			case <-l.conn.Context().Done():
			}
		}
	}
}

// sendHints sends the hints of the latest subscription that differ from those sent before.
func (l *link) sendHints(subscriptions <-chan []string) {
	a, done := l.agent, l.conn.Context().Done()
	recheck := time.NewTicker(session.Heartbeat) // a key can be revoked or expire while nothing changes
	defer recheck.Stop()
	sent := map[string]wire.Hint{}
	var keys []string
	for {
		if err := l.checkPermission(); err != nil {
			_ = l.conn.Close(session.CodeRefused, err.Error())
			return
		}
		changed, pause := a.watchChanges.wait(), time.Duration(0)
		for _, key := range keys {
			hint := a.cfg.Watcher.Status(key).Printable()
			if last, ok := sent[key]; !ok || !reflect.DeepEqual(last, hint) {
				l.send(&hint)
				sent[key], pause = hint, a.cfg.HintInterval
			}
		}
		select {
		case <-time.After(pause):
		case <-done:
		}
		select {
		case keys = <-subscriptions:
			clear(sent)
		case <-changed:
		case <-recheck.C:
		case <-done:
			return
		}
	}
}
