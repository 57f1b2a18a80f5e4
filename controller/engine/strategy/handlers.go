package strategy

import (
	"context"
	"slices"

	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// handlerNames are the names a handler can be notified by.
type handlerNames struct {
	usable               bool
	name, withRole, full string
}

// handlerFinder finds the handlers of a batch by the names in notifications.
type handlerFinder struct{ *batch }

// namesOf renders a handler's name, once, without the variables of any host.
func (b handlerFinder) namesOf(t *playbook.Task) *handlerNames {
	if n := b.allHandlerNames[t]; n != nil {
		return n
	}
	n := &handlerNames{}
	raw := t.Keywords.Value(playbook.Name)
	if raw == nil || !value.Truth(raw) {
		b.allHandlerNames[t] = n
		return n
	}
	ctx := context.Background()
	known := false
	if n.name, known = b.runner.named.of(t); known {
		n.usable = true
		n.withRole, n.full = t.Title(n.name, false), t.Title(n.name, true)
		b.allHandlerNames[t] = n
		return n
	}
	v, err := b.vars.For(ctx, "", t, nil)
	if err == nil {
		x := b.newExec(&compile.Step{Task: t}, &host{}, nil, func(events.Event) {})
		var out any
		if out, _, err = x.Scope(ctx, v).Render(raw); err == nil {
			n.usable, n.name = true, value.Str(out)
			b.runner.named[t] = n.name
		}
	}
	if err != nil {
		if len(t.Listen) == 0 {
			b.runner.tasks.Report().Note("Handler '%s' is unusable because it has no listen topics and the name could not be templated "+
				"(host-specific variables are not supported in handler names). The error: %s", t.RawName(), err)
		}
		return n // not kept: variables may come
	}
	n.withRole, n.full = t.Title(n.name, false), t.Title(n.name, true)
	b.allHandlerNames[t] = n
	return n
}

// find returns the handlers that a notification means: the one of that name
// that was loaded last, then those that listen to it.
func (b handlerFinder) find(name string) []*playbook.Task {
	var all, out []*playbook.Task
	for _, block := range slices.Backward(b.plan.Play.Handlers) {
		for _, n := range block.Block {
			if t, ok := n.(*playbook.Task); ok {
				all = append(all, t)
			}
		}
	}
	for _, t := range all {
		n := b.namesOf(t)
		if n.usable && (n.name == name || n.withRole == name || n.full == name) {
			out = append(out, t)
			break
		}
	}
	seen := map[string]bool{}
	for _, t := range all {
		for _, l := range t.Listen {
			if l != name {
				continue
			}
			n := b.namesOf(t).name
			if n != "" && seen[n] {
				break
			}
			seen[n] = true
			dup := false
			for _, o := range out {
				dup = dup || o == t
			}
			if !dup {
				out = append(out, t)
			}
			break
		}
	}
	return out
}

// suggest suggests a handler or topic for a notification that reaches none. It leaves out
// names that are templates, whose values may be secret.
func (b handlerFinder) suggest(name string) usererr.Suggestion {
	var known []string
	for _, t := range b.plan.Handlers {
		known = append(known, t.Listen...)
		if raw := t.RawName(); raw != "" && !playbook.MaybeTemplate(t.Keywords.Value(playbook.Name)) {
			known = append(known, raw, t.Title(raw, false))
		}
	}
	return usererr.Suggest(name, known)
}

// inFlush reports whether the step is part of a handler flush.
func inFlush(s *compile.Step) bool {
	if s == nil {
		return false
	}
	for sp := s.Splice; sp != nil; sp = sp.Parent {
		if sp.Flush {
			return true
		}
	}
	return false
}

// resolveNotifications turns the host's pending notifications into handlers to run.
func (b *batch) resolveNotifications(h *host) {
	pending := h.pending
	h.pending = nil
	for _, name := range pending {
		for _, t := range (handlerFinder{b}).find(name) {
			b.notifyHost(t, h)
		}
	}
}

// forgetNotified takes hosts off a handler that ran for all of them at once.
func (b *batch) forgetNotified(t *playbook.Task) { delete(b.notified, t) }
