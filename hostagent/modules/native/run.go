package native

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"volant/controller/project/compat"
	"volant/hostagent/hostenv"
	"volant/hostagent/idle"
	"volant/hostagent/proc"
	"volant/hostagent/undo/resource"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// Command is a program to run as run_command does.
type Command struct {
	Argv  []string
	Stdin []byte // nil: /dev/null
	Dir   string
	Env   []string // changes to the environment, KEY=VALUE
	Live  bool     // output goes to Env.Output as it comes
	Apart bool     // in a session of its own, as a daemon is started
	Bare  bool     // env is the whole environment
	Reads bool     // it changes nothing on the host
	// Changes are all that the program changes; resource.Scratch says that nothing lasts. Without
	// them, undo reports the program's effects as unknown.
	Changes []resource.Change
}

// NoLastingChange is Command.Changes of a program that is expected to leave the host as it is.
var NoLastingChange = []resource.Change{resource.Scratch()}

// Ran is the outcome of a command.
type Ran struct {
	RC             int
	Stdout, Stderr []byte
}

// quiet is how long to wait for more output after a command has exited. A process that still holds the
// streams open is then left alone, as run_command does.
const quiet = time.Second

// EffectiveUmask returns the sub-task's umask.
func (e *Env) EffectiveUmask() uint32 {
	if e.Umask >= 0 {
		return uint32(e.Umask)
	}
	return uint32(proc.Umask())
}

// Run starts a command and waits for it. An error is the *osError of starting
// it, ErrTooLarge, or ctx's.
func (e *Env) Run(ctx context.Context, c *Command) (*Ran, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	environ := append(slices.Clip(e.Environ), c.Env...)
	if c.Bare {
		environ = c.Env
	}
	path, ok := proc.Getenv(environ, "PATH")
	if !ok {
		path = proc.DefaultPath
	}
	dir := cmp.Or(c.Dir, e.Cwd)
	file, err := proc.Find(c.Argv[0], path)
	if !c.Reads {
		missing := err != nil || errors.Is(accessError(at(dir, file)), syscall.ENOENT)
		if err := e.actProgram(c, missing); err != nil {
			return nil, err
		}
	}
	if err != nil {
		return nil, AsOSError(err, c.Argv[0], true)
	}
	if c.Reads && !hostenv.SystemProgram(file) && file != e.Python { // a wrapper may do anything
		if err := e.Act(resource.Tool(filepath.Base(file))); err != nil {
			return nil, err
		}
	}
	defer forgetNames()
	idle.Before(ctx, c.Argv, dir)
	argv := c.Argv
	if e.Umask >= 0 && e.Umask != proc.Umask() {
		if _, err := os.Stat(at(dir, file)); err != nil || syscall.Access(at(dir, file), 1) != nil {
			return nil, AsOSError(accessError(at(dir, file)), c.Argv[0], true)
		}
		argv = proc.WithUmask(e.Umask, append([]string{file}, argv[1:]...))
		file = "/bin/sh"
	}
	return e.start(ctx, c, &exec.Cmd{Path: file, Args: argv, Env: environ, Dir: dir})
}

// actProgram describes the changes of a command. Its arguments may be secret, so it is named without them.
func (e *Env) actProgram(c *Command, missing bool) error {
	if missing && len(c.Changes) == 0 { // it cannot start, so it has no unknown effects
		return e.Act(resource.Scratch())
	}

	program := resource.Program(filepath.Base(c.Argv[0]))
	program.Described = len(c.Changes) > 0
	if err := e.ActAll(c.Changes); err != nil {
		return err
	}
	return e.Act(program)
}

func at(dir, file string) string {
	if strings.HasPrefix(file, "/") || dir == "" {
		return file
	}
	return dir + "/" + file
}

func accessError(path string) error {
	var st syscall.Stat_t
	if err := syscall.Stat(path, &st); err != nil {
		return err
	}
	return syscall.EACCES
}

