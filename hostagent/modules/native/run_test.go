package native

import (
	"testing"

	"volant/hostagent/undo/resource"
)

func TestMissingProgramIsNoChange(t *testing.T) {
	for _, program := range []string{"no-such-program", "/no/such/program", "./no-such-program"} {
		var e Env
		e.Describe = func(c resource.Change) { t.Errorf("%s: expected no change, got %+v", program, c) }
		if _, err := e.Run(t.Context(), &Command{Argv: []string{program}}); err == nil {
			t.Errorf("%s: expected an error", program)
		}
	}
}

func TestRelativeProgramIsAChange(t *testing.T) {
	described := false
	e := Env{Cwd: "/bin", Describe: func(resource.Change) { described = true }}
	if _, err := e.Run(t.Context(), &Command{Argv: []string{"./true"}}); err != nil || !described {
		t.Errorf("expected a change, got %v and error %v", described, err)
	}
}
