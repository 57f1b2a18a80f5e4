package runner

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/hostagent/python/coretest"
	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/internal/testkit/testwait"
	"volant/stage"
	"volant/wire"
	"volant/wire/frame"
)

// runnerRig runs tasks whose manifests are directories the test made.
type runnerRig struct {
	core coretest.Core
	r    subtask.Runner
	env  *subtask.Env
	dirs map[stage.Hash]string
}

func newRunnerRig(t *testing.T, opt Options) *runnerRig {
	rig := &runnerRig{core: coretest.Find(t), r: New(opt), dirs: map[stage.Hash]string{}}
	t.Cleanup(func() {
		if err := rig.r.Close(); err != nil {
			t.Error(err)
		}
	})
	base := t.TempDir()
	rig.core.Base(t, base)
	rig.dirs[stage.Hash{1}] = base
	rig.env = &subtask.Env{
		Staging: given(t.TempDir()), Cache: t.TempDir(), Cwd: t.TempDir(), Environ: os.Environ(), Umask: 0o22,
		Layout: func(_ context.Context, h stage.Hash) (string, error) { return rig.dirs[h], nil },
	}
	return rig
}

func (rig *runnerRig) task(t *testing.T, module, src string, args *value.Dict) *wire.Task {
	extra := t.TempDir()
	var file, fqn string
	if src == "" {
		file, fqn = rig.core.Module(t, extra, module)
	} else {
		file, fqn = coretest.Source(t, extra, module, src)
	}
	h := stage.HashBytes([]byte(extra))
	rig.dirs[h] = extra
	return &wire.Task{
		Module: "ansible.builtin." + module, Args: wire.Dict{Dict: args}, Native: src == "",
		Python: &wire.Python{Base: stage.Hash{1}, Extra: h, FQN: fqn, File: file, Style: 1, Shebang: "/usr/bin/python", Core: "2.19.12", Interpreter: rig.core.Python},
	}
}

func (rig *runnerRig) run(t *testing.T, task *wire.Task) *wire.Outcome {
	t.Helper()
	out, err := rig.r.Run(t.Context(), rig.env, task)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestRunnerPaths(t *testing.T) {
	rig := newRunnerRig(t, Options{})
	out := rig.run(t, rig.task(t, "ping", "", value.DictOf()))
	if out.Path != "native" || out.Result.Lookup("ping") != "pong" {
		t.Errorf("%s: %s", out.Path, value.Repr(out.Result.Dict))
	}
	task := rig.task(t, "ping", "", value.DictOf())
	task.Native = false
	if out := rig.run(t, task); out.Path != "python" || out.Result.Lookup("ping") != "pong" || out.Timings.Work == 0 {
		t.Errorf("%s: %s", out.Path, value.Repr(out.Result.Dict))
	}
	if out := rig.run(t, rig.task(t, "command", "", value.DictOf("_raw_params", "a\x00b"))); !strings.HasPrefix(out.Path, "python (handed back: ") {
		t.Errorf("%s: %s", out.Path, value.Repr(out.Result.Dict))
	}
	task = rig.task(t, "mine", "from ansible.module_utils.basic import AnsibleModule\nimport os\nAnsibleModule({}).exit_json(c=os.environ['C'], h=os.environ.get('HOME'))\n", value.DictOf())
	task.Environment = []wire.EnvVar{{Name: "C", Value: "1"}}
	if out := rig.run(t, task); out.Result.Lookup("c") != "1" || out.Result.Lookup("h") != os.Getenv("HOME") {
		t.Error(value.Repr(out.Result.Dict))
	}
	raw := &wire.Task{Module: "ansible.builtin.raw", Native: true, Args: wire.Dict{Dict: value.DictOf("_raw_params", "echo $0 out; echo err >&2; exit 7")}}
	if out := rig.run(t, raw); value.Repr(out.Result.Dict) != `{'rc': 7, 'stdout': '/bin/sh out\n', 'stderr': 'err\n'}` {
		t.Error(value.Repr(out.Result.Dict))
	}
	if out := rig.run(t, &wire.Task{Module: "ansible.builtin.nosuch", Native: true}); out.Fault == nil || out.Fault.Code != wire.FaultModule {
		t.Errorf("%+v", out)
	}
}

func TestRunnerDiscovers(t *testing.T) {
	rig := newRunnerRig(t, Options{})
	task := rig.task(t, "ping", "", value.DictOf())
	task.Python.Interpreter, task.Python.Fallback = "auto", []string{"nosuchpython", "/bin/sh"}
	out := rig.run(t, task)
	if out.Found == nil || out.Found.Path != "/bin/sh" || out.Found.Absent || len(out.Found.Warnings) != 1 {
		t.Errorf("%+v", out.Found)
	}
	task.Python.Fallback = []string{"nosuchpython"}
	out = rig.run(t, task)
	if f := out.Found; f == nil || !f.Absent || f.Warnings[0] != `No python interpreters found for host %s (tried ['nosuchpython']).` {
		t.Errorf("%+v", f)
	}
	task.Python.Interpreter, task.Native = "/nonexistent/python", false
	out = rig.run(t, task)
	if msg, _ := out.Result.Str("msg"); msg != "The module interpreter '/nonexistent/python' was not found." {
		t.Error(value.Repr(out.Result.Dict))
	}
}

// given is a staging directory that is a known one.
func given(dir string) func() string { return func() string { return dir } }

// Without Python, lineinfile opens the pipe itself and blocks.
func TestAbandonedModuleChangesNothing(t *testing.T) {
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	x, err := subtask.NewExecutor(subtask.Config{Runner: New(Options{}), CacheDir: dir + "/cache", StagingDir: dir + "/staging"})
	must(t, err)
	defer func() { must(t, x.Close()) }()
	conversation := subtask.NewConversation(nil, frame.NewWriter(io.Discard))
	hooks := subtask.Hooks{Started: func() error { return nil }}
	edit := wire.Dict{Dict: value.DictOf("path", pipe, "line", "late")}

	out := x.Execute(t.Context(), conversation, &wire.Task{Module: "lineinfile", Native: true, Args: edit, Mode: wire.ModeRead}, hooks)
	if out.Fault == nil || out.Fault.Code != wire.FaultWouldAct {
		t.Fatalf("got %+v, expected that a pipe is not read ahead", out)
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	writer := make(chan *os.File, 1)
	go func() {
		f, _ := os.OpenFile(pipe, os.O_WRONLY, 0) // returns once the module has opened the pipe
		writer <- f
		cancel(subtask.ErrCancelled)
	}()
	out = x.Execute(ctx, conversation, &wire.Task{Module: "lineinfile", Native: true, Args: edit}, hooks)
	if out.Fault == nil || out.Fault.Code != wire.FaultCancelled || !out.Fault.Started || !x.Blocked() {
		t.Fatalf("got %+v, expected a canceled and abandoned sub-task", out)
	}
	if out = x.Execute(t.Context(), conversation, &wire.Task{Module: "ping", Native: true}, hooks); out.Fault != nil {
		t.Errorf("got %v, expected the next sub-task to work", out.Fault)
	}
	must(t, (<-writer).Close())
	if !testwait.Poll(time.Minute, func() bool { return !x.Blocked() }) {
		t.Fatal("expected the module to end with the pipe")
	}
	if st, err := os.Lstat(pipe); err != nil || st.Mode()&os.ModeNamedPipe == 0 {
		t.Errorf("got %v, %v; expected the abandoned module to leave the pipe in place", st, err)
	}
}
