package runner

import (
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/py/value"
	"volant/internal/pyshim"
	"volant/internal/testkit/shimtest"
	"volant/wire"
)

func newShimRig(t *testing.T) (*runnerRig, shimtest.Manager) {
	rig := newRunnerRig(t, Options{Shims: pyshim.NewCache()})
	manager := shimtest.New(t, "pyenv", rig.core.Python)
	rig.env.Environ = manager.Environ()
	return rig, manager
}

func TestShimStartsOnceForAllModules(t *testing.T) {
	rig, manager := newShimRig(t)
	task := rig.task(t, "command", "", value.DictOf("_raw_params", "printenv PYENV_VERSION OWN"))
	task.Python.Fallback = []string{"python3"}

	for _, interpreter := range []string{manager.Shim("python3"), "python3", "/usr/bin/env python3", "auto"} {
		for _, path := range []string{"native", "python"} {
			task.Native = path == "native"
			task.Python.Interpreter = interpreter
			task.Environment = []wire.EnvVar{{Name: "OWN", Value: interpreter}}

			out := rig.run(t, task)
			if want := "one\n" + interpreter; out.Path != path || out.Result.Lookup("stdout") != want {
				t.Errorf("got %s from %q, want %q from %q", value.Repr(out.Result.Dict), out.Path, want, path)
			}
			if interpreter == "auto" && out.Found.Path != manager.Shim("python3") {
				t.Errorf("discovered %s, want the shim", out.Found.Path)
			}
		}
	}
	if starts := manager.Starts(); starts != 1 {
		t.Errorf("got %d starts of the shim, want 1", starts)
	}

	task.NoFastPaths = true
	rig.run(t, task)
	if starts := manager.Starts(); starts != 2 {
		t.Errorf("got %d starts of the shim, want a second one without fast paths", starts)
	}
}

func TestTaskEnvironmentSelectsTheVersionOfAShim(t *testing.T) {
	const source = "from ansible.module_utils.basic import AnsibleModule\nimport sys\nAnsibleModule({}).exit_json(prefix=sys.prefix)\n"
	rig, manager := newShimRig(t)
	task := rig.task(t, "prefix", source, value.DictOf())
	task.Python.Interpreter = manager.Shim("python3")

	for _, version := range []string{"one", "two"} {
		task.Environment = []wire.EnvVar{{Name: "PYENV_VERSION", Value: version}}
		want := filepath.Join(manager.Root, "versions", version)
		if out := rig.run(t, task); out.Result.Lookup("prefix") != want {
			t.Errorf("got %s, want the virtual environment %s", value.Repr(out.Result.Dict), want)
		}
	}
}

func TestInactiveShimStartsOnceIfItWasDiscovered(t *testing.T) {
	rig, manager := newShimRig(t)
	rig.env.Environ = append(rig.env.Environ, "PYENV_VERSION=missing")
	task := rig.task(t, "ping", "", value.DictOf())
	task.Python.Interpreter = "auto"
	task.Python.Fallback = []string{"python3"}

	for range 2 {
		if out := rig.run(t, task); out.Path != "native" || manager.Starts() != 1 {
			t.Errorf("got %q after %d starts, want native after 1", out.Path, manager.Starts())
		}
	}

	task.Python.Interpreter = manager.Shim("python3")
	task.Python.Fallback = nil
	if out := rig.run(t, task); out.Result.Lookup("rc") != int64(127) {
		t.Errorf("configured: got %s, want rc 127", value.Repr(out.Result.Dict))
	}
}

func TestWrapperAmongShimsKeepsItsEffects(t *testing.T) {
	rig, manager := newShimRig(t)
	shimtest.Write(t, manager.Shim("python"), "#!/bin/sh\numask 057\nexec python3 \"$@\"\n")
	task := rig.task(t, "command", "", value.DictOf("_raw_params", "sh -c umask"))
	task.Python.Interpreter = manager.Shim("python")

	out := rig.run(t, task)
	if out.Result.Lookup("stdout") != "0057" || !strings.Contains(out.Path, "wrapper") {
		t.Errorf("got %s from %q, want the wrapper's umask", value.Repr(out.Result.Dict), out.Path)
	}
}
