package plugins

import (
	"io"

	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// answer reads the frame that ends a call.
func answer(d *value.Dict, c codec) (any, error) {
	if hint, ok := d.Str("undefined"); ok {
		return nil, &value.Undefined{Hint: hint}
	}
	if c, ok := d.Lookup("refused").(*value.Dict); ok {
		kind, _ := c.Str("kind")
		name, _ := c.Str("name")
		return nil, &chosen{kind, name}
	}
	if chain, ok := d.Lookup("error").(*value.List); ok {
		return nil, exceptions(chain.Items)
	}
	if c.later {
		return d.Lookup("value"), nil
	}
	return c.decode(d.Lookup("value"), 0)
}

// endings are the kinds of the exceptions that do something other than fail a task.
var endings = map[string]usererr.Kind{"unreachable": usererr.Unreachable, "skipped": usererr.Skipped, "exited": usererr.Exited}

// exceptions makes errors of what Python raised, outermost first. What a plugin
// raises of its own is an exception, what ansible-core words is an error with
// its text.
func exceptions(chain []any) error {
	var err error = &usererr.Error{Msg: "the plugin failed without an error message"}
	for i := len(chain) - 1; i >= 0; i-- {
		d, ok := chain[i].(*value.Dict)
		if !ok {
			continue
		}
		class, _ := d.Str("class")
		msg, _ := d.Str("msg")
		help, _ := d.Str("help")
		var cause error
		if i < len(chain)-1 {
			cause = err
		}
		ending, _ := d.Str("ending")
		kind := endings[ending]
		if cause == nil && help == "" && !d.Bool("confidential") && !d.Bool("during") && kind == usererr.Generic {
			err = value.Raise(class, "%s", msg)
		} else {
			err = &usererr.Error{Kind: kind, Class: class, Msg: msg, Help: help, Cause: cause, Confidential: d.Bool("confidential"), During: d.Bool("during")}
		}
	}
	return err
}

// notes shows the messages of a plugin.
func notes(sink usererr.Sink) serve {
	return func(frame *value.Dict) *value.Dict {
		note(sink, frame)
		return nil
	}
}

// displayError shows what a plugin displays on standard error.
func (h *Helper) displayError(frame *value.Dict) {
	text, _ := frame.Str("msg")
	if frame.Bool("once") {
		if _, shown := h.shownErrors.LoadOrStore(text, true); shown {
			return
		}
	}
	if h.opt.Stderr != nil {
		_, _ = io.WriteString(h.opt.Stderr, text) // there is nowhere else to report it
	}
}

// repeat shows notes that were held back. held may be nil.
func repeat(sink usererr.Sink, held *value.List) {
	for _, frame := range items(held) {
		d, _ := frame.(*value.Dict)
		note(sink, d)
	}
}

func note(sink usererr.Sink, frame *value.Dict) { noteAt(sink, frame, value.Pos{}) }

// noteAt shows a message of a plugin. at is the origin of a warning, or zero.
func noteAt(sink usererr.Sink, frame *value.Dict, at value.Pos) {
	msg, _ := frame.Str("msg")
	help, _ := frame.Str("help")
	switch kind, _ := frame.Str("note"); kind {
	case "warning":
		e := &usererr.Error{Msg: msg, Help: help, Pos: at}
		if chain, ok := frame.Lookup("chain").(*value.List); ok && chain.Len() > 0 {
			e.Cause = exceptions(chain.Items)
		}
		sink.Warning(e)
	case "deprecated":
		d := deprecation(frame)
		d.Pos = at
		sink.Deprecated(d)
	case "verbose":
		level, _ := value.ToInt(frame.Lookup("level"))
		sink.Verbose(int(level), msg)
	}
}

func deprecation(frame *value.Dict) usererr.Deprecation {
	d := usererr.Deprecation{By: &usererr.Deprecator{}}
	d.Msg, _ = frame.Str("msg")
	d.Help, _ = frame.Str("help")
	d.Version, _ = frame.Str("version")
	d.Date, _ = frame.Str("date")
	d.By.Collection, _ = frame.Str("collection")
	d.By.Plugin, _ = frame.Str("plugin")
	d.By.Type, _ = frame.Str("type")
	return d
}
