package task

import (
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// This file has the form that results take under compat.UniformResults: the keys that the
// engine knows have one type, are absent when null, and come first in a fixed order.

// nullableKeys are the keys that a result lacks if their value is null.
var nullableKeys = []string{
	"changed", "failed", "unreachable", "skipped", "ansible_facts", "exception", "finished", "msg", "rc", "diff", "ansible_stats", "ansible_job_id",
}

// leadingKeys are the first keys of a registered result. Those of the loop follow.
var leadingKeys = []string{
	"changed", "failed", "unreachable", "skipped", "warnings", "deprecations", "ansible_facts", "async_result", "ansible_parsed", "exception",
	"finished", "msg", "rc", "attempts", "retries", "diff", "ansible_stats", "ansible_job_id", "skip_reason", "skipped_reason", "false_condition",
	"changed_when_result", "failed_when_result", "break_when_result",
	"changed_when_suppressed_exception", "failed_when_suppressed_exception", "break_when_suppressed_exception",
	"ansible_loop_var", "ansible_index_var",
}

// has reports whether a switch is on.
func (x *HostTask) has(s compat.Switch) bool { return x.runner.opt.Behavior.Has(s) }

// convertKeys gives the known keys of a module's or action's result their types, and takes
// a nonzero rc for a failure unless the result says otherwise.
func (x *HostTask) convertKeys(res *value.Dict) {
	for i := range res.Len() {
		k, v := res.At(i)
		switch key, _ := k.(string); key {
		case "changed", "failed", "unreachable", "skipped", "finished":
			if _, ok := v.(bool); !ok && v != nil {
				res.SetAt(i, x.converted(key, "bool", v, value.Truth(v)))
			}
		case "rc":
			switch v.(type) {
			case nil, bool, int, int64, *big.Int:
			default:
				res.SetAt(i, x.converted(key, "int", v, toInt(v)))
			}
		}
	}
	for _, key := range nullableKeys {
		if v, ok := res.GetText(key); ok && (v == nil || v == false && (key == "skipped" || key == "unreachable")) {
			res.Delete(key)
		}
	}
	if rc, ok := res.GetText("rc"); ok && value.Truth(rc) && !res.Has("failed") {
		res.Set("failed", true)
		if x.has(compat.FailureByRCDeprecated) {
			x.deprecate(events.Deprecation{
				Msg: "Inferring a task failure from a non-zero `rc` is deprecated. " +
					"The action plugin or module should return `failed=True` to preserve the current behavior.",
				Version: "2.24", Collection: "ansible.builtin",
			})
		}
	}
}

// toInt is Python's int(v), or nil where that fails.
func toInt(v any) any {
	if f, ok := v.(float64); ok {
		return int64(f)
	}
	if text, ok := value.Text(v); ok {
		if n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64); err == nil {
			return n
		}
	}
	return nil
}

// converted warns that the value of a key had the wrong type, and returns its replacement.
func (x *HostTask) converted(key, want string, was, now any) any {
	how := "converted to " + want
	if now == nil {
		how = "replaced with None"
	}
	x.warn(events.Warning{
		Msg:  fmt.Sprintf("Value for result key '%s' of type %s was %s.", key, value.TypeName(was), how),
		Help: fmt.Sprintf("Values for result key '%s' must be of type %s.", key, want), Excerpt: value.Str(was),
	})
	return now
}

// completeKeys adds the keys that every result has.
func completeKeys(res *value.Dict) {
	setDefault(res, "changed", false)
	setDefault(res, "failed", false)
	addLines(res)
}

// unify brings the result of one attempt into the uniform form. A failure always has an
// exception, so that conditions can suppress it.
func (x *HostTask) unify(res *value.Dict) {
	if parsed, ok := res.GetText("ansible_parsed"); ok { // from a Python action; callbacks do not show it
		res.Delete("ansible_parsed")
		res.Set("_ansible_parsed", parsed)
	}
	x.takeWarnings(res)
	x.convertKeys(res)
	completeKeys(res)
	if !value.Truth(res.Lookup("failed")) && !value.Truth(res.Lookup("exception")) {
		res.Delete("exception")
		return
	}
	res.Set("exception", x.failure(res))
}

// setFailed marks a result as failed. Under compat.UniformResults, nothing overrules failed_when.
func (x *HostTask) setFailed(res *value.Dict) {
	res.Set("failed", !x.has(compat.UniformResults) || res.Lookup("failed_when_result") != false)
}

// Fail fails an outcome that is otherwise complete, unless failed_when said that it succeeded.
func (o *Outcome) Fail(err error) {
	o.Err = err
	o.Value.Set("exception", unavailable)
	if o.Value.Has("failed_when_result") || slices.ContainsFunc(o.Items, func(io *Outcome) bool { return io.Value.Has("failed_when_result") }) {
		return
	}
	o.Value.Set("failed", true)
	o.Status = events.Failed
}

