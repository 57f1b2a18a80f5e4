package harness

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Typed runs a command in the foreground of a new terminal, and returns what that showed and the exit code.
// dialog alternates between a question and its answer. Any further question ends in the time limit.
func Typed(t *testing.T, cmd *exec.Cmd, dialog ...string) (shown string, code int) {
	t.Helper()
	user, program := TerminalPair(t)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = program, program, program
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	late := time.AfterFunc(Patience*time.Minute, func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) })
	defer late.Stop()
	_ = program.Close() // so that reading ends with the command
	answered, b := 0, make([]byte, 4096)
	for {
		n, err := user.Read(b)
		shown += string(b[:n])
		if err != nil {
			break
		}
		if len(dialog) > 0 && strings.Contains(shown[answered:], dialog[0]) {
			if _, err := user.WriteString(dialog[1]); err != nil {
				t.Fatal(err)
			}
			answered, dialog = len(shown), dialog[2:]
		}
	}
	_ = cmd.Wait() // the caller checks the code
	if len(dialog) > 0 {
		t.Fatalf("expected the question %q:\n%s", dialog[0], shown)
	}
	return strings.ReplaceAll(shown, "\r\n", "\n"), cmd.ProcessState.ExitCode()
}
