package osuser

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// Share sets an environment variable of the process to the path of a text. Unlike a path from Add,
// it also works for the programs that the process starts, until the process ends.
func (g *Files) Share(variable, text string) {
	g.shared, g.variables = append(g.shared, text), append(g.variables, variable)
}

// share starts a process that only keeps the shared texts open, so that its user can open them
// through /proc. The process of cmd cannot do that itself: volant closes its /proc entries to others.
// The holder waits for the end of a pipe that cmd inherits, so it ends with cmd, even after SIGKILL
// and without the server.
func (g *Files) share(cmd *exec.Cmd) error {
	if len(g.variables) == 0 {
		return nil
	}
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	g.files = append(g.files, r, w)
	holder := exec.Command("/bin/sh", "-c", "read -r line", "volant-files") //nolint:noctx // it ends with cmd
	holder.Dir, holder.Env, holder.Stdin, holder.SysProcAttr = "/", []string{}, r, &syscall.SysProcAttr{Setsid: true}
	g.User.Prepare(holder)
	if err := (&Files{User: g.User, Texts: g.shared}).Start(holder); err != nil {
		return fmt.Errorf("creating temporary files: %w", err)
	}
	go holder.Wait() //nolint:errcheck // ends with the holder, whose read always fails
	for i, name := range g.variables {
		cmd.Env = append(cmd.Env, fmt.Sprintf("%s=/proc/%d/fd/%d", name, holder.Process.Pid, 3+i))
	}
	cmd.ExtraFiles = append(cmd.ExtraFiles, w)
	return nil
}
