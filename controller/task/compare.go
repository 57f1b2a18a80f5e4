package task

import (
	"strings"

	"volant/controller/change/plan/redact"
	"volant/controller/events"
	"volant/controller/lang/compile"
	"volant/controller/lang/playbook"
	"volant/internal/py/value"
)

// comparedItem is an item with the operations that only volant compare needs.
type comparedItem struct{ *item }

// restrainForCompare makes an item of volant compare run as plugins/capture.py makes it run in
// ansible-core: in check mode, and without pausing.
func (it comparedItem) restrainForCompare(f *keywords) {
	f.check = true
	it.out.NotEvaluated = it.out.NotEvaluated || it.resolved == "ansible.builtin.pause"
}

// noteCall keeps what the action of an item was given, for volant compare.
func (it comparedItem) noteCall() {
	if it.runner.opt.Compare == nil || it.Task.Include != playbook.NotInclude {
		return
	}
	environment := value.NewDict(len(it.keywords.environment))
	for _, v := range it.keywords.environment {
		environment.Set(v.Name, v.Value)
	}
	private := it.keywords.diffOff || redact.ReadsSecret(value.Repr(it.raw))
	it.out.call = value.DictOf("arguments", it.args.Dict.Clone(), "delegate_to", it.delegate, "environment", environment,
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
		"result", o.Value, "loop", o.Items != nil, "hidden", hidden, "calls", calls, "depends", strings.HasPrefix(x.Shown.Unjudged, compile.DependsOn),
	))
	if o.Status == events.Failed && !x.Rescuable {
		o.IgnoreErrors = true
	}
}
