package route

import "testing"

// The texts are those that agents of 0.5.0 send.
func TestFormatOfEarlierAgents(t *testing.T) {
	for text, want := range map[string]Route{
		"native":                        {Way: "native"},
		"native (new worker: a policy)": {Way: "native", NewWorker: "a policy"},
		"python (handed back: a (b))":   {Way: Python, Detour: HandedBack, Why: "a (b)"},

		"python (new process: the interpreter is a wrapper)":             {Way: Python, Detour: Wrapper},
		"python (new process: PYTHONHOME is set) (new worker: a policy)": {Way: Python, Detour: NewProcess, Why: "PYTHONHOME is set", NewWorker: "a policy"},
	} {
		if got := Parse(text); got != want || want.String() != text {
			t.Errorf("%q: got %+v, and %q for %+v", text, got, want.String(), want)
		}
	}
}
