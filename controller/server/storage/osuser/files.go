package osuser

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/internal/jobenv"
)

// Files are texts that a process inherits as open files. They exist only in memory, and disappear with the
// last process that holds them, however it exits. Secrets therefore appear in no argument, environment or
// directory, and a run needs nothing from the server after it starts.
type Files struct {
	Texts  []string
	files  []*os.File // after the texts: the lease and the record
	User   *User      // that the process works as
	Volant bool       // the process is volant, whose arguments Start hides from other users

	shared, variables []string // see Share
}

// Add returns the path by which the process opens a text.
func (g *Files) Add(text string) string {
	g.Texts = append(g.Texts, text)
	return fmt.Sprintf("/proc/self/fd/%d", g.next()-1)
}

// next returns the next file descriptor number. The first three are the standard streams.
func (g *Files) next() int { return 3 + len(g.Texts) + len(g.files) }

// AddFile takes over an open file and returns its number in the process. No text may follow.
func (g *Files) AddFile(f *os.File) int {
	g.files = append(g.files, f)
	return g.next() - 1
}

// Close closes the files of a process that is not started.
func (g *Files) Close() (err error) {
	for _, f := range g.files {
		err = errors.Join(err, f.Close())
	}
	return err
}

// Start starts a process with the texts.
func (g *Files) Start(cmd *exec.Cmd) (err error) {
	defer func() { err = errors.Join(err, g.Close()) }() // the process has its own
	behind := g.files
	for _, text := range g.Texts {
		var f *os.File
		if err := g.User.Do(func() (err error) { f, err = memoryFile(text); return err }); err != nil {
			return fmt.Errorf("passing secrets to the run: %w", err)
		}
		cmd.ExtraFiles, g.files = append(cmd.ExtraFiles, f), append(g.files, f)
	}
	cmd.ExtraFiles = append(cmd.ExtraFiles, behind...)
	if err := g.share(cmd); err != nil {
		return err
	}
	if g.Volant {
		args, variables := jobenv.HideArguments(cmd.Args)
		cmd.Args, cmd.Env = args, append(cmd.Environ(), variables...)
	}
	return cmd.Start()
}

// Run is Start, followed by waiting for the process.
func (g *Files) Run(cmd *exec.Cmd) error {
	if err := g.Start(cmd); err != nil {
		return err
	}
	return cmd.Wait()
}

// memoryFile returns a read-only file in memory that no other user can open.
func memoryFile(text string) (*os.File, error) {
	fd, err := unix.MemfdCreate("volant", unix.MFD_CLOEXEC|unix.MFD_ALLOW_SEALING)
	if err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(fd), "volant")
	_, err = f.WriteString(text)
	if err == nil {
		err = f.Chmod(0o600)
	}
	if err == nil {
		_, err = unix.FcntlInt(f.Fd(), unix.F_ADD_SEALS, unix.F_SEAL_WRITE|unix.F_SEAL_GROW|unix.F_SEAL_SHRINK|unix.F_SEAL_SEAL)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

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
