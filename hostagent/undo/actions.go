package undo

import (
	"context"
	"errors"
	"slices"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// Verbs of a serviceAction.
const (
	verbStart   = "start"
	verbRestart = "restart"
	verbReload  = "reload"
	verbStop    = "stop"   // or it is meant to end with something else
	verbRemove  = "remove" // with its package
	verbReport  = "report" // it needs a restart that the undo does not make
)

// serviceAction is something that an undo does to a service.
type serviceAction struct {
	Name string `cbor:"1,keyasint"`
	Verb string `cbor:"2,keyasint"`
	// Added says that no entry of the run asks for it. Reason then says what does.
	Added  bool   `cbor:"3,keyasint,omitempty"`
	Reason string `cbor:"4,keyasint,omitempty"`
	// CachesLinks marks a verbReport that a reload settles.
	CachesLinks bool `cbor:"5,keyasint,omitempty"`
}

// loads reports whether the service reads its files.
func (a serviceAction) loads() bool {
	return a.Verb == verbStart || a.Verb == verbRestart || a.Verb == verbReload
}

// starts reports whether the service gets a new process.
func (a serviceAction) starts() bool { return a.Verb == verbStart || a.Verb == verbRestart }

func (a serviceAction) kind() wire.ChangeKind {
	switch a.Verb {
	case verbStart:
		return wire.ChangeUnit
	case verbReload:
		return wire.ChangeReload
	}
	return wire.ChangeRestart
}

var serviceKinds = []wire.ChangeKind{wire.ChangeUnit, wire.ChangeRestart, wire.ChangeReload}

func ofService(kind wire.ChangeKind) bool { return slices.Contains(serviceKinds, kind) }

func hasAction(actions []serviceAction, name string, verbs ...string) bool {
	return slices.ContainsFunc(actions, func(a serviceAction) bool { return a.Name == name && slices.Contains(verbs, a.Verb) })
}

// does reports whether the undo applies one of the verbs to a service.
func (t *transaction) does(name string, verbs ...string) bool {
	return hasAction(t.Actions, name, verbs...)
}

// serviceEntry stands for a service in a report.
func (t *transaction) serviceEntry(kind wire.ChangeKind, name string) *entry {
	return &entry{Kind: kind, Name: name, Reversal: wire.ReversalCounter, Private: t.hidesService(name)}
}

// hidesService reports whether a task with no_log changed a service.
func (u *undoer) hidesService(name string) bool {
	return slices.ContainsFunc(serviceKinds, func(kind wire.ChangeKind) bool { return u.private(&entry{Kind: kind, Name: name}) })
}

// act starts, restarts or reloads a service. One that is down is started in any case.
func (t *transaction) act(ctx context.Context, a serviceAction) (err error) {
	if a.Verb == verbReport {
		return notReversed(a.Reason)
	}
	if t.opt.Check {
		return nil
	}

	verb := a.Verb
	if verb == verbStart && !t.puttingBack { // it may have come up by itself, with other files
		verb = verbRestart
	}
	t.recorded(ctx, t.serviceEntry(a.kind(), a.Name).Private, func() {
		t.describe(ctx, resource.Named(a.kind(), a.Name))
		err = system.Activate(ctx, a.Name, verb)
	})
	return err
}

func (t *transaction) reportAction(a serviceAction, err error) {
	// This supersedes the report that the run's own restart was left out.
	service := baseline.Find(t.services.list, a.Name)
	t.items = slices.DeleteFunc(t.items, func(it wire.UndoItem) bool {
		return it.Status == wire.UndoUnchanged && ofService(it.Change.Kind) && service.Is(it.Change.Name)
	})

	item := t.report(t.serviceEntry(a.kind(), a.Name), outcome{err: err})
	switch {
	case errors.Is(err, resource.ErrNotReversed):
		item.Action = wire.UndoNotRestarted
	case err != nil:
	case a.Verb == verbStart:
		item.Action = wire.UndoStarted
		item.Reason = clip(a.Reason)
	default:
		item.Reason = clip(a.Reason)
	}
}

// stopPackagedServices stops the services of the packages that are removed after the check. They
// may hold a port or a mount, and the check has to show whether others need them.
func (t *transaction) stopPackagedServices(ctx context.Context) {
	if t.opt.Check || t.req.Lockout {
		return
	}

	for _, a := range t.Actions {
		// The run's own entries stop a service that it started.
		if a.Verb == verbRemove && !isAccessService(a.Name) && !t.does(a.Name, verbStop) {
			_ = system.Stop(ctx, a.Name) // its removal reports the error
		}
	}
}