// statusOf is StatusOf under the run's behavior.
func (x *HostTask) statusOf(res *value.Dict) events.Status {
	if x.has(compat.UniformResults) {
		return uniformStatus(res)
	}
	return StatusOf(res)
}

// uniformStatus does not look into `results`, which a module may return, too.
func uniformStatus(res *value.Dict) events.Status {
	switch {
	case value.Truth(res.Lookup("failed")):
		return events.Failed
	case value.Truth(res.Lookup("unreachable")):
		return events.Unreachable
	case value.Truth(res.Lookup("skipped")):
		return events.Skipped
	}
	return events.OK
}

// joinUniform is JoinItems for uniform results. The items keep their warnings, and one item
// with ignore_errors or ignore_unreachable speaks for all.
func (o *Outcome) joinUniform() {
	var changed, failed, unreachable, judged, judgedFailed bool
	skipped := true
	for _, io := range o.Items {
		d := io.Value
		changed = changed || value.Truth(d.Lookup("changed"))
		failed = failed || value.Truth(d.Lookup("failed"))
		unreachable = unreachable || value.Truth(d.Lookup("unreachable"))
		skipped = skipped && value.Truth(d.Lookup("skipped"))
		if v, ok := d.GetText("failed_when_result"); ok {
			judged, judgedFailed = true, judgedFailed || value.Truth(v)
		}
		o.IgnoreErrors = o.IgnoreErrors || io.IgnoreErrors
		o.IgnoreUnreachable = o.IgnoreUnreachable || io.IgnoreUnreachable
	}
	if judged {
		failed = judgedFailed
	}
	res := o.Value
	res.Set("changed", changed)
	res.Set("failed", failed)
	if unreachable {
		res.Set("unreachable", true)
	}
	switch {
	case skipped:
		res.Set("changed", false)
		res.Set("skipped", true)
		res.Set("msg", "All items skipped")
	case failed:
		res.Set("msg", "One or more items failed")
	default:
		res.Set("msg", "All items completed")
	}
	o.setWarnings(o.Warnings, o.Deprecations)
	o.Status, o.UniformItems = uniformStatus(res), true
}

// Registered returns the value that a plain `register` stores for an outcome.
func (r *Runner) Registered(o *Outcome) *value.Dict {
	from := o.withTemplates()
	if r.opt.Behavior.Has(compat.UniformResults) {
		return r.ordered(from, len(o.Items) > 0)
	}
	d, _ := events.StripInternal(from).(*value.Dict)
	if d.Has("invocation") {
		if d == from {
			d = d.Clone()
		}
		d.Delete("invocation")
	}
	return d
}

// FailedResult returns the value of ansible_failed_result for an outcome.
func (r *Runner) FailedResult(o *Outcome) any {
	if r.opt.Behavior.Has(compat.UniformResults) {
		return r.Registered(o)
	}
	return events.StripInternal(o.Value)
}

// ordered returns a copy of a uniform result without internal keys, and with the others in
// ansible-core's order. loop says that `results` has the results of items.
func (r *Runner) ordered(res *value.Dict, loop bool) *value.Dict {
	out := value.NewDict(res.Len())
	move := func(key string) {
		if v, ok := res.GetText(key); ok {
			out.Set(key, v)
		}
	}
	for _, key := range leadingKeys {
		move(key)
		if key == "ansible_parsed" && r.opt.Behavior.Has(compat.ResultsShowParsed) {
			if parsed, ok := res.GetText("_ansible_parsed"); ok {
				out.Set(key, parsed)
			}
		}
	}
	for _, key := range []string{"ansible_loop_var", "ansible_index_var"} {
		if name, ok := res.Str(key); ok {
			move(name)
		}
	}
	move("ansible_loop")
	for k, v := range res.All() {
		if key, _ := k.(string); !strings.HasPrefix(key, "_ansible_") {
			out.Set(k, v)
		}
	}
	if loop {
		items := &value.List{}
		for _, item := range results(res) {
			if d, ok := item.(*value.Dict); ok {
				item = r.ordered(d, false)
			}
			items.Items = append(items.Items, item)
		}
		out.Set("results", items)
	}
	return out
}

// conditionError says which keyword's expression failed with err, at the place of err.
func conditionError(keyword string, err error) *usererr.Error {
	article := "A"
	if keyword == "until" {
		article = "An"
	}
	wrapped := &usererr.Error{Msg: fmt.Sprintf("%s '%s' expression failed.", article, keyword), Cause: err}
	if e, ok := err.(*usererr.Error); ok { //nolint:errorlint // the outermost link has the place
		wrapped.Pos, wrapped.Excerpt = e.Pos, e.Excerpt
	}
	return wrapped
}
