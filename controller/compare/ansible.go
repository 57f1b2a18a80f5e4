package compare

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"volant/controller/lang/compile"
	"volant/controller/lang/vault"
	"volant/controller/plugins"
	"volant/controller/union"
)

// Ansible describes a run of ansible-playbook.
type Ansible struct {
	Core      *union.Core
	Dir       string
	Arguments []string // the command line, with the name of the program
	Playbooks int      // how many it names
	// Volant is the finished run of Volant.
	Volant *Run
	// OmittedHosts are left out of every play.
	OmittedHosts []string
	// Callbacks are the files of the callbacks that may run.
	Callbacks                []string
	Vault                    []vault.Secret
	Password, BecomePassword string
}

const (
	// maxRecord limits the size of one task's record.
	maxRecord = 512 << 20
	// maxOutput limits what is kept of the output of ansible-playbook, for the message of an error.
	maxOutput = 4 << 10
	// stopTimeout is how long ansible-playbook may take to end after an interrupt.
	stopTimeout = 10 * time.Second
)

// Run runs ansible-playbook under the guard of plugins/capture.py, and adds its records to into.
// Secrets and extra variables reach it through a private socket, and are in no argument or file.
func (a *Ansible) Run(ctx context.Context, into *Run) error {
	dir, err := os.MkdirTemp("/tmp", "volant-compare-") // TMPDIR may be too long for a socket
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // it holds only sockets
	defer closeSSH(context.WithoutCancel(ctx), filepath.Join(dir, "ssh"))
	address := filepath.Join(dir, "socket")
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", address)
	if err != nil {
		return err
	}
	defer listener.Close() //nolint:errcheck // serve has ended
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	served := make(chan error, 1)
	go func() { // ends with an empty message or an error
		err := a.serve(listener, into)
		_ = listener.Close()
		served <- err
		cancel()
	}()
	var output tail
	cmd := exec.CommandContext(ctx, cmp.Or(a.Core.Python, "python3"), "-c", union.WithoutWorkingDirectory+plugins.CaptureSource, address)
	cmd.Dir, cmd.Stdout, cmd.Stderr = a.Dir, &output, &output
	if a.Core.Python == "" {
		cmd.Env = append(cmd.Environ(), "PYTHONPATH="+filepath.Dir(a.Core.Path))
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // nothing can prompt, and an interrupt reaches the workers
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = stopTimeout
	err = cmd.Run()
	for range 2 { // the first connection may still wait for the request
		if end, err := new(net.Dialer).DialContext(context.WithoutCancel(ctx), "unix", address); err == nil {
			_ = end.Close()
		}
	}
	if err := <-served; err != nil {
		return err
	}
	if into.finished < a.Playbooks && !hostsFailed(err, into) {
		return fmt.Errorf("ansible-playbook did not finish: %s", cmp.Or(strings.TrimSpace(string(output.text)), fmt.Sprint(err)))
	}
	return nil
}

// closeSSH ends the connections that ansible-playbook has left open in dir.
func closeSSH(ctx context.Context, dir string) {
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	sockets, _ := os.ReadDir(dir) // it does not exist without SSH
	for _, socket := range sockets {
		// After an error, the connection ends with ControlPersist.
		_ = exec.CommandContext(ctx, "ssh", "-F", os.DevNull, "-S", filepath.Join(dir, socket.Name()), "-O", "exit", "host").Run()
	}
}

// hostsFailed reports whether ansible-playbook has left out later playbooks because of the hosts' results.
func hostsFailed(err error, run *Run) bool {
	exit, ok := errors.AsType[*exec.ExitError](err)
	return ok && run.finished > 0 && exit.ExitCode() == 2
}

// serve sends the request, and then takes one message from each connection. A host's next task
// starts only after the message of its previous one, so this keeps their order.
func (a *Ansible) serve(listener net.Listener, into *Run) error {
	c, err := listener.Accept()
	if err != nil {
		return err
	}
	_ = json.NewEncoder(c).Encode(a.request()) // without it, the run does not finish
	_ = c.Close()
	for {
		c, err := listener.Accept()
		if err != nil {
			return err
		}
		message, err := io.ReadAll(io.LimitReader(c, maxRecord+1))
		_ = c.Close()
		switch {
		case err != nil || len(message) == 0:
			return err
		case len(message) > maxRecord:
			return fmt.Errorf("a result of ansible-playbook is larger than %d MiB", maxRecord>>20)
		}
		if err := into.addEncoded(message); err != nil {
			return err
		}
	}
}

func (a *Ansible) request() map[string]any {
	secrets := []map[string]string{}
	for _, s := range a.Vault {
		secrets = append(secrets, map[string]string{"id": s.ID, "key": hex.EncodeToString(s.Key)})
	}
	return map[string]any{
		"arguments": a.Arguments, "omitted_hosts": append([]string{}, a.OmittedHosts...), "callbacks": append([]string{}, a.Callbacks...),
		"vault": secrets, "passwords": []string{a.Password, a.BecomePassword}, "readers": compile.Readers(), "skip_reason": compile.NotEvaluatedReason,
		"mounts": a.Volant.mounts,
	}
}

// tail keeps the last maxOutput bytes that are written to it.
type tail struct{ text []byte }

// Write implements io.Writer.
func (t *tail) Write(b []byte) (int, error) {
	t.text = append(t.text, b...)
	t.text = t.text[max(0, len(t.text)-maxOutput):]
	return len(b), nil
}
