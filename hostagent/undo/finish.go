package undo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

func daemonReload() *entry {
	return &entry{Kind: wire.ChangeReload, Name: "systemd", Reversal: wire.ReversalCounter}
}

// isUnitFile reports whether a running systemd has to be told that e was restored.
func isUnitFile(e *entry) bool {
	dirs := []string{"/etc/systemd/system/", "/run/systemd/system/", "/lib/systemd/system/", "/usr/lib/systemd/system/", "/usr/local/lib/systemd/system/"}
	if e.Kind != wire.ChangeFile || e.Reversal == wire.ReversalNone || os.Geteuid() != 0 ||
		!slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(e.Name, dir) }) {
		return false
	}
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

// finish reloads systemd, and then starts each stopped service and repeats each restart, reload and command handler once,
// in the run's order.
func (u *undoer) finish(ctx context.Context) {
	var todo []*entry
	reload, reloadDue := daemonReload(), false
	commands := map[string]bool{}
	for _, s := range u.h.steps {
		for _, e := range s.entries {
			switch {
			case e.subject() == reload.subject():
				reload, reloadDue = e, true
			case e.Kind == wire.ChangeProgram:
				if id := e.Name + "\x00" + string(e.Command); !commands[id] {
					commands[id], todo = true, append(todo, e)
				}
			case (e.repeated() || e.stopsService()) && u.chains[e.subject()][0] == e:
				todo = append(todo, e)
			case isUnitFile(e):
				reloadDue = true
			}
		}
	}
	if reloadDue {
		todo = slices.Insert(todo, 0, reload)
	}
	for _, e := range todo {
		if ctx.Err() != nil {
			return
		}
		u.recorded(ctx, e.Private, func() {
			if e.Kind == wire.ChangeProgram {
				u.report(e, u.runHandler(ctx, e))
			} else if e.stopsService() {
				u.report(e, u.start(ctx, e))
			} else {
				u.report(e, u.repeat(ctx, e))
			}
		})
	}
}

// stopsService reports whether e is undone by a start. That waits for finish, because the service needs
// its earlier files, and may be masked until they are back.
func (e *entry) stopsService() bool {
	return e.Kind == wire.ChangeUnit && e.Reversal != wire.ReversalNone && system.Runs(e.Before)
}

// start starts a service that ran before the run.
func (u *undoer) start(ctx context.Context, first *entry) error {
	kind := u.kinds.of(first)
	now, err := u.current(ctx, first)
	switch {
	case err != nil:
		return err
	case now.Equal(first.Before), system.Missing(now) && u.installedByRun(first):
		return errUnchanged
	}
	u.describe(ctx, resource.Named(first.Kind, first.Name))
	return kind.Restore(ctx, resource.Restoration{Name: first.Name, From: now, To: first.Before, Check: u.opt.Check})
}

// repeat restarts or reloads a service. Its kind skips one that the undo has stopped or removed.
func (u *undoer) repeat(ctx context.Context, first *entry) error {
	kind := u.kinds.of(first)
	if kind == nil {
		return notReversed("the agent cannot repeat it")
	}
	r := resource.Restoration{Name: first.Name, To: first.Before, Left: first.Before, Check: u.opt.Check}
	if chain := u.chains[first.subject()]; len(chain) > 0 && chain[len(chain)-1].settled {
		r.Left = chain[len(chain)-1].After
	}
	if chain := u.chains[subject{wire.ChangeUnit, first.Name}]; len(chain) > 0 && chain[0].step.time <= first.step.time {
		r.To = chain[0].Before // the run itself may have started it
	}
	var err error
	if r.From, err = kind.Read(ctx, first.Name, nil); err != nil {
		return err
	}
	u.describe(ctx, resource.Named(first.Kind, first.Name))
	return kind.Restore(ctx, r)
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

// installedByRun reports whether the run created a unit file, link or script of a service before e.
func (u *undoer) installedByRun(e *entry) bool {
	name := path.Base(e.Name)
	for _, s := range u.h.steps {
		if s.time <= e.step.time && slices.ContainsFunc(s.entries, func(f *entry) bool {
			return f.Kind == wire.ChangeFile && !f.Before.Exists() && strings.TrimSuffix(path.Base(f.Name), ".service") == name &&
				(strings.Contains(f.Name, "/systemd/") || strings.Contains(f.Name, "/init.d/"))
		}) {
			return true
		}
	}
	return false
}
