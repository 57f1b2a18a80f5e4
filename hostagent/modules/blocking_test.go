package modules

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/internal/testwait"
	"volant/wire"
	"volant/wire/frame"
)

func TestPipesAreHandedBack(t *testing.T) {
	dir := t.TempDir()
	pipe, file := filepath.Join(dir, "pipe"), filepath.Join(dir, "file")
	must(t, syscall.Mkfifo(pipe, 0o600))
	must(t, os.WriteFile(file, []byte("text"), 0o600))
	for module, args := range map[string]*value.Dict{
		"slurp":               value.DictOf("src", "pipe"),
		"lineinfile":          value.DictOf("path", pipe, "line", "x"),
		"blockinfile":         value.DictOf("path", pipe, "block", "x"),
		"replace":             value.DictOf("path", pipe, "regexp", "x"),
		"copy":                value.DictOf("src", file, "dest", pipe, "backup", true),
		"file":                value.DictOf("path", pipe, "_diff_peek", true),
		"get_url":             value.DictOf("url", "http://127.0.0.1:1/", "dest", pipe, "checksum", "sha1:00"),
		"ansible.posix.mount": value.DictOf("path", dir, "src", "x", "fstype", "x", "state", "present", "fstab", pipe),
	} {
		if _, err := Table[module](t.Context(), &Env{Name: module, Cwd: dir, Umask: -1}, args); !isHandBack(err) {
			t.Errorf("%s: got %v, expected a hand-back", module, err)
		}
	}
	for module, args := range map[string]*value.Dict{"slurp": value.DictOf("src", "/dev/null"), "stat": value.DictOf("path", pipe)} {
		if res, err := Table[module](t.Context(), &Env{Name: module, Umask: -1}, args); err != nil || res.Bool("failed") {
			t.Errorf("%s: got %v, %v; expected a native result", module, res, err)
		}
	}
}

// Without Python, lineinfile opens the pipe itself and blocks.
func TestAbandonedModuleChangesNothing(t *testing.T) {
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	x, err := subtask.NewExecutor(subtask.Config{Runner: NewRunner(RunnerOptions{}), CacheDir: dir + "/cache", StagingDir: dir + "/staging"})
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

func TestRemovalStopsWhenAbandoned(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a", "b", "c"} {
		must(t, os.MkdirAll(filepath.Join(dir, name, "sub"), 0o700))
	}
	left := func() int {
		entries, _ := os.ReadDir(dir)
		return len(entries)
	}
	env := &Env{abandoned: func() bool { return left() < 3 }}
	if err := env.removeAll(dir); err == nil || left() != 2 {
		t.Errorf("got %v and %d entries, expected an error and 2", err, left())
	}
}
