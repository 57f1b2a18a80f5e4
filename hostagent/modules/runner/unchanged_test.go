package runner

import (
	"os"
	"path/filepath"
	"testing"

	"volant/internal/py/value"
	"volant/wire"
)

func TestNoChangeRefusesChanges(t *testing.T) {
	rig := newRunnerRig(t, Options{})
	path := filepath.Join(t.TempDir(), "conf")
	if err := os.WriteFile(path, []byte("a\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, module    string
		args            *value.Dict
		python, refused bool
	}{
		{"converged", "lineinfile", value.DictOf("path", path, "line", "a"), false, false},
		{"changing", "lineinfile", value.DictOf("path", path, "line", "b"), false, true},
		{"converged in Python", "lineinfile", value.DictOf("path", path, "line", "a"), true, false},
		{"changing in Python", "lineinfile", value.DictOf("path", path, "line", "b"), true, true},
		{"command with creates", "command", value.DictOf("cmd", "rm "+path, "creates", path), false, false},
		{"command", "command", value.DictOf("cmd", "rm "+path), false, true},
		{"raw", "raw", value.DictOf("_raw_params", "rm "+path), false, true},
	} {
		task := rig.task(t, c.module, "", c.args)
		task.NoChange, task.Native = true, !c.python
		out := rig.run(t, task)
		if refused := out.Fault != nil && out.Fault.Code == wire.FaultWouldAct; refused != c.refused || !refused && (out.Fault != nil || out.Result.Bool("failed")) {
			t.Errorf("%s: got fault %v and result %s, want refused = %t", c.name, out.Fault, value.Repr(out.Result.Dict), c.refused)
		}
		if got, _ := os.ReadFile(path); string(got) != "a\n" {
			t.Fatalf("%s: the file has %q, want it unchanged", c.name, got)
		}
	}
}
