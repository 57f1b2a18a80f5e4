package task

import (
	"context"
	"strings"
	"sync"

	"volant/actions"
	"volant/controller/change/plan/redact"
	"volant/controller/events"
	"volant/controller/lang/compile"
	"volant/controller/lang/playbook"
	"volant/controller/union"
	"volant/internal/py/value"
)

// comparedItem is an item with the operations that only volant compare needs.
type comparedItem struct{ *item }

// restrainForCompare makes an item of volant compare run as plugins/capture.py makes it run in
// ansible-core: in check mode, in the foreground, and without pausing.
func (it comparedItem) restrainForCompare(f *keywords) {
	f.check, f.async = true, 0
}

// ignoresCheckMode reports whether the item pauses, or runs a module that is not built on
// ansible-core's library, which is what stops a module that does not support check mode.
func (it comparedItem) ignoresCheckMode() bool {
	opt := it.runner.opt
	if _, own := actions.Lookup(it.resolved); own || opt.Modules == nil {
		return it.resolved == "ansible.builtin.pause"
	}
	if opt.Actions != nil {
		if _, isPlugin := opt.Actions(it.resolved); isPlugin {
			return false
		}
	}
	m, err := opt.Modules.Resolve(it.resolved, it.unionScope())
	return err == nil && m.Path != "" && m.Style != union.StylePython && m.Style != union.StylePS
}

// variableReads are the variables that the templates of a task have read.
type variableReads struct {
	mu    sync.Mutex
	names map[[2]string]bool // the host, or "" for that of the task, and the name
}

func (r *variableReads) add(host, name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.names[[2]string{host, name}] = true
}

func (r *variableReads) list() *value.List {
	r.mu.Lock()
	defer r.mu.Unlock()
	pairs := value.ListOf()
	for read := range r.names {
		pairs.Items = append(pairs.Items, value.Strings(read[:]...))
	}
	return pairs
}

// noteCall keeps what the action of an item was given, for volant compare.
func (it comparedItem) noteCall(ctx context.Context) {
	if it.runner.opt.Compare == nil || it.Task.Include != playbook.NotInclude {
		return
	}
	it.out.NotEvaluated = it.out.NotEvaluated || it.ignoresCheckMode()
	becomeUser, h := "", it.useKeywords()
	if becomes, _ := h.Becoming(ctx); becomes { // the action reports the errors
		becomeUser, _ = h.BecomeUser(ctx)
	}
	environment := value.NewDict(len(it.keywords.environment))
	for _, v := range it.keywords.environment {
		environment.Set(v.Name, v.Value)
	}
	private := it.keywords.diffOff || redact.ReadsSecret(value.Repr(it.raw))
	it.out.call = value.DictOf("arguments", it.args.Dict.Clone(), "delegate_to", it.delegate, "environment", environment, "become_user", becomeUser,
		"not_evaluated", it.out.NotEvaluated, "private", private, "checksums", value.ListOf())
}

// noteChecksum adds the SHA-1 of a file that the action sends to what noteCall has kept.
func (it comparedItem) noteChecksum(sum string) {
	if it.out.call == nil {
		return
	}
	it.used.mu.Lock()
	defer it.used.mu.Unlock()
	sums, _ := it.out.call.Lookup("checksums").(*value.List)
	sums.Items = append(sums.Items, sum)
}

// reportToCompare passes on the record of a task, and lets the host continue after a failure that
// no block rescues, so that later tasks are compared.
func (x *HostTask) reportToCompare(o *Outcome) {
	items := o.Items
	if items == nil {
		items = []*Outcome{o}
	}
	calls, hidden := value.ListOf(), false
	for _, item := range items {
		call := item.call
		if call == nil {
			call = value.NewDict(0)
		}
		calls.Items = append(calls.Items, call)
		hidden = hidden || item.Shown.NoLog
	}
	x.runner.opt.Compare(value.DictOf(
		"host", x.Host, "path", x.Shown.Path, "name", x.Task.Title(x.Task.RawName(), true), "action", x.Shown.Action, "registers", len(x.Task.RegisteredNames()) > 0,
		"registered", value.Strings(x.Task.RegisteredNames()...), "reads", x.reads.list(),
		"result", o.Value, "loop", o.Items != nil, "hidden", hidden, "calls", calls, "depends", strings.HasPrefix(x.Shown.Unjudged, compile.DependsOn),
	))
	if o.Status == events.Failed && !x.Rescuable {
		o.IgnoreErrors = true
	}
}
