package plugins

import (
	"context"
	"errors"
	"slices"
	"strings"

	"volant/actions"
	"volant/internal/py/value"
)

// simple returns the variables that can be sent. The executor requests others, such as those of all
// hosts.
func simple(vars *value.Dict) *value.Dict {
	out := value.NewDict(0)
	if vars == nil {
		return out
	}
	for k, v := range vars.All() {
		if encoded, err := (codec{raw: true}).encode(v, 0); err == nil {
			out.Set(k, encoded)
		}
	}
	return out
}

// Elsewhere runs tasks on hosts that have no agent, such as switches and Windows, in
// ansible-core's own executor and through its connection plugins.
func (h *Helper) Elsewhere(e *actions.Elsewhere) actions.Spec {
	return actions.Spec{Async: true, Run: func(ctx context.Context, r *actions.Run) (actions.Result, error) {
		b, end, err := h.bridge(ctx, &session{h: h}, r)
		if err != nil {
			return nil, err
		}
		defer end()
		args, err := codec{view: b.view}.encodeNamed(r.Args)
		if err != nil {
			return nil, err
		}
		defer b.view.out.Mute()() // the executor reads every variable, also deprecated ones that the task does not use
		frame := op("elsewhere")
		frame.Set("delegate", simple(e.Delegate))
		frame.Set("delegate_names", value.ListOf(e.Delegate.Keys()...))
		frame.Set("environment", simple(e.Environment))
		h.mu.Lock()
		dirs := slices.Concat([]string{r.Controller.Basedir()}, h.dirs)
		h.mu.Unlock()
		frame.Set("args", args)
		frame.Set("keywords", e.Keywords)
		frame.Set("search", value.Strings(e.SearchPath...))
		frame.Set("library", value.Strings(e.Library...))
		frame.Set("module_utils", value.Strings(e.ModuleUtils...))
		frame.Set("host", e.Host)
		if copied, ok := e.Call.Lookup("copy_args").(*value.Dict); ok {
			encoded, err := codec{view: b.view}.encodeNamed(copied)
			if err != nil {
				return nil, err
			}
			frame.Set("args", encoded)
			frame.Set("rendered", value.DictOf("name", e.Call.Lookup("name"), "content", e.Call.Lookup("content")))
		} else if e.Call != nil {
			frame.Set("call", e.Call)
		}
		frame.Set("reset", e.Reset)
		frame.Set("direct", e.Direct)
		frame.Set("connection", e.Connection)
		frame.Set("basedir", r.Controller.Basedir())
		frame.Set("dirs", value.Strings(dirs...))
		frame.Set("task", b.task())
		if own := textsOfArgs(r); own.untrusted {
			own.tell(frame)
		}
		v, err := h.execute(ctx, frame, h.serveExecutor(e, b))
		if err != nil {
			e.Refused = errors.As(err, new(*chosen))
			return nil, explainTask(err, r, "connection "+value.Repr(e.Connection))
		}
		res, _ := v.(*value.Dict)
		if res == nil {
			return nil, errors.New("ansible-core's executor returned no result")
		}
		if value.Truth(res.Lookup("unreachable")) {
			msg, _ := res.Str("msg")
			return nil, &actions.Unreachable{Err: errors.New(strings.TrimPrefix(msg, "Task failed: "))} // it is said again
		}
		return res, nil
	}}
}

// serveHost does what an action plugin asks for, through the executor if the host turns out to have no agent.
func (b *bridge) serveHost(frame *value.Dict) (any, error) {
	v, err := b.done(frame)
	host, ok := b.r.Host.(actions.ExecutorHost)
	if !ok || !errors.Is(err, actions.ErrAgentless) {
		return v, err
	}
	return b.shown(host.CallExecutor(b.ctx, frame))
}

// serveExecutor answers the executor of a task.
func (h *Helper) serveExecutor(e *actions.Elsewhere, b *bridge) serve {
	return func(frame *value.Dict) *value.Dict {
		if frame.Lookup("ask") == "decrypt" {
			return h.sources()(frame)
		}
		if frame.Lookup("note") == "async" {
			callback, _ := frame.Str("callback")
			v, err := decode(frame.Lookup("result"), 0)
			if res, ok := v.(*value.Dict); ok && err == nil && e.Async != nil {
				e.Async(callback, res)
			}
			return nil
		}
		if frame.Lookup("note") != "connection" {
			return b.serve(frame)
		}
		if socket, ok := frame.Str("socket"); ok {
			h.sockets.Store(socket, e.Host)
		}
		h.opt.Masker.DiscoverPassword(texts(frame.Lookup("passwords"))...)
		return nil
	}
}
