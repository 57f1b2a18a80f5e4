package task

import (
	"slices"
	"strings"

	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/wire"
)

// announceDiscovery reports that a sub-task is about to look for Python.
func (h *managedHost) announceDiscovery(mode string) {
	if !h.runner.opt.Behavior.Discovers(mode) {
		return
	}
	if strings.HasPrefix(mode, "auto_legacy") {
		msg := "The '" + mode + "' option for 'INTERPRETER_PYTHON' now has the same effect as 'auto'."
		h.Deprecated(usererr.Deprecation{Error: usererr.Error{Msg: msg}, Version: "2.21"})
	}
	if h.runner.opt.Verbosity >= 3 {
		h.Verbose(3, "<"+h.Host+"> Attempting python interpreter discovery.")
	}
}

// preparePython adapts a sub-task to what only the Python module can do.
func preparePython(t *wire.Task) {
	t.Native = t.Native && t.Python.Extensions == ""
	if t.Python.Profile != "" && t.Args.Dict != nil {
		t.Args.Dict, _ = mapValues(t.Args.Dict, value.WrapTime, 0).(*value.Dict)
	}
}

// mapValues returns a copy of v in which f has replaced values, outermost first.
func mapValues(v any, f func(any) (any, bool), depth int) any {
	if out, ok := f(v); ok || depth > value.MaxDepth {
		return out
	}
	switch v := v.(type) {
	case *value.List:
		out := &value.List{Items: slices.Clone(v.Items)}
		for i, e := range v.Items {
			out.Items[i] = mapValues(e, f, depth+1)
		}
		return out
	case *value.Dict:
		out := v.Clone()
		for k, e := range v.All() {
			out.Set(k, mapValues(e, f, depth+1))
		}
		return out
	}
	return v
}

// tracebackEvents returns the events for which DISPLAY_TRACEBACK asks modules for a traceback.
func (r *Runner) tracebackEvents() []string {
	if r.opt.Config == nil {
		return nil
	}
	set := r.opt.Config.Strings("DISPLAY_TRACEBACK")
	if slices.Contains(set, "never") && !slices.Contains(set, "always") {
		return nil
	}
	return slices.DeleteFunc([]string{"error", "warning", "deprecated", "deprecated_value"}, func(event string) bool {
		return !slices.Contains(set, event) && !slices.Contains(set, "always")
	})
}

// traceback returns the traceback in a failed module's result, the cause first. It is empty unless
// DISPLAY_TRACEBACK asks for it.
func (r *Runner) traceback(res *value.Dict) string {
	if !slices.Contains(r.tracebackEvents(), "error") {
		return ""
	}
	text, _ := res.Str("exception")
	summary, _ := res.Lookup("exception").(*value.Dict)
	for range maxCauses {
		event, ok := summary.Lookup("event").(*value.Dict)
		if !ok {
			break
		}
		own, _ := event.Str("formatted_traceback")
		if reason, ok := summary.Str("traceback_reason"); ok && own != "" {
			own += "\n" + reason + "\n\n"
		}
		text = own + text
		summary, _ = event.Lookup("chain").(*value.Dict)
	}
	if stderr, _ := res.Str("module_stderr"); text == "" && strings.Contains(stderr, "Traceback (most recent call last):") {
		return stderr
	}
	return text
}
