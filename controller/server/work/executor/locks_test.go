package executor

import (
	"bufio"
	"errors"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestWriterOfFindsTheProcessThatLocksAFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "record")
	cmd := exec.CommandContext(t.Context(), "flock", "--no-fork", path, "sh", "-c", "echo; exec cat")
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	must(t, inErr, outErr, cmd.Start())
	_, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	if pid, err := writerOf(path, "FLOCK"); pid != cmd.Process.Pid {
		t.Errorf("expected the process %d, got %d, %v", cmd.Process.Pid, pid, err)
	}
	must(t, in.Close(), cmd.Wait())
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
