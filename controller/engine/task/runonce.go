package task

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/change/plan"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// A job can divide its hosts among several runs, each of which would repeat a run_once task.
//
// With a plan, such a task runs only on its planned host (see plannedElsewhere). A handler belongs
// to the changes that notify it, so it runs once in each wave, as in each batch of serial.
//
// Wherever else it would be repeated, onceGuard stops the run before it changes something: in
// convergence runs, rollbacks, slices, repairs, runs of catch_up and runs for alerts.

// runsOnce reports whether one host runs the item for all.
func (it *item) runsOnce(ctx context.Context) bool {
	if it.out.RunOnce {
		return true
	}
	if python := it.runner.opt.Actions; python != nil {
		if spec, ok := python(it.resolved); ok && spec.Once { // it has BYPASS_HOST_LOOP
			return true
		}
	}
	// Tasks do not inherit the keyword of a dynamic include, but only one host includes them.
	return slices.ContainsFunc(it.Task.Includes(), func(outer *playbook.Task) bool {
		k := outer.Keywords.Setting(playbook.RunOnce)
		if k == nil || outer.Include == playbook.NotInclude {
			return false
		}
		v, err := keyword(it.Scope(ctx, it.vars), k)
		return err != nil || v == true
	})
}

// onceGuard enforces Shared.GuardRunOnce and HostTask.SpansRuns on an item.
type onceGuard struct{ *item }

// applies reports whether other runs would repeat the item, and it could change something.
func (it onceGuard) applies(ctx context.Context) bool {
	// The plan of a partial run has only that run's hosts, so it does not prevent a repetition.
	runsOnPlannedHost := it.runner.opt.Hold != nil && !it.Task.Handler && it.runner.opt.Partial == ""
	repeated := it.runner.opt.GuardRunOnce || (it.SpansRuns && !runsOnPlannedHost)
	return repeated && !it.cannotChange() && it.runsOnce(ctx)
}

// startGuarded is startPlanned for an item with run_once that must not change anything. Unless it
// is declared to only read, it runs in check mode alone, and stops the run if that is not enough.
func (it onceGuard) startGuarded(ctx context.Context, run *actions.Run) (_ actions.Result, onAgent bool, _ error) {
	declared := &plan.Item{Task: it.Task, Module: it.resolved, Args: it.args.Dict}
	switch {
	case declared.DeclaredReader(false):
		return it.startPlanned(ctx, run)
	case it.keywords.async > 0: // check mode refuses it
		return nil, false, it.stop("may make a change")
	}
	res, err := it.trial(ctx, run)
	message, skipped := value.Str(res.Lookup("msg")), res.Bool("skipped")
	if skip, ok := errors.AsType[*actions.Skip](err); ok {
		message, skipped = skip.Msg, true
	}
	// These two also skip themselves for creates and removes.
	unneeded := slices.Contains([]string{"script", "unarchive"}, actions.Short(it.resolved)) && !strings.Contains(strings.ToLower(message), "check mode")
	switch {
	case IsChanged(res):
		return nil, false, it.stop("would make a change")
	case !skipped || unneeded:
		return res, false, err
	case declared.DeclaredReader(true):
		return it.startPlanned(ctx, run)
	}
	return nil, false, it.stop("may make a change")
}

// stop ends the run for all hosts, whatever ignore_errors, failed_when and rescue say.
func (it onceGuard) stop(effect string) error {
	at := it.Task.Pos
	why := "which convergence would repeat in each of its runs. List one of its tags in converge.skip_tags, or allow it with converge.run_once: true."
	switch {
	case it.SpansRuns && it.runner.opt.Partial != "":
		kind := it.runner.opt.Partial
		why = "which each " + string(kind) + " would repeat. Run the job yourself, or " + kind.Advice() + "."
	case it.SpansRuns:
		why = "which each slice would repeat, side by side. Move it into a step without slices, or remove slices from the job."
	case it.runner.opt.RollsBack:
		why = "which a rollback does not repeat. Allow it with volant rollback --run-once, or list one of its tags in converge.skip_tags."
	}
	it.fatal = usererr.New(usererr.Generic, at, "A task with run_once at %s:%d (%s) %s, %s",
		filepath.Base(at.File), at.Line, cmp.Or(it.Task.RawName(), it.Task.ActionName()), effect, why)
	it.out.refused, it.out.IgnoreErrors = true, false
	return it.fatal
}
