package subtask

import (
	"context"

	"volant/stage"
	"volant/wire"
)

// RunTree stages and runs a tree, for tests that import the modules.
func RunTree(ctx context.Context, runner Runner, task *wire.Task, dir *stage.Dir, fetch stage.Fetch) (*wire.Outcome, error) {
	t, err := readTree(task, "/")
	if err == nil {
		err = t.stage(ctx, fetch, task, dir)
	}
	if err != nil {
		return nil, err
	}
	return t.run(ctx, runner, &Env{Umask: 0o027, Staging: dir.Path}, task)
}
