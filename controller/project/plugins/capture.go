package plugins

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"volant/controller/project/union"
)

//go:embed capture/*.py
var captureFiles embed.FS

// captureModules are the modules in that directory. Each imports only earlier ones.
var captureModules = []string{"hooks", "records", "command", "guard", "tasks", "main"}

// captureProgram returns a Python program that contains and runs them.
func captureProgram() string {
	source := func(name string) []byte {
		text, _ := captureFiles.ReadFile("capture/" + name + ".py") // it is embedded
		return text
	}
	var modules strings.Builder
	for _, name := range captureModules {
		fmt.Fprintf(&modules, "%q: %+q, ", name, source(name))
	}
	return fmt.Sprintf("%s%s\nrun({%s})\n", union.WithoutWorkingDirectory, source("load"), modules.String())
}

// captureStopTimeout is how long ansible-playbook may take to end after an interrupt.
const captureStopTimeout = 10 * time.Second

// Capture runs ansible-playbook in dir for volant compare, and returns its exit code. address is the
// socket that capture/main.py talks to. Its directory also receives the sockets of SSH.
func Capture(ctx context.Context, core *union.Core, dir, address string, output io.Writer) (int, error) {
	defer closeSSH(context.WithoutCancel(ctx), filepath.Join(filepath.Dir(address), "ssh"))
	cmd := exec.CommandContext(ctx, cmp.Or(core.Python, "python3"), "-c", captureProgram(), address)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, output, output
	cmd.Env = append(cmd.Environ(), core.Environ...)
	if core.Python == "" {
		cmd.Env = append(cmd.Environ(), "PYTHONPATH="+filepath.Dir(core.Path))
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // nothing can prompt, and an interrupt reaches the workers
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = captureStopTimeout
	err := cmd.Run()
	return cmd.ProcessState.ExitCode(), err
}

// closeSSH ends the connections that ansible-playbook has left open in dir.
func closeSSH(ctx context.Context, dir string) {
	ctx, cancel := context.WithTimeout(ctx, captureStopTimeout)
	defer cancel()
	sockets, _ := os.ReadDir(dir) // it does not exist without SSH
	for _, socket := range sockets {
		// After an error, the connection ends with ControlPersist.
		_ = exec.CommandContext(ctx, "ssh", "-F", os.DevNull, "-S", filepath.Join(dir, socket.Name()), "-O", "exit", "host").Run()
	}
}
