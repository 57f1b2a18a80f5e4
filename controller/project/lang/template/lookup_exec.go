package template

import (
	"context"
	"errors"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"volant/controller/project/lang/jinja"
	"volant/internal/capped"
	"volant/internal/py"
	"volant/internal/py/value"
)

var execLookups = map[string]*Lookup{
	"pipe":  {Run: pipeLookup},
	"lines": {Run: linesLookup},
}

// Bounds on a command a lookup runs.
const (
	maxCommandOutput = 64 << 20
	commandGrace     = 2 * time.Second // between TERM and KILL when the task ends
)

var errCommandOutput = errors.New("output is larger than the limit of 64 MiB")

// shell runs a command as ansible-core does: /bin/sh, in the playbook's
// directory, its errors on Options.Stderr unless that is detached. It ends with ctx, all of its
// process group.
func (s *Scope) shell(ctx context.Context, command string) (out []byte, rc int, err error) {
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", command)
	cmd.Dir = s.opt.Basedir
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = commandGrace
	if !s.opt.Detached && s.e.opt.Stderr != nil {
		cmd.Stderr = s.e.opt.Stderr
	}
	if s.e.opt.Environ != nil {
		cmd.Env = s.e.opt.Environ
	}
	kill := func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	w := &capped.Head{Max: maxCommandOutput, Err: errCommandOutput, Full: kill}
	cmd.Stdout = w
	err = cmd.Run()
	if ctx.Err() != nil {
		if cmd.Process != nil {
			kill() // whatever ignored TERM
		}
		return nil, 0, ctx.Err()
	}
	if w.Over {
		return nil, 0, errCommandOutput
	}
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		if ws, ok := exit.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
			return w.Buf.Bytes(), -int(ws.Signal()), nil
		}
		return w.Buf.Bytes(), exit.ExitCode(), nil
	}
	return w.Buf.Bytes(), 0, err
}

func pipeLookup(l *LookupCall) ([]any, error) {
	var out []any
	for _, term := range l.Terms {
		command := value.Str(term)
		if err := l.Scope.mayRun(l.what(), command); err != nil {
			return nil, err
		}
		data, rc, err := l.Scope.shell(l.Scope.ctx, command)
		if err != nil {
			return nil, err
		}
		if rc != 0 {
			return nil, failf("lookup_plugin.pipe(%s) returned %d", command, rc)
		}
		// Where the error would fail the task, the bytes are kept, as in earlier releases of Volant.
		if _, err := jinja.Decode(data, "utf-8", "strict"); err != nil && l.tolerant {
			return nil, err
		}
		out = append(out, strings.TrimRightFunc(string(data), py.IsSpace))
	}
	return out, nil
}

func linesLookup(l *LookupCall) ([]any, error) {
	var out []any
	for _, term := range l.Terms {
		command, ok := value.Text(term)
		if !ok {
			return nil, value.TypeErrorf("'%s' object is not iterable", lazyName(term))
		}
		if err := l.Scope.mayRun(l.what(), command); err != nil {
			return nil, err
		}
		data, rc, err := l.Scope.shell(l.Scope.ctx, command)
		if err != nil {
			return nil, err
		}
		if rc != 0 {
			return nil, failf("lookup_plugin.lines(%s) returned %d", command, rc)
		}
		for _, line := range py.SplitByteLines(string(data)) {
			out = append(out, line)
		}
	}
	return out, nil
}

// readAll reads at most limit bytes.
func readAll(r io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err == nil && int64(len(data)) > limit {
		return nil, failf("response is larger than the limit of %d bytes", limit)
	}
	return data, err
}
