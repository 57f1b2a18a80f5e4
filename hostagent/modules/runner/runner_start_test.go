package runner

import (
	"os"
	"path/filepath"
	"testing"

	"volant/internal/py/value"
	"volant/wire"
)

func TestRunnerWithInactiveShim(t *testing.T) {
	rig := newRunnerRig(t, Options{})
	shim := filepath.Join(t.TempDir(), "python3")
	if err := os.WriteFile(shim, []byte("#!/bin/sh\nexit 127\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	task := rig.task(t, "ping", "", value.DictOf())
	task.Python.Interpreter = shim
	if out := rig.run(t, task); !out.Result.Bool("failed") {
		t.Errorf("configured: got %s, want a failure", value.Repr(out.Result.Dict))
	}
	task.Python.Interpreter, task.Python.Fallback = "auto", []string{shim}
	if out := rig.run(t, task); out.Path != "native" {
		t.Errorf("discovered: got the path %q, want native", out.Path)
	}
	task.Options.Dict = value.DictOf("shell_executable", "/nonexistent/sh")
	task.Python.Interpreter = rig.core.Python
	task.Python.Fallback = []string{rig.core.Python}
	if out := rig.run(t, task); out.Result.Lookup("rc") != int64(127) {
		t.Errorf("missing shell: got %s, want rc 127", value.Repr(out.Result.Dict))
	}
	task.Mode = wire.ModeRead
	if out := rig.run(t, task); out.Fault == nil || out.Fault.Code != wire.FaultWouldAct {
		t.Errorf("reading ahead: got %+v, want a refusal", out)
	}
}

func TestDiscoveryIgnoresTaskEnvironment(t *testing.T) {
	rig := newRunnerRig(t, Options{})
	task := rig.task(t, "ping", "", value.DictOf())
	rig.env.Environ = []string{"PATH=/nonexistent"}
	task.Python.Interpreter, task.Python.Fallback = "auto", []string{filepath.Base(rig.core.Python)}
	task.Environment = []wire.EnvVar{{Name: "PATH", Value: filepath.Dir(rig.core.Python)}}
	if out := rig.run(t, task); !out.Found.Absent {
		t.Errorf("found %s, want nothing", out.Found.Path)
	}
	task.Options.Dict = value.DictOf("shell_executable", "PATH="+filepath.Dir(rig.core.Python)+" /bin/sh")
	if found := rig.r.(*runner).Find(t.Context(), rig.env.Environ, task); found.Path != rig.core.Python {
		t.Errorf("through the shell: found %s, want %s", found.Path, rig.core.Python)
	}
}

func TestRawUsesLoginShell(t *testing.T) {
	rig := newRunnerRig(t, Options{})
	rig.env.Environ = []string{"SHELL=/bin/bash"}
	task := &wire.Task{Module: "ansible.builtin.raw", Native: true}
	task.Args.Dict, task.Options.Dict = value.DictOf("_raw_params", "echo {a,b}"), value.DictOf("login_shell", true)
	if got := rig.run(t, task).Result.Lookup("stdout"); got != "a b\n" {
		t.Errorf("got %q, want bash's expansion", got)
	}
}

func TestJobDirectoryFollowsShell(t *testing.T) {
	rig, home := newRunnerRig(t, Options{}), t.TempDir()
	rig.env.Home = t.TempDir()
	task := &wire.Task{Options: wire.Dict{Dict: value.DictOf("shell_executable", "echo hello; HOME="+home+" /bin/sh")}}
	if dir, err := rig.r.(*runner).asyncDir(t.Context(), rig.env, task); err != nil || dir != home+"/.ansible_async" {
		t.Errorf("got %s, %v, want a directory in %s", dir, err, home)
	}
}
