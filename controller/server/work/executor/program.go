package executor

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"syscall"
	"time"

	"volant/internal/capped"
)

// Program is a command from server.yml, which runs as the server's user.
type Program struct {
	Words []string // the program and its arguments
	Dir   string
	Env   []string
}

// Output runs the program with an input, and returns what it prints and its exit status. It
// discards standard error. It fails if the output exceeds most bytes, or if the program does not
// exit by itself: when ctx ends, it is killed with the programs that it has started.
func (p Program) Output(ctx context.Context, input []byte, most int) (output []byte, status int, _ error) {
	cmd := exec.CommandContext(ctx, p.Words[0], p.Words[1:]...) //nolint:gosec // from server.yml
	stdout := &capped.Head{Max: most + 1}
	cmd.Dir, cmd.Env, cmd.Stdin, cmd.Stdout, cmd.WaitDelay = p.Dir, p.Env, bytes.NewReader(input), stdout, time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	switch err := cmd.Run(); {
	case ctx.Err() != nil:
		return nil, 0, ctx.Err()
	case err != nil && cmd.ProcessState.ExitCode() <= 0:
		return nil, 0, err
	case stdout.Buf.Len() > most:
		return nil, 0, fmt.Errorf("it printed more than %d bytes", most)
	}
	return stdout.Buf.Bytes(), cmd.ProcessState.ExitCode(), nil
}
