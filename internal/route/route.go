// Package route describes how a host has run a module. Agents send a route as text, in
// wire.Outcome.Path, and the output for programs has the same text. That format is written and read
// only here. It must not change, because agents of earlier releases send it too.
package route

import "strings"

// Detour is why a module did not take its fast path.
type Detour uint8

// The detours.
const (
	None       Detour = iota
	HandedBack        // a native module has left the task to Python
	NewProcess        // no running Python could take the module
	Wrapper           // like NewProcess, because the interpreter is a wrapper; it has no Why
)

// Python is the Way of a module that Python has run.
const Python = "python"

// WhyWrapper is the Why with which NewProcess is read as Wrapper.
const WhyWrapper = "the interpreter is a wrapper"

// The parts of the format.
const (
	handedBack = "handed back: "
	newProcess = "new process: "
	wrapper    = newProcess + WhyWrapper
	newWorker  = " (new worker: "
)

// Route is how a module has run.
type Route struct {
	Way    string // such as native, python or raw
	Detour Detour
	// Why has the details of the detour. For HandedBack, it may quote an argument of the task.
	Why string
	// NewWorker is why a become worker had to start, if that is known.
	NewWorker string
}

// Describe returns a detour with its details.
func (d Detour) Describe(why string) string {
	switch d {
	case HandedBack:
		return handedBack + why
	case NewProcess:
		return newProcess + why
	case Wrapper:
		return wrapper
	default:
		return why
	}
}

// String returns the text of the route, such as "python (handed back: validate is set)".
func (r Route) String() string {
	text := r.Way
	if detour := r.Detour.Describe(r.Why); detour != "" {
		text += " (" + detour + ")"
	}
	if r.NewWorker != "" {
		text += newWorker + r.NewWorker + ")"
	}
	return text
}

// Parse is the reverse of Route.String.
func Parse(text string) (r Route) {
	if i := strings.LastIndex(text, newWorker); i >= 0 {
		text, r.NewWorker = text[:i], strings.TrimSuffix(text[i+len(newWorker):], ")")
	}
	r.Way, text, _ = strings.Cut(text, " (")
	switch text = strings.TrimSuffix(text, ")"); {
	case text == wrapper:
		r.Detour = Wrapper
	case strings.HasPrefix(text, handedBack):
		r.Detour, r.Why = HandedBack, text[len(handedBack):]
	case strings.HasPrefix(text, newProcess):
		r.Detour, r.Why = NewProcess, text[len(newProcess):]
	default:
		r.Why = text
	}
	return r
}
