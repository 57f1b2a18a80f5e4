package task

import (
	"context"
	"errors"

	"volant/controller/inspect/compare/evidence"
	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// noteKeywords keeps the rendered keywords of an item, before volant compare overrides some.
// Package compare has the table of them.
func (it comparedItem) noteKeywords() {
	if it.runner.opt.Compare == nil || it.Task.Include != playbook.NotInclude {
		return
	}
	f := it.keywords
	environment := value.NewDict(len(f.environment))
	for _, v := range f.environment {
		environment.Set(v.Name, v.Value)
	}
	var retries any
	if f.retriesSet {
		retries = int64(f.retries)
	}
	fatal := f.anyErrorsFatal
	if !it.Step.Keywords.Has(playbook.AnyErrorsFatal) {
		fatal = it.runner.opt.Config.Bool("ANY_ERRORS_FATAL")
	}
	keywords := value.DictOf(
		"any_errors_fatal", fatal, "async", int64(f.async), "become_exe", optional(f.BecomeExe), "become_flags", optional(f.BecomeFlags),
		"check_mode", f.check, "debugger", f.debugger, "delay", f.delay, "delegate_facts", f.delegateFacts, "delegate_to", it.delegate,
		"diff", f.diff, "environment", environment, "ignore_errors", f.ignoreErrors, "ignore_unreachable", f.ignoreUnreachable,
		"no_log", f.noLog, "notify", value.Strings(f.notify...), "poll", int64(f.poll), "port", int64(f.Port), "remote_user", f.RemoteUser,
		"retries", retries, "run_once", f.runOnce, "throttle", f.throttle, "timeout", f.timeoutSeconds,
	)
	loop := &loopOptions{}
	if it.position != nil {
		loop = it.position.opt
	}
	keywords.Update(value.DictOf(
		"loop_var", loop.name, "index_var", loop.index, "pause", loop.pause.Seconds(), "extended", loop.extended, "extended_allitems", loop.allItems))
	keywords.Update(comparedTask{it.HostTask}.playKeywords())
	it.note("keywords", keywords)
	it.note("always_check", f.check && it.Step.Keywords.Has(playbook.CheckMode))
}

// playKeywords returns the rendered keywords of the play. Those that it does not have are nil.
func (x comparedTask) playKeywords() *value.Dict {
	v := x.play.Values
	if v == nil {
		return value.NewDict(0)
	}
	keywords := value.DictOf("serial", value.ListOf(v.Serial...), "strategy", v.Strategy, "order", v.Order,
		"max_fail_percentage", optional(v.MaxFailPercentage), "force_handlers", optional(v.ForceHandlers))
	for _, k := range []playbook.Keyword{playbook.Serial, playbook.Strategy, playbook.Order, playbook.MaxFailPercentage, playbook.ForceHandlers} {
		if !x.play.Keywords.Has(k) {
			keywords.Set(k.String(), nil)
		}
	}
	return keywords
}

func optional[T any](v *T) any {
	if v == nil {
		return nil
	}
	return *v
}

// noteConnection adds the keywords that variables can override, and keeps the ConnectionVariables
// that are set.
func (it comparedItem) noteConnection(ctx context.Context) {
	h := it.useKeywords()
	connection, err := h.Connection(ctx)
	becomes, becomeErr := h.Becoming(ctx)
	err = errors.Join(err, becomeErr)
	method, user := "", ""
	if becomes {
		method, _ = h.BecomeMethod(ctx) // BecomeUser has the same error
		user, becomeErr = h.BecomeUser(ctx)
		err = errors.Join(err, becomeErr)
	}
	variables := value.NewDict(0)
	for _, name := range evidence.ConnectionVariables {
		if _, _, set := it.connVars.Own(name); !set {
			continue
		}
		if v, renderErr := h.Value(ctx, name); renderErr != nil {
			err = renderErr
		} else if v != nil {
			variables.Set(name, v)
		}
	}
	keywords, _ := it.out.call.Lookup("keywords").(*value.Dict)
	keywords.Update(value.DictOf("connection", connection, "become", becomes, "become_method", method, "become_user", user))
	it.note("connection_variables", variables)
	it.note("invalid_connection", err != nil) // the action reports the error
}
