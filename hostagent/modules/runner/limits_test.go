package runner

import (
	"testing"

	"volant/internal/py/value"
)

func TestLimitsReachTheCommand(t *testing.T) {
	rig := newRunnerRig(t, Options{Memory: 64 << 30})
	task := rig.task(t, "command", "", value.DictOf("_raw_params", "ulimit -n; ulimit -v", "_uses_shell", true))
	task.Python.NoFile = 123
	if out := rig.run(t, task); out.Result.Lookup("stdout") != "123\n67108864" {
		t.Errorf("got %s, want 123 files and 64 GiB", value.Repr(out.Result.Dict))
	}
}

func TestMissingInterpreterFailsOnlyWhereTheHostHasPython(t *testing.T) {
	rig := newRunnerRig(t, Options{})
	task := rig.task(t, "ping", "", value.DictOf())
	task.Python.Interpreter, task.Python.Fallback = "/nonexistent/python", []string{"nosuchpython"}
	if out := rig.run(t, task); out.Path != "native" {
		t.Errorf("without Python: got the path %q, want native", out.Path)
	}
	task.Python.Fallback = []string{rig.core.Python}
	for _, name := range []string{"/nonexistent/python", "auto_legacy"} {
		task.Python.Interpreter, task.Python.Behavior = name, "2.21"
		want := "The module interpreter '" + name + "' was not found."
		if out := rig.run(t, task); out.Result.Lookup("msg") != want {
			t.Errorf("got %s, want %q", value.Repr(out.Result.Dict), want)
		}
	}
}
