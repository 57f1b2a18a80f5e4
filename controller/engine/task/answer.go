package task

import (
	"errors"
	"fmt"
	"strings"

	"volant/actions"
	"volant/controller/project/compat"
	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py"
	"volant/internal/py/value"
)

// checked refuses a module's result whose text is not UTF-8. It then removes keys that a
// host must not set, and completes the result.
func (h *managedHost) checked(res *value.Dict) error {
	if err := h.takeSecrets(res); err != nil {
		return err
	}
	if c := h.runner.opt.Config; c == nil || c.Bool("MODULE_STRICT_UTF8_RESPONSE") {
		if err := template.CheckUTF8(res); err != nil {
			return err
		}
	}
	h.received(res)
	return nil
}

// received removes internal keys from a module's result and completes it, as
// ansible-core does on arrival. A key such as add_host would otherwise let a host change
// the inventory.
func (h *managedHost) received(res *value.Dict) {
	h.renameResults(res)
	for _, k := range res.Keys() {
		s, _ := value.Text(k)
		if strings.HasPrefix(s, "_ansible_") && s != "_ansible_parsed" || s == "add_host" || s == "add_group" {
			if h.has(compat.UniformResults) {
				h.warn(events.Warning{Msg: fmt.Sprintf("Removed reserved key %s from module result.", value.Repr(s)), Excerpt: value.Str(res.Lookup(k))})
			} else {
				h.warn(events.Warning{Msg: fmt.Sprintf("Removed unexpected internal key in module return: %s = %s", s, value.Str(res.Lookup(k)))})
			}
			res.Delete(k)
		}
	}
	for _, k := range []string{"warnings", "deprecations"} {
		if v, ok := res.Get(k); ok && !value.Truth(v) {
			res.Delete(k)
		}
	}
	if facts, ok := res.Lookup("ansible_facts").(*value.Dict); ok {
		for _, k := range facts.Keys() {
			s, _ := value.Text(k)
			if strings.HasPrefix(s, "discovered_interpreter_") || strings.HasPrefix(s, "ansible_discovered_interpreter_") {
				facts.Delete(k)
			}
		}
	}
	addLines(res)
	if h.has(compat.UniformResults) {
		h.convertKeys(res)
	}
	exc, had := res.Get("exception")
	if value.Truth(res.Lookup("failed")) || had && value.Truth(exc) {
		err := summary(exc, 0)
		if err == nil {
			err = &usererr.Error{Msg: h.failureText(res), AsIs: true}
		}
		parsed, ok := res.Lookup("_ansible_parsed").(bool)
		res.Set("exception", &moduleError{err: err, noResult: ok && !parsed, traceback: h.runner.traceback(res)})
	} else if had {
		res.Delete("exception")
	}
}

// renameResults handles a module's `results` that is no list, which looks like that of a loop.
func (h *managedHost) renameResults(res *value.Dict) {
	v, ok := res.GetText("results")
	if _, isList := v.(*value.List); !ok || isList {
		return
	}
	res.Set("ansible_module_results", v)
	if !h.has(compat.ModuleResultsKept) {
		res.Delete("results")
		h.warn(events.Warning{Msg: "Found internal 'results' key in module return, renamed to 'ansible_module_results'."})
	}
}

// addLines adds stdout_lines and stderr_lines to a result that lacks them.
func addLines(res *value.Dict) {
	for _, k := range [][2]string{{"stdout", "stdout_lines"}, {"stderr", "stderr_lines"}} {
		v, ok := res.GetText(k[0])
		if s, isText := value.Text(v); ok && (isText || !value.Truth(v)) && !res.Has(k[1]) {
			res.Set(k[1], lines(s))
		}
	}
}

// maxCauses bounds the chain of errors that a module's result describes.
const maxCauses = 10

// summary is the error that a module described in its result: an ErrorSummary,
// or the event of one.
func summary(v any, depth int) error {
	d, ok := v.(*value.Dict)
	if !ok || depth > maxCauses {
		return nil
	}
	if ev, ok := d.Lookup("event").(*value.Dict); ok {
		d = ev
	}
	msg, ok := d.Str("msg")
	if !ok {
		return nil
	}
	e := &usererr.Error{Msg: msg, AsIs: true}
	e.Help, _ = d.Str("help_text")
	if chain, ok := d.Lookup("chain").(*value.Dict); ok {
		if follow, has := chain.Get("follow"); has && !value.Truth(follow) {
			e.During = true
		} else {
			e.Cause = summary(chain.Lookup("event"), depth+1)
		}
	}
	return e
}

// lines splits as Python's splitlines.
func lines(s string) *value.List {
	l := &value.List{Items: []any{}}
	if s != "" {
		l.Items = make([]any, 0, strings.Count(s, "\n")+1)
	}
	for line := range py.Lines(s) {
		l.Items = append(l.Items, line)
	}
	return l
}

// answered returns what the result of a command line may contain, and drops all else
// that the host sent.
func answered(got *value.Dict) (actions.Result, error) {
	rc, ok := got.Lookup("rc").(int64)
	if !ok {
		return nil, errors.New("the host's response to a command has no return code")
	}
	out, _ := got.Str("stdout")
	errs, _ := got.Str("stderr")
	return value.DictOf("rc", rc, "stdout", out, "stderr", errs, "stdout_lines", lines(out), "stderr_lines", lines(errs)), nil
}

// discovered adds the Python that was found on the host to a result, once for each host.
func (h *managedHost) discovered(res *value.Dict) {
	f := h.interpreterFound
	if f == nil || (h.progress.discovered && h.delegate == "") {
		return
	}
	host := h.targetName()
	if _, known := h.runner.opt.Store.Facts(host).Str("discovered_interpreter_python"); known {
		return
	}
	for _, w := range f.Warnings {
		help := ""
		if at := strings.Index(w, " See https://"); at >= 0 { // printed, but not part of the result
			w, help = w[:at], w[at+1:]
		}
		h.warn(events.Warning{Msg: strings.ReplaceAll(w, "%s", value.Repr(host)), Help: help})
	}
	if h.delegate != "" && !h.keywords.delegateFacts { // ansible-core discovers it again for each such task
		return
	}
	facts, ok := res.Lookup("ansible_facts").(*value.Dict)
	if !ok {
		facts = value.NewDict(1)
		res.Set("ansible_facts", facts)
	}
	facts.Set("discovered_interpreter_python", f.Path)
}
