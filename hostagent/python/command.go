package python

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/proc"
	"volant/internal/py/shlex"
	"volant/internal/stopwatch"
)

// command is a process to run.
type command struct {
	argv    []string
	environ []string
	input   []byte // of standard input
	third   []byte // of descriptor 3; nil: it is closed
	module  bool   // it runs the module, and is not a check of the interpreter
}

// program returns the file that the interpreter names; empty if PATH has none. simple is false for
// a command line that only a shell can interpret.
func (r *Request) program() (path string, simple bool) {
	name := r.Interpreter
	if word, ok := strings.CutPrefix(name, "/usr/bin/env "); ok && proc.IsWord(word) && word[0] != '-' {
		name = word
	}
	if !proc.IsWord(name) && !isFile(name) {
		return "", false
	}
	if path, _ = lookPath(name, r.Environ); path != "" && !filepath.IsAbs(path) {
		path = r.dir() + "/" + path
	}
	return path, true
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && filepath.IsAbs(path) && info.Mode().IsRegular()
}

// dir is the working directory of the module.
func (r *Request) dir() string {
	home, _ := proc.Getenv(r.Environ, "HOME")
	for _, dir := range []string{r.Cwd, home} {
		if dir != "" && unix.Access(dir, unix.X_OK) == nil {
			return dir
		}
	}
	return "/"
}

// runInShell runs an interpreter with the arguments c.argv as ansible-core does: through the shell
// executable, with the task's environment. Without an interpreter, c.argv begins with the program.
// unread says that nothing read c.input.
func runInShell(ctx context.Context, r *Request, interpreter string, c *command, forked func(int), output func(int, []byte)) (out Output, unread bool, err error) {
	launch := r.Launch
	if launch.Login == nil && launch.Vars == nil {
		launch.Login = r.Environ
	}
	words := c.argv
	if proc.IsWord(interpreter) || isFile(interpreter) {
		words, interpreter = append([]string{interpreter}, words...), ""
	}
	if interpreter == "" && launch.Plain() && isBinary(words[0]) { // the shell would only cost time
		out, read, err := runCommand(ctx, r, &command{argv: words, environ: launch.Environ(), input: c.input, third: c.third, module: c.module}, forked, output)
		return out, read == 0, err
	}
	line := []string{interpreter}
	for _, word := range words {
		line = append(line, shlex.Quote(word))
	}
	argv, environ, vars := launch.Command("", strings.TrimSpace(strings.Join(line, " ")))
	out, read, err := runCommand(ctx, r, &command{argv: argv, environ: environ, input: slices.Concat(vars, c.input), third: c.third, module: c.module}, forked, output)
	return out, read <= int64(len(vars)), err
}

// isBinary reports whether path is absolute and names an ELF file.
func isBinary(path string) bool {
	if !isFile(path) {
		return false
	}
	f, err := os.Open(path) //nolint:gosec // the program that is about to run
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	var magic [4]byte
	_, _ = f.ReadAt(magic[:], 0)
	return string(magic[:]) == "\x7fELF"
}

// runCommand runs a process with the directory, umask and output limit of r. read is how many bytes
// of its input it took.
func runCommand(ctx context.Context, r *Request, c *command, forked func(int), output func(int, []byte)) (out Output, read int64, err error) {
	stdin, err := openStdin(c.input)
	if err != nil {
		return Output{}, 0, err
	}
	defer func() { _ = stdin.Close() }()
	outs, closeOurs, err := newStreams(r.MaxOutput, output)
	if err != nil {
		return Output{}, 0, err
	}
	defer outs.close()
	argv := c.argv
	if r.Umask >= 0 && r.Umask != proc.Umask() {
		argv = proc.WithUmask(r.Umask, argv)
	}
	path, err := lookPath(argv[0], c.environ)
	if err != nil {
		return notFound(argv[0], err), 0, nil
	}
	cmd := &exec.Cmd{
		Path: path, Args: argv, Env: append([]string{}, c.environ...), Dir: r.dir(), Stdin: stdin, Stdout: outs.w[0], Stderr: outs.w[1],
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
	}
	if c.third != nil {
		third, err := openStdin(c.third)
		if err != nil {
			return Output{}, 0, err
		}
		defer func() { _ = third.Close() }()
		cmd.ExtraFiles = []*os.File{third}
	}
	var watch *stopwatch.Watch
	if c.module {
		watch = stopwatch.From(ctx)
	}
	defer watch.Begin(stopwatch.PythonModule, "").End()
	start := time.Now()
	err = cmd.Start()
	closeOurs()
	if _, ok := errors.AsType[*fs.PathError](err); ok {
		return notFound(argv[0], err), 0, nil
	} else if err != nil {
		return Output{}, 0, fmt.Errorf("starting the module: %w", err)
	}
	defer proc.Sample(watch, cmd.Process.Pid, r.Style == StylePython)()
	if forked != nil {
		forked(cmd.Process.Pid)
	}
	gone := make(chan struct{})
	kill := func() { proc.KillGroup(cmd.Process.Pid, gone) }
	outs.start(kill)
	stop := context.AfterFunc(ctx, kill)
	_ = cmd.Wait() // the process state has the result
	close(gone)
	stop()
	out = outs.finish()
	out.Work = time.Since(start)
	out.RC = cmd.ProcessState.ExitCode()
	if ws, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
		out.RC = 128 + int(ws.Signal())
	}
	if read, err = stdin.Seek(0, io.SeekCurrent); err != nil {
		read = int64(len(c.input))
	}
	return out, read, ctx.Err()
}

// openStdin returns a file in memory with the given content, or /dev/null if there is none.
func openStdin(b []byte) (*os.File, error) {
	if len(b) == 0 {
		f, err := os.Open(os.DevNull)
		if err != nil {
			return nil, fmt.Errorf("opening the module's input: %w", err)
		}
		return f, nil
	}
	fd, err := unix.MemfdCreate("module", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("writing the module's input: %w", err)
	}
	f := os.NewFile(uintptr(fd), "module")
	if _, err := f.WriteAt(b, 0); err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("writing the module's input: %w", err)
	}
	return f, nil
}
