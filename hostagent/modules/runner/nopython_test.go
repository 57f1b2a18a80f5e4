package runner

import (
	"os"
	"strings"
	"testing"

	"volant/hostagent/undo/resource"
	"volant/internal/py/value"
	"volant/wire"
)

func TestFactsWithoutPython(t *testing.T) {
	rig := newRunnerRig(t, Options{})
	setup := func(args *value.Dict) *wire.Outcome {
		task := rig.task(t, "setup", "", args)
		task.Python.Interpreter, task.Python.Fallback = "/nonexistent/python", []string{"nosuchpython"}
		return rig.run(t, task)
	}
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/good.fact", []byte(`{"a": 1}`), 0o600))
	must(t, os.WriteFile(dir+"/latin.fact", []byte("\xe9"), 0o600))
	must(t, os.Mkdir(dir+"/directory.fact", 0o700))

	out := setup(value.DictOf("fact_path", dir, "gather_subset", "min"))
	facts, _ := out.Result.Lookup("ansible_facts").(*value.Dict)
	if out.Path != "native" || facts.Lookup("ansible_system") != "Linux" {
		t.Fatalf("expected native facts, got %s: %s", out.Path, value.Repr(out.Result.Dict))
	}
	for name, want := range map[string]bool{"python": false, "python_version": false, "fqdn": true, "userspace_bits": true, "distribution": true, "pkg_mgr": true} {
		if facts.Has("ansible_"+name) != want {
			t.Errorf("%s: expected present = %v", name, want)
		}
	}
	if got := value.Repr(facts.Lookup("ansible_local")); got != "{'good': {'a': 1}}" {
		t.Errorf("got %s, expected only the readable local fact", got)
	}
	warnings := value.Repr(out.Result.Lookup("warnings"))
	if strings.Count(warnings, "Some facts are missing") != 1 || !strings.Contains(warnings, "latin.fact") || !strings.Contains(warnings, "directory.fact") {
		t.Errorf("got %s, expected one warning that names both files", warnings)
	}

	const want = "The module interpreter '/nonexistent/python' was not found. The module setup needs Python for this task: unknown subset nosuch."
	if out := setup(value.DictOf("gather_subset", "nosuch")); out.Result.Lookup("msg") != want {
		t.Errorf("got %s, want %q", value.Repr(out.Result.Dict), want)
	}
}

func TestModuleWithoutPythonIsNoChange(t *testing.T) {
	rig := newRunnerRig(t, Options{})
	rig.env.Describe = func(c resource.Change) { t.Errorf("expected no change, got %+v", c) }
	task := rig.task(t, "command", "", value.DictOf("_raw_params", "true"))
	task.Native, task.Python.Interpreter = false, "/nonexistent/python"
	if out := rig.run(t, task); out.Result.Lookup("rc") != int64(127) {
		t.Errorf("expected status 127, got %s", value.Repr(out.Result.Dict))
	}
}
