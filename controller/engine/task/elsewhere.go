package task

import (
	"context"
	"errors"
	"time"

	"volant/actions"
	"volant/controller/inspect/ask"
	"volant/controller/link/reach"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
	"volant/wire"
)

// elsewhere describes the task for ansible-core's executor, which runs it on a host that gets no
// agent, or under keep_remote_files. It is nil where an agent runs it, or the controller alone.
// optional reports that the agent could run it too.
func (it *item) elsewhere(ctx context.Context) (e *actions.Elsewhere, optional bool) {
	if it.runner.opt.Elsewhere == nil && !it.runner.reach.KeepsFiles() {
		return nil, false
	}
	plugin, err := it.useKeywords().Connection(ctx)
	if err != nil {
		return nil, false
	}
	if own, ok := actions.Lookup(it.resolved); ok && own.Controller || it.resolved == ask.Module {
		return nil, false
	}
	if optional = !it.reach.Agentless(ctx, plugin) && !it.host.fellBack(ctx); optional && !it.runner.reach.KeepsFiles() {
		return nil, false
	}
	staysOnAgent := optional && (actions.Own(it.resolved) || !it.keepsFiles(ctx, plugin))
	if staysOnAgent || it.runner.opt.Elsewhere == nil {
		return nil, false
	}
	e = &actions.Elsewhere{Connection: reach.ExecutorConnection(plugin), Host: it.Host, Environment: value.NewDict(0)}
	if it.delegate != "" {
		e.Host, e.Delegate = it.delegate, it.delegateVars(ctx)
	}
	for _, v := range it.keywords.environment {
		e.Environment.Set(v.Name, v.Value)
	}
	scope := it.unionScope()
	e.SearchPath, e.Library, e.ModuleUtils = it.Task.SearchPath(), scope.Library, scope.ModuleUtils
	return e, optional
}

// inExecutor runs the action in ansible-core's executor.
func (it *item) inExecutor(ctx context.Context, task actions.Run, e *actions.Elsewhere) (actions.Result, error) {
	if actions.Own(it.resolved) && !e.Reset { // ansible-core has no such module
		return value.DictOf("changed", false, "skipped", true, "msg", "The host has no agent."), nil
	}
	if e.Call == nil && !e.Reset {
		diff, err := readOnlyItem{it}.admitToExecutor(ctx)
		if err != nil {
			return nil, err
		}
		task.Diff = diff
	}
	e.Async = it.asyncCallback
	spec := it.runner.opt.Elsewhere(e)
	run := spec.Run
	spec.Run = func(ctx context.Context, r *actions.Run) (actions.Result, error) {
		var err error
		if !e.Reset && it.runner.opt.Hold != nil {
			return nil, it.refuseHost("tasks on " + it.targetName() + " would run without an agent")
		}
		if !e.Reset && it.needsGuard(ctx) {
			return nil, it.runner.opt.Lockout.Refuse(it.targetName(), "the task would run without an agent")
		}
		if e.Keywords, err = it.reach.PluginKeywords(ctx); err != nil {
			return nil, err
		}
		if !e.Reset {
			if err := it.journalExecutor(r.Check); err != nil {
				return nil, err
			}
			it.noteExecutor(ctx)
		}
		start := time.Now()
		span := stopwatch.Begin(ctx, stopwatch.Agentless, actions.Short(it.resolved))
		res, err := run(ctx, r)
		span.End()
		it.changes.lost = it.changes.lost || ctx.Err() != nil
		// Ending the executor closes its connection, which need not end a process on the host.
		outlives := !r.Local || it.keywords.async > 0
		if errors.Is(ctx.Err(), context.Canceled) && err != nil && outlives && !e.Reset {
			it.Silent = true
			it.warnStillRunning()
		}
		took := time.Since(start) // with the login, which the executor does not report apart
		it.timing.Host += took
		if !e.Reset {
			it.emit(events.SubTask{Host: it.Host, Action: it.Shown.Action, Module: it.resolved, Path: events.PathAgentless, Work: took, Err: err})
		}
		if err == nil && !res.Bool("unreachable") {
			it.noteConnected()
		}
		it.untrustedAnswer, it.ranInExecutor = true, true
		it.runner.opt.Ahead.Acted()
		convertException(res)
		return res, err
	}
	task.Spec = &spec
	return actions.Start(ctx, &task)
}

var errStartedBefore = lostError{errors.New("The task was running without an agent when the run was interrupted; it may or may not have completed.")} //nolint:staticcheck // shown to users as written

// journalExecutor notes in the journal that the executor starts the task. It fails if the task
// was started before the run was resumed, because a migration must not run twice.
func (it *item) journalExecutor(check bool) error {
	id := wire.TaskID{Host: it.Host, Step: it.Seq, Item: it.index, Attempt: it.attempt}
	if it.Journal != nil && !it.Journal.Start(id, it.resolved, check) {
		return errStartedBefore
	}
	return nil
}

// asyncCallback reports the progress of a background job that ansible-core's executor polls.
func (it *item) asyncCallback(callback string, res actions.Result) {
	convertException(res)
	o := it.markedOutcome(res, StatusOf(res))
	switch callback {
	case "v2_runner_on_async_poll":
		it.emit(events.AsyncPoll{Host: it.Host, Task: it.out.Shown, Outcome: o})
	case "v2_runner_on_async_ok":
		it.emit(events.AsyncOK{Host: it.Host, Task: it.out.Shown, Outcome: o})
	case "v2_runner_on_async_failed":
		it.emit(events.AsyncFailed{Host: it.Host, Task: it.out.Shown, Outcome: o})
	}
}

// convertException replaces the description of an error in a result of the executor by that error.
func convertException(res actions.Result) {
	if e, ok := errors.AsType[*usererr.Error](summary(res.Lookup("exception"), 0)); ok {
		res.Set("exception", executorError(e))
	}
}

// executorError converts the cause that ansible-core's executor gives for a failed task.
func executorError(e *usererr.Error) *moduleError {
	if e.Cause != nil && (e.Msg == moduleFailed || e.Msg == actionFailed) {
		return &moduleError{err: e.Cause, noResult: e.Msg == actionFailed}
	}
	return &moduleError{err: e, noResult: true, raised: true}
}
