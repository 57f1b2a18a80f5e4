package modules

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"volant/hostagent/modules/native"
	"volant/hostagent/proc"
	"volant/hostagent/undo/resource"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// rawModule runs a command line with a shell and nothing else: no arguments
// are checked, and the result has only rc, stdout and stderr. An argument other
// than these is a staged file: its path replaces its name in the line.
func rawModule(ctx context.Context, env *native.Env, args *value.Dict) (native.Result, error) {
	return RunRaw(ctx, env, args, proc.Launch{Login: env.Environ})
}

// chdirPrefix matches how the script action begins a line for its option chdir.
var chdirPrefix = lazyregexp.New(`^cd (?:[^\s'"]|'[^']*'|"'")+ && `)

// RunRaw is rawModule with the task's environment apart from the login's. A shell in launch replaces
// the argument executable.
func RunRaw(ctx context.Context, env *native.Env, args *value.Dict, launch proc.Launch) (native.Result, error) {
	line, _ := args.Str("_raw_params")
	shell, _ := args.Str("executable")
	for k, v := range args.All() {
		name, _ := value.Text(k)
		path, ok := value.Text(v)
		if ok && name != "" && name != "_raw_params" && name != "executable" {
			line = strings.ReplaceAll(line, name, path)
			if dir := env.StagingDir(); dir != "" && strings.HasPrefix(path, dir+"/") { // staged: a script to run
				if err := makeExecutable(env, path); err != nil {
					return nil, fmt.Errorf("making a staged file executable: %w", err)
				}
			}
		}
	}
	launch.Shell = cmp.Or(launch.Shell, shell)
	chdir := chdirPrefix.FindString(line)
	argv, environ, input := launch.Command(chdir, line[len(chdir):])
	r, err := env.Run(ctx, &native.Command{Argv: argv, Env: environ, Bare: true, Stdin: input, Live: true})
	var oe *native.OSError
	if errors.As(err, &oe) {
		return value.DictOf("rc", int64(127), "stdout", "", "stderr", "/bin/sh: 1: "+argv[0]+": "+shellWords(oe)+"\n"), nil
	}
	if err != nil {
		return nil, err
	}
	if r.RC < 0 {
		r.RC = 128 - r.RC // as the shell between would say
	}
	return value.DictOf("rc", int64(r.RC), "stdout", string(r.Stdout), "stderr", string(r.Stderr)), nil
}

func shellWords(e *native.OSError) string {
	if e.Errno == 2 {
		return "not found"
	}
	return value.Strerror(e.Errno)
}

// makeExecutable replaces a staged file with an executable copy. A process that was forked
// during staging may still have the original open for writing, and running that would fail
// with ETXTBSY.
func makeExecutable(env *native.Env, path string) error {
	if err := env.Act(resource.Scratch()); err != nil {
		return err
	}
	staged, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = staged.Close() }()
	if err := os.Remove(path); err != nil {
		return err
	}
	return errors.Join(proc.WriteProgram(path, staged), os.Chmod(path, 0o700))
}