func (e *Env) start(ctx context.Context, c *Command, cmd *exec.Cmd) (*Ran, error) {
	var caps [2]*proc.Capture
	var ends [2]*os.File
	for i := range caps {
		var piece func([]byte)
		if c.Live && e.Output != nil {
			piece = func(b []byte) { e.Output(i+1, b) }
		}
		var err error
		if caps[i], ends[i], err = proc.NewCapture(0, piece); err != nil {
			return nil, AsOSError(err, c.Argv[0], true)
		}
		defer caps[i].Close()
		defer ends[i].Close() //nolint:errcheck // this process does not write to it
	}
	cmd.Stdout, cmd.Stderr = ends[0], ends[1]
	apart := c.Apart || e.OwnSession
	shared := !apart && e.SharesTerminal
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: !apart && !shared, Setsid: apart}
	var in *os.File
	if c.Stdin != nil {
		r, w, err := os.Pipe()
		if err != nil {
			return nil, AsOSError(err, c.Argv[0], true)
		}
		defer r.Close() //nolint:errcheck // this process does not write to it
		cmd.Stdin, in = r, w
	}
	watch, name := stopwatch.From(ctx), filepath.Base(c.Argv[0])
	kind := stopwatch.Program
	if c.Reads && c.Argv[0] == e.Python {
		kind = stopwatch.HostPython
	}
	defer watch.Begin(kind, name).End()
	err := cmd.Start()
	_ = ends[0].Close()
	_ = ends[1].Close()
	if err != nil {
		if in != nil {
			_ = in.Close()
		}
		return nil, AsOSError(err, c.Argv[0], true)
	}
	if e.Forked != nil {
		e.Forked(cmd.Process.Pid)
	}
	if watch != nil && proc.IsShell(name) {
		defer proc.Sample(watch, cmd.Process.Pid, false)()
	}
	if in != nil {
		go func() { // ends when the command has read it or closed its end
			_, _ = in.Write(c.Stdin)
			_ = in.Close()
		}()
	}
	gone := make(chan struct{})
	kill := func() {
		if shared { // it has no group of its own
			_ = cmd.Process.Kill()
			return
		}
		proc.KillGroup(cmd.Process.Pid, gone)
	}
	go caps[0].Read(kill) // both end with their stream or with Finish
	go caps[1].Read(kill)
	stop := context.AfterFunc(ctx, kill)
	_ = cmd.Wait() // the process state has the result
	close(gone)
	stop()
	r := &Ran{RC: cmd.ProcessState.ExitCode()}
	if ws, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
		r.RC = -int(ws.Signal())
	}
	linger := quiet
	if ctx.Err() != nil {
		linger = 0
	}
	var cut [2]bool
	r.Stdout, cut[0] = caps[0].Finish(linger)
	r.Stderr, cut[1] = caps[1].Finish(linger)
	if cut[0] || cut[1] {
		e.Truncated = true
		return r, ErrTooLarge
	}
	return r, ctx.Err()
}

// RunValidator is run_command of the line of a validate option, which is expected to change nothing.
func (c *Call) RunValidator(ctx context.Context, line string) (*Ran, error) {
	words, err := shlex.Split(line)
	if err != nil && c.Has(compat.CommandSyntaxMessage) {
		return nil, FailBecause(err, "Invalid command syntax in run_command")
	}
	if err != nil {
		return nil, Raise(err.Error())
	}
	for i, w := range words {
		words[i] = c.ArgEnv().ExpandPath(w)
	}
	if len(words) == 0 {
		return nil, Raise("list index out of range")
	}
	got, err := c.Run(ctx, &Command{Argv: words, Changes: NoLastingChange})
	return got, CommandFailed(err, words)
}

// FactScript runs a script of local facts, which may do anything.
func (c *Call) FactScript(ctx context.Context, path string) (rc int, stdout, stderr []byte, err error) {
	r, err := c.Run(ctx, &Command{Argv: []string{path}, Changes: NoLastingChange})
	if err != nil {
		return 0, nil, nil, err
	}
	return r.RC, r.Stdout, r.Stderr, nil
}

// CommandFailed returns run_command's failure for a program that cannot be started.
func CommandFailed(err error, argv []string) error {
	oe, ok := err.(*OSError) //nolint:errorlint // as run makes it
	if !ok {
		return err
	}
	return &Failure{Msg: "Error executing command.", Cause: oe, Command: argv, Extra: value.DictOf("rc", int64(oe.Errno), "stdout", "", "stderr", "", "cmd", nil)}
}

// FailedCommand returns run_command's failure for a nonzero exit code with check_rc.
func FailedCommand(r *Ran, argv []string) error {
	msg := strings.TrimRightFunc(string(r.Stderr), py.IsSpace)
	return &Failure{Msg: msg, Command: argv, Extra: value.DictOf("cmd", nil, "rc", int64(r.RC), "stdout", string(r.Stdout), "stderr", string(r.Stderr))}
}

var passwordArg = lazyregexp.New(`^[-]{0,2}pass[-]?(word|wd)?`)

// cleanArgs is a command line to show, without what follows a password option.
func cleanArgs(argv []string) string {
	var out []string
	next := false
	for _, a := range argv {
		if next {
			next = false
			out = append(out, "'********'")
			continue
		}
		if passwordArg.MatchString(a) {
			if k, _, ok := strings.Cut(a, "="); ok {
				out = append(out, shlex.Quote(k+"=********"))
				continue
			}
			next = true
		}
		out = append(out, shlex.Quote(urlPasswords(a)))
	}
	return strings.Join(out, " ")
}

var urlPassword = lazyregexp.New(`(://[^:/@\s]*:)[^@/\s]*@`)

// urlPasswords hides passwords in URLs.
func urlPasswords(s string) string { return urlPassword.ReplaceAllString(s, "${1}********@") }
