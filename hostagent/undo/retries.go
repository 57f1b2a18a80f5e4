package undo

import (
	"context"
	"slices"
	"time"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// startDependents starts the services that systemd stopped along with one that the undo stops, if
// their restored units no longer require it.
func (t *transaction) startDependents(ctx context.Context) error {
	stopped := func(name string) bool { return t.does(name, verbStop, verbRemove) }
	for _, s := range t.remaining() {
		needed := baseline.Find(t.services.list, s.Name).Unit.Needs
		if t.opt.Check || !s.Worked || !mayControl(s.Name) || !slices.ContainsFunc(needed, stopped) {
			continue
		}

		list, _ := baseline.Read(ctx, []string{s.Name}) // the check reports the error
		now := baseline.Find(list, s.Name)
		if now.Condition != system.ServiceStopped || slices.ContainsFunc(now.Unit.Needs, stopped) {
			continue
		}
		if err := t.addRestart(ctx, s.Name, "it stopped with a service that it no longer requires"); err != nil {
			return err
		}
	}
	return nil
}

// addRestart makes a restart that was not planned. The journal has it first, for a put-back.
func (t *transaction) addRestart(ctx context.Context, name, reason string) error {
	a := serviceAction{Name: name, Verb: verbRestart, Added: true, Reason: reason}
	if !t.does(name, verbRestart) {
		t.Actions = append(t.Actions, a)
		if err := t.write(); err != nil {
			return err
		}
	}
	t.reportAction(a, t.act(ctx, a))
	return nil
}

// retryStarts gives a service that failed to start a second try, if the undo has since restarted or
// reloaded another one. That one may have held its port.
func (t *transaction) retryStarts(ctx context.Context) {
	loaded := func(it wire.UndoItem) bool { return it.Status == wire.UndoRestored && ofService(it.Change.Kind) }
	for _, a := range t.Actions {
		s := baseline.Find(t.services.list, a.Name)
		failed := func(it wire.UndoItem) bool { return failedOn(&it, s) }
		at := slices.IndexFunc(t.items, failed)
		if t.opt.Check || t.req.Lockout || !a.starts() || at < 0 || !slices.ContainsFunc(t.items[at:], loaded) {
			continue
		}

		// A reload may take effect after its command has ended.
		if !pause(ctx, t.store.settle/3) || t.act(ctx, a) != nil {
			continue
		}
		t.plan.due.complete(subject{t.items[at].Change.Kind, t.items[at].Change.Name})
		t.items = slices.DeleteFunc(t.items, failed)
		t.reportAction(a, nil)
	}
}

// pause waits for a time, and reports whether the context has lasted that long.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
