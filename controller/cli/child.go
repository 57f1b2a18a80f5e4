package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"time"

	"volant/controller/engine/run"
)

// childExitTimeout is how long an interrupted command may take to exit.
const childExitTimeout = time.Minute

// RunChild runs this program again, as the command of ansible-core called name, and returns its
// exit code.
func (p *Session) RunChild(ctx context.Context, dir string, out, errs io.Writer, name string, args []string, env ...string) (int, error) {
	if p.ownName() {
		name, args = "volant", append([]string{Aliases[name]}, args...)
	}
	cmd := exec.CommandContext(ctx, p.Program)
	cmd.Args = append([]string{name}, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	if p.Stdin != nil {
		cmd.Stdin = p.Stdin
	}
	cmd.Stdout, cmd.Stderr = out, errs
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = childExitTimeout
	err := cmd.Run()
	var ended *exec.ExitError
	switch {
	case errors.As(err, &ended) && ended.ExitCode() < 0: // by a signal
		return run.CodeError, nil
	case errors.As(err, &ended):
		return ended.ExitCode(), nil
	}
	return 0, err
}
