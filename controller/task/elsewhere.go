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

// elsewhere is what runs the task on a host that gets no agent; nil
// where an agent does, or the controller alone.
func (it *item) elsewhere(ctx context.Context) *actions.Spec {
	if it.runner.opt.Elsewhere == nil {
		return nil
	}
	plugin, err := it.useKeywords().Connection(ctx)
	if err != nil || !it.reach.Agentless(ctx, plugin) {
		return nil
	}
	if own, ok := actions.Lookup(it.resolved); ok && own.Controller {
		return nil
	}
	e := &actions.Elsewhere{Connection: plugin, Host: it.Host, Environment: value.NewDict(0)}
	if it.delegate != "" {
		e.Host, e.Delegate = it.delegate, it.delegateVars(ctx)
	}
	for _, v := range it.keywords.environment {
		e.Environment.Set(v.Name, v.Value)
	}
	scope := it.unionScope()
	e.SearchPath, e.Library, e.ModuleUtils = it.Task.SearchPath(), scope.Library, scope.ModuleUtils
	spec := it.runner.opt.Elsewhere(e)
	run := spec.Run
	spec.Run = func(ctx context.Context, r *actions.Run) (actions.Result, error) {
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
	return &spec
}
