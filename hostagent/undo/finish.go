package undo

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// finish reloads systemd and the firewalls. Then it starts each stopped service, and repeats each restart and reload
// that is due and each command handler, once and in the run's order.
func (u *undoer) finish(ctx context.Context, p *plan) {
	for i, r := range p.restarts {
		if r.added || r.Name == decide.Manager {
			u.restart(ctx, p, i)
		}
	}
	commands := map[string]bool{}
	for _, s := range u.h.steps {
		for _, e := range s.entries {
			if ctx.Err() != nil {
				return
			}
			command := e.Name + "\x00" + string(e.Command)
			switch {
			case e.Kind == wire.ChangeProgram && !commands[command]:
				commands[command] = true
				u.recorded(ctx, e.Private, func() { u.report(e, outcome{err: u.runHandler(ctx, e)}) })
			case e.Kind == wire.ChangeProgram, u.chains[e.subject()][0] != e:
			case e.repeated() || e.stopsService():
				u.finishService(ctx, p, e)
			}
		}
	}
}

func (u *undoer) finishService(ctx context.Context, p *plan, first *entry) {
	i := slices.IndexFunc(p.restarts, func(r restart) bool { return r.entry == first })
	switch {
	case i >= 0:
		u.restart(ctx, p, i)
	case p.action(first).Verb == decide.Keep:
		u.reportPlanned(p, first)
	default:
		u.recorded(ctx, first.Private, func() { u.report(first, outcome{err: u.start(ctx, first)}) })
	}
}

// stopsService reports whether e is undone by a start. That waits for finish, because the service needs
// its earlier files, and may be masked until they are back.
func (e *entry) stopsService() bool {
	return e.Kind == wire.ChangeUnit && e.Reversal != wire.ReversalNone && system.Runs(e.Before)
}

func (u *undoer) runHandler(ctx context.Context, e *entry) error {
	task := new(wire.Task)
	switch {
	case len(e.Command) == 0 || task.ParseBody(e.Command) != nil:
		return notReversed("the handler needs files from the controller")
	case !u.req.Handlers || u.opt.Run == nil:
		return notReversed("a handler that is a command runs again only with --run-handlers")
	case u.opt.Check:
		return nil
	}
	if u.recorder != nil {
		u.recorder.module, u.recorder.handler, u.recorder.command = task.Module, true, e.Command
	}
	out, err := u.opt.Run(ctx, task, func(c resource.Change) { u.describe(ctx, c) })
	switch {
	case err != nil:
		return err
	case out.Fault != nil:
		return out.Fault
	}
	// Its output may have secrets.
	if rc, _ := out.Result.Lookup("rc").(int64); rc != 0 {
		return fmt.Errorf("the handler exited with status %d", rc)
	} else if out.Result.Bool("failed") {
		return errors.New("the handler failed")
	}
	return nil
}
