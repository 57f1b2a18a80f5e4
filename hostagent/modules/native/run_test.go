package native

import (
	"testing"

	"volant/hostagent/undo/resource"
)

func TestMissingProgramIsNoChange(t *testing.T) {
	for _, program := range []string{"no-such-program", "/no/such/program"} {
		var e Env
		e.Describe = func(c resource.Change) { t.Errorf("%s: expected no change, got %+v", program, c) }
		if _, err := e.Run(t.Context(), &Command{Argv: []string{program}}); err == nil {
			t.Errorf("%s: expected an error", program)
		}
	}
}
