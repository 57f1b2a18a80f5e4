package task

import (
	"context"

	"volant/actions"
	"volant/controller/usererr"
	"volant/internal/py/value"
)

// moduleFailed marks results of modules that failed, whose message begins otherwise than that
// of an action.
const moduleFailed = "_module_failed"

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
	if optional = !it.reach.Agentless(ctx, plugin); optional && !it.runner.reach.KeepsFiles() {
		return nil, false
	}
	if own, ok := actions.Lookup(it.resolved); ok && own.Controller {
		return nil, false
	}
	if optional && !it.keepsFiles(ctx, plugin) || it.runner.opt.Elsewhere == nil {
		return nil, false
	}
	e = &actions.Elsewhere{Connection: plugin, Host: it.Host, Environment: value.NewDict(0)}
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
	spec := it.runner.opt.Elsewhere(e)
	run := spec.Run
	spec.Run = func(ctx context.Context, r *actions.Run) (actions.Result, error) {
		var err error
		if e.Keywords, err = it.reach.PluginKeywords(ctx); err != nil {
			return nil, err
		}
		res, err := run(ctx, r)
		it.untrustedAnswer = true
		it.runner.opt.Ahead.Acted()
		if err == nil && value.Truth(res.Lookup(moduleFailed)) {
			msg, _ := res.Str("msg")
			res.Set("exception", &moduleError{err: &usererr.Error{Msg: msg, AsIs: true}})
		}
		if err == nil {
			res.Delete(moduleFailed)
		}
		return res, err
	}
	task.Spec = &spec
	return actions.Start(ctx, &task)
}
