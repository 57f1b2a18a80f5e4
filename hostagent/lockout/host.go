package lockout

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/baseline"
	"volant/hostagent/lockout/gate"
	"volant/hostagent/undo/system"
	"volant/internal/atomicfile"
	"volant/internal/capped"
	"volant/internal/rootcopy"
	"volant/stage"
)

const (
	searchPath    = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	commandWithin = time.Minute
	maxOutput     = 256 << 20
)

// host is all that a guard acts on. Tests replace its parts to control time and to crash the guard.
type host struct {
	root   string // the directory that stands for /
	runner func(context.Context, command) ([]byte, error)
	clock  clock
	disk   disk
	// running is baseline.Lasting, and down is baseline.Down.
	running func(context.Context) ([]string, error)
	down    func(ctx context.Context, units []string, ports []system.Port) ([]string, error)
	ports   func() []system.Port
}

func thisHost() *host {
	ports := func() []system.Port { return system.ReadRunning().Ports }
	return &host{root: "/", runner: runCommand, clock: systemClock{}, disk: systemDisk{}, running: baseline.Lasting, down: baseline.Down, ports: ports}
}

func (h *host) path(names ...string) string { return filepath.Join(h.root, filepath.Join(names...)) }

// guardDir returns the directory of a guard, or "" if id is not valid.
func (h *host) guardDir(id string) string {
	if gate.Dir(id) == "" {
		return ""
	}
	return h.path(gate.Dir(id))
}

// run runs a system program and returns its standard output.
func (h *host) run(ctx context.Context, input string, args ...string) (string, error) {
	out, err := h.runner(ctx, command{args: args, input: []byte(input)})
	return string(out), err
}

func (h *host) writeJSON(path string, v any, mode os.FileMode) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return h.disk.write(path, b, mode)
}

// command is a program to run.
type command struct {
	args   []string // the first is a path, or the name of a system program
	input  []byte
	within time.Duration       // 0: commandWithin
	limit  int                 // bytes of output; 0: maxOutput
	user   *syscall.Credential // nil: this process's
	// auditUID is the login for which the program acts, as in a job of cron. A service has none,
	// and the rules of auditd and fapolicyd name it.
	auditUID string
}

var errNotInstalled = errors.New("it is not installed")

// runCommand returns soon after the command's time has passed, even if the process cannot be killed.
func runCommand(ctx context.Context, c command) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.within, commandWithin))
	defer cancel()
	stdout, stderr := &capped.Head{Max: cmp.Or(c.limit, maxOutput)}, &capped.Head{Max: 500}
	done := make(chan error, 1)
	go func() { // ends with the process
		path := find(c.args[0])
		if path == "" {
			done <- errNotInstalled
			return
		}
		if c.auditUID != "" {
			// The ID belongs to a thread and its children. The thread ends with this goroutine.
			runtime.LockOSThread()
			_ = os.WriteFile("/proc/thread-self/loginuid", []byte(c.auditUID), 0o600) // the trial shows whether it matters
		}
		cmd := exec.CommandContext(ctx, path, c.args[1:]...)
		cmd.Env, cmd.Dir, cmd.WaitDelay = []string{"PATH=" + searchPath, "LC_ALL=C"}, "/", time.Second
		cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(c.input), stdout, stderr
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: c.user}
		done <- cmd.Run()
	}()
	var err error
	select {
	case err = <-done:
		if errors.Is(err, exec.ErrWaitDelay) { // it has started a daemon, as ifup does
			err = nil
		}
		if err == nil && stdout.Over {
			err = errors.New("its output is too long")
		}
		if err != nil && stderr.Buf.Len() > 0 {
			err = fmt.Errorf("%w: %s", err, bytes.TrimSpace(stderr.Buf.Bytes()))
		}
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", strings.Join(c.args, " "), cmp.Or(ctx.Err(), err))
	}
	return stdout.Buf.Bytes(), nil
}

// find returns the path of a program, or "".
func find(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	for dir := range strings.SplitSeq(searchPath, ":") {
		st, err := os.Stat(filepath.Join(dir, name))
		if err == nil && !st.IsDir() {
			return filepath.Join(dir, name)
		}
	}
	return ""
}

type clock interface {
	now() time.Time
	// uptime returns the ID of this boot and the time since. Setting the time does not change it.
	uptime() (boot string, since time.Duration)
	// sleep returns the error of ctx if that ends first.
	sleep(ctx context.Context, d time.Duration) error
}

type systemClock struct{}

func (systemClock) now() time.Time { return time.Now() }

func (systemClock) uptime() (string, time.Duration) {
	var ts unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts) // Linux has it since 2.6.39
	return stage.BootID(), time.Duration(ts.Nano())
}

func (systemClock) sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// disk makes the changes to a guard's files.
type disk interface {
	// write replaces a file durably, whatever the umask.
	write(path string, content []byte, mode os.FileMode) error
	rename(from, to string) error
	removeAll(path string) error
	sync(dir string) error
	// makeDir makes a directory of root that others can pass through but not open.
	makeDir(path string) error
	// install copies this program to the first suitable path.
	install(paths ...string) (string, error)
}

type systemDisk struct{}

func (systemDisk) write(path string, content []byte, mode os.FileMode) error {
	return atomicfile.Write(path, content, atomicfile.Options{Mode: mode, Anew: true, Sync: true})
}

func (systemDisk) rename(from, to string) error { return os.Rename(from, to) }

func (systemDisk) removeAll(path string) error { return os.RemoveAll(path) }

func (systemDisk) sync(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

func (systemDisk) makeDir(path string) error { return rootcopy.MakeDir(path) }

func (systemDisk) install(paths ...string) (string, error) {
	program, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		return "", err
	}
	return rootcopy.Place(program, paths...)
}
