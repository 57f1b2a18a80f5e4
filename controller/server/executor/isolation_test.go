package executor

import (
	"bufio"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/store/storetest"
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

func TestFailureOfOneRequestDoesNotHoldUpOthers(t *testing.T) {
	r, ana, id := rollingOut(t, "rollout: {waves: [100%]}")
	r.plan(nil)
	r.wave("web1 web2 web3 web4", "web1")
	r.is(id, model.PipelineHalted, "")
	storetest.Exec(t, r.DB, "UPDATE pipelines SET version = version + 1")
	storetest.Exec(t, r.DB, "UPDATE pipeline_stages SET body = 'damaged'")
	check := ask(ana, t, r.Executor, checkOnly)
	if _, err := r.pass(t.Context()); err == nil {
		t.Error("expected the pass to report the damaged pipeline")
	}
	r.expect(t, check.ID, model.RequestRunning, "")
}

func TestPanicsAreRecovered(t *testing.T) {
	e, _, _, _ := inGit(t, "")
	e.work.Go(func() { panic("in the background") })
	e.work.Wait()
	if err := Recovered(func() error { panic("here") }); err == nil || !strings.Contains(err.Error(), "panic: here") {
		t.Errorf("expected the panic as an error, got %v", err)
	}
}
