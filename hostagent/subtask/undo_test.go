package subtask

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"

	"volant/hostagent/undo/resource"
	"volant/wire"
	"volant/wire/frame"
)

// editRunner writes a file, and then does what the test wants.
type editRunner struct {
	path string
	then func(ctx context.Context) error
}

func (r editRunner) Run(ctx context.Context, env *Env, _ *wire.Task) (*wire.Outcome, error) {
	env.Describe(resource.File(r.path))
	if err := os.WriteFile(r.path, nil, 0o600); err != nil {
		return nil, err
	}
	return nil, r.then(ctx)
}

func (editRunner) Close() error { return nil }

func TestFaultsReportChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		identity, err := age.GenerateX25519Identity()
		if err != nil {
			t.Fatal(err)
		}
		for name, c := range map[string]struct {
			then func(ctx context.Context) error
			want wire.Reversal
		}{
			"panic":     {func(context.Context) error { panic("a bug") }, wire.ReversalExact},
			"timeout":   {func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, wire.ReversalExact},
			"abandoned": {func(context.Context) error { <-t.Context().Done(); return io.EOF }, wire.ReversalNone},
		} {
			dir := t.TempDir()
			x, err := NewExecutor(Config{
				Runner:   editRunner{filepath.Join(dir, "file"), c.then},
				CacheDir: filepath.Join(dir, "cache"), StagingDir: filepath.Join(dir, "staging"), UndoDir: filepath.Join(dir, "undo"),
			})
			if err != nil {
				t.Fatal(err)
			}
			task := &wire.Task{
				Module: "edit", Timeout: int64(300 * time.Millisecond),
				Undo: &wire.UndoScope{Run: "run", Host: "web", Recipients: []string{identity.Recipient().String()}},
			}
			out := x.Execute(t.Context(), NewConversation(nil, frame.NewWriter(io.Discard)), task, Hooks{Started: func() error { return nil }})
			if out.Fault == nil || out.Changes == nil || len(out.Changes.List) != 1 || out.Changes.List[0].Reversal != c.want {
				t.Errorf("%s: got %v and %+v, want a fault and one change with the reversal %q", name, out.Fault, out.Changes, c.want)
			}
			if err := x.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}
