package pyshim

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"volant/internal/capped"
	"volant/internal/fileid"
)

const (
	timeout         = time.Minute
	maxOutput       = 4 << 20
	commandNotFound = 127
)

// probeSource prints "python", the interpreter's path and its environment, separated by NUL. It
// imports only built-in modules. /proc has the environment from before Python's locale coercion.
const probeSource = `import posix, sys
try:
    environ = open("/proc/self/environ", "rb").read()
except OSError:
    environ = b"\0".join(b"=".join(item) for item in posix.environ.items())
path = sys.executable.encode(sys.getfilesystemencoding(), "surrogateescape")
sys.stdout.buffer.write(b"\0".join([b"python", path, environ]))
`

// ErrInactive means that no selected version has the shim's program.
var ErrInactive = errors.New("the shim's version is not selected")

// Python is what a shim starts.
type Python struct {
	Path  string   // links are not followed, because that would leave a virtual environment
	Set   []string // the variables that the shim adds or changes, as NAME=VALUE
	Unset []string // the names of those that it removes
}

// Environ returns a copy of environ with the shim's changes.
func (p *Python) Environ(environ []string) []string {
	set := variables(p.Set)
	kept := slices.DeleteFunc(slices.Clone(environ), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		_, replaced := set[name]
		return replaced || slices.Contains(p.Unset, name)
	})
	return append(kept, p.Set...)
}

// Probe starts the shim of a Python in dir, without Python's startup files. It fails if the shim
// leads to a wrapper instead of an interpreter.
func (s *Shim) Probe(ctx context.Context, dir string, environ []string) (*Python, error) {
	out, err := output(ctx, dir, environ, s.path, "-E", "-S", "-c", probeSource)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == commandNotFound {
		return nil, ErrInactive
	}
	if err != nil {
		return nil, fmt.Errorf("starting %s: %w", s.path, err)
	}

	fields := strings.Split(out, "\x00")
	if len(fields) < 3 || fields[0] != "python" || !filepath.IsAbs(fields[1]) {
		return nil, fmt.Errorf("%s printed unexpected output", s.path)
	}
	python := &Python{Path: fields[1]}
	before := variables(environ)
	after := variables(fields[2:])
	if fileid.Stat(s.selected(after["PATH"])) != fileid.Stat(python.Path) {
		return nil, fmt.Errorf("%s starts a wrapper", s.path)
	}

	for name, value := range after {
		if old, found := before[name]; !found || old != value {
			python.Set = append(python.Set, name+"="+value)
		}
	}
	slices.Sort(python.Set)
	for name := range before {
		if _, found := after[name]; !found {
			python.Unset = append(python.Unset, name)
		}
	}
	return python, nil
}

// selected returns the program that the manager started, given the PATH that it set. Each manager
// puts the selected version first, and searches the rest for the version "system".
func (s *Shim) selected(path string) string {
	for _, dir := range filepath.SplitList(path) {
		program := filepath.Join(dir, filepath.Base(s.path))
		if _, err := exec.LookPath(program); err == nil && program != filepath.Clean(s.path) {
			return program
		}
	}
	return ""
}

// Which asks the manager for the program that the shim would start in dir.
func (s *Shim) Which(ctx context.Context, dir string, environ []string) (string, error) {
	args := []string{"which", filepath.Base(s.path)}
	if s.manager == pyenv {
		args = append(args, "--skip-advice") // the advice searches every installed version
		environ = append(slices.Clip(environ), "PYENV_ROOT="+s.root)
	}

	out, err := output(ctx, dir, environ, s.program, args...)
	if err != nil {
		return "", fmt.Errorf("resolving %s: %w", s.path, err)
	}
	return strings.TrimSpace(out), nil
}

func output(ctx context.Context, dir string, environ []string, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	out := capped.Tail{Max: maxOutput}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	cmd.Env = append([]string{}, environ...) // nil would inherit this process's
	cmd.Stdout = &out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // the manager cannot prompt
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 5 * time.Second

	err := cmd.Run()
	return out.String(), err
}

// variables converts a list of NAME=VALUE to a map.
func variables(environ []string) map[string]string {
	values := make(map[string]string, len(environ))
	for _, variable := range environ {
		if name, value, ok := strings.Cut(variable, "="); ok {
			values[name] = value
		}
	}
	return values
}
