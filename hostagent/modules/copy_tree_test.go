package modules_test

import (
	"bytes"
	"context"
	"crypto/sha1" //nolint:gosec // what the modules compare
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/hostagent/modules/runner"
	"volant/hostagent/selinux"
	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/stage"
	"volant/wire"
	"volant/wire/frame"
)

// treeFiles hold their own names. link is a link to a, so link/3 replaces a/3.
var treeFiles = strings.Fields("a/1 a/2 a/3 a/4.sh a/5.sh link/0 link/3 new/1 new/2 new/3 new/4 new/5 setgid/1 setgid/2")

// countingRunner counts the runs of the real modules, and notes the files in place of the host's log.
type countingRunner struct {
	subtask.Runner
	runs   int
	logged []string
}

func (r *countingRunner) Run(ctx context.Context, env *subtask.Env, t *wire.Task) (*wire.Outcome, error) {
	name, _ := t.Args.Str("_original_basename")
	r.runs, r.logged = r.runs+1, append(r.logged, t.Module+" "+name)
	env.Logged(func(pairs ...string) {
		r.logged = append(r.logged, t.Module+" "+pairs[slices.Index(pairs, "_original_basename")+1])
	})
	return r.Runner.Run(ctx, env, t)
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// serving is a conversation with a controller that has these blobs.
func serving(blobs map[stage.Hash]string) *subtask.Conversation {
	var sent bytes.Buffer
	var answers []wire.Message
	return subtask.NewConversation(func() (wire.Message, error) {
		if len(answers) == 0 {
			m, err := frame.NewReader(&sent).Read()
			if err != nil {
				return nil, err
			}
			for _, h := range m.(*wire.Want).Hashes {
				answers = append(answers, &wire.Blob{Hash: h}, &wire.Data{Data: []byte(blobs[h]), Last: true})
			}
		}
		next := answers[0]
		answers = answers[1:]
		return next, nil
	}, frame.NewWriter(&sent))
}

// copyBatch copies files in one sub-task, and returns how many it did.
func copyBatch(t *testing.T, x *subtask.Executor, dest string, args *value.Dict, names []string) int {
	t.Helper()
	task := &wire.Task{Module: wire.TreeModule, Options: wire.Dict{Dict: value.DictOf("no_log", true)}}
	entries, blobs := value.ListOf(), map[stage.Hash]string{}
	for _, name := range names {
		hash, mode := stage.HashBytes([]byte(name)), "0644"
		if strings.HasSuffix(name, ".sh") {
			mode = "0755"
		}
		blobs[hash] = name
		task.Files = append(task.Files, wire.TaskFile{Hash: hash, Size: int64(len(name))})
		entries.Items = append(entries.Items, value.ListOf(name, fmt.Sprintf("%x", sha1.Sum([]byte(name))), mode)) //nolint:gosec // see import
	}
	file := args.Clone()
	file.Delete("validate")
	task.Args.Dict = value.DictOf("dest", dest, "force", true, "preserve", args.Lookup("mode") == "preserve", "copy", args, "file", file, "entries", entries)
	out := x.Execute(t.Context(), serving(blobs), task, subtask.Hooks{Started: func() error { return nil }})
	if out.Fault != nil {
		t.Fatal(out.Fault)
	}
	done, _ := out.Result.Lookup("done").(int64)
	if done == 0 {
		t.Fatal(value.Repr(out.Result.Dict))
	}
	return int(done)
}

// copyTwice copies treeFiles, spoils some, and copies again. It describes the files after each pass.
func copyTwice(t *testing.T, args *value.Dict, batch int) (seen []string, runs int) {
	t.Helper()
	dest := t.TempDir() + "/"
	r := &countingRunner{Runner: runner.New(runner.Options{})}
	x, err := subtask.NewExecutor(subtask.Config{Runner: r, CacheDir: t.TempDir(), StagingDir: t.TempDir()})
	must(t, err, os.Mkdir(dest+"a", 0o700), os.Symlink("a", dest+"link"), os.Mkdir(dest+"setgid", 0o700))
	_ = os.Chown(dest+"setgid", -1, 7) // needs root
	must(t, syscall.Chmod(dest+"setgid", 0o2770))
	for range 2 {
		for left := treeFiles; len(left) > 0; {
			left = left[copyBatch(t, x, dest, args, left[:min(batch, len(left))]):]
		}
		for _, name := range treeFiles {
			var st syscall.Stat_t
			text, err := os.ReadFile(dest + name)
			must(t, err, syscall.Lstat(dest+name, &st))
			label, _ := selinux.Label(dest + name)
			seen = append(seen, fmt.Sprintf("%s %o %d:%d %s %s", name, st.Mode, st.Uid, st.Gid, label, text))
		}
		_ = os.Chown(dest+"new/2", 9, -1) // needs root
		if selinux.Enabled() {
			must(t, selinux.SetLabel(dest+"setgid/2", "system_u:object_r:bin_t:s0"))
		}
		must(t, os.Chmod(dest+"a/2", 0o700), os.Chmod(dest+"a/5.sh", 0o644), os.WriteFile(dest+"new/3", []byte("NEW/3"), 0))
	}
	must(t, x.Close())
	return append(seen, r.logged...), r.runs
}

func TestPrecedentsDoWhatTheModulesDo(t *testing.T) {
	for _, pairs := range [][]any{
		{},
		{"mode", "0604"},
		{"mode", "a+rX"},
		{"mode", "preserve"},
		{"setype", "etc_t"},
		{"setype", "_default"},
		{"validate", "/bin/true %s"},
		{"owner", "3", "group", "4", "mode", "6755"},
	} {
		args := value.DictOf(pairs...)
		t.Run(value.Repr(args), func(t *testing.T) {
			if args.Has("owner") && os.Geteuid() != 0 {
				t.Skip("changing a file's owner needs root")
			}
			want, all := copyTwice(t, args, 1)
			got, runs := copyTwice(t, args, len(treeFiles))
			needsModules := args.Has("validate") || selinux.Enabled() && args.Lookup("setype") == "_default"
			if diff := cmp.Diff(want, got); diff != "" || (runs == all) != needsModules {
				t.Errorf("%v: %d of %d modules ran\n%s", pairs, runs, all, diff)
			}
		})
	}
}
