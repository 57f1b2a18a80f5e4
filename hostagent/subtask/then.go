package subtask

import (
	"context"
	"path/filepath"

	"volant/internal/mounts"
	"volant/internal/py/value"
	"volant/stage"
	"volant/wire"
)

// stageThen stages the file that copy will need if stat finds another one. It returns an
// empty path when the host has the same file, or when that cannot be told yet.
func (x *Executor) stageThen(ctx context.Context, t *taskHandle, task *wire.Task, dir *stage.Dir) (string, error) {
	next := task.Then
	if next == nil || next.File == nil || task.Check || next.Differs.Len() == 0 {
		return "", nil
	}
	if task.Mode == wire.ModeRead {
		return notStaged, nil
	}
	if err := x.fits(next.File); err != nil {
		return "", err
	}
	path, _ := task.Args.Str("path")
	there := tree{cwd: x.login().Cwd, dest: path, force: next.Checksum != "", remote: mounts.Current()}
	if task.Args.Bool("follow") && filepath.IsAbs(path) && !there.remote.Holds(path) {
		if real, err := filepath.EvalSymlinks(path); err == nil {
			there.dest = real
		}
	}
	if there.compare(&treeEntry{sha1: next.Checksum, size: next.File.Size}) != stateDiffers {
		return "", nil
	}
	paths, err := stageFiles(ctx, t, dir, *next.File)
	if err != nil {
		return "", err
	}
	return paths[0], nil
}

// notStaged replaces the path of a file that is not fetched because the sub-task is read-only. It is not a
// valid path.
const notStaged = "\x00"

// runNext runs the module that the result of stat calls for. It leaves that to the
// controller where stat failed or did not run as a built-in module, or where the next
// module needs Python.
func runNext(ctx context.Context, runner Runner, env *Env, task *wire.Task, staged string, out *wire.Outcome) (*wire.Outcome, error) {
	if out.Fault != nil || out.Path != "native" {
		return out, nil
	}
	if task.Mode == wire.ModeLog { // only what read ran ahead, which leaves the file module
		return runner.Run(ctx, env, nativeTask(task, "ansible.legacy.file", task.Then.Same.Dict))
	}
	module, args := nextModule(task.Then, out.Result.Dict, staged)
	switch {
	case module == "":
		return out, nil
	case module == "ansible.legacy.copy" && staged == notStaged:
		return Fault(wire.FaultWouldAct, false, errWouldAct), nil
	}
	next, err := runner.Run(ctx, env, nativeTask(task, module, args))
	switch {
	case err != nil:
		return nil, err
	case next.Fault != nil && (next.Fault.Started || next.Fault.Code == wire.FaultWouldAct):
		return next, nil
	case next.Fault == nil:
		out.Then = next.Result
		out.ReadOnly = out.ReadOnly && next.ReadOnly
	}
	return out, nil
}

// nextModule is the module that the result of stat calls for, or empty.
func nextModule(next *wire.Then, found *value.Dict, staged string) (module string, args *value.Dict) {
	stat, ok := found.Lookup("stat").(*value.Dict)
	if !ok || found.Bool("failed") {
		return "", nil
	}
	exists := stat.Bool("exists")
	sum, _ := stat.Str("checksum")
	switch {
	case exists && (next.Checksum == "" || stat.Bool("isdir")):
		return "", nil
	case exists && sum == next.Checksum:
		if next.Same.Len() == 0 {
			return "", nil
		}
		return "ansible.legacy.file", next.Same.Dict
	case staged == "":
		return "", nil
	}
	args = next.Differs.Clone()
	args.Set(next.File.Arg, staged)
	return "ansible.legacy.copy", args
}
