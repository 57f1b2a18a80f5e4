package sshconfig

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"volant/internal/fileid"
)

// Refusal is the error that ssh printed instead of an answer.
type Refusal struct {
	Stderr string
	Err    error
}

func (e *Refusal) Error() string { return strings.TrimSpace(e.Stderr) }

// Unwrap returns how the program ended.
func (e *Refusal) Unwrap() error { return e.Err }

// ask runs "ssh -G". The command ":" makes it a session that runs a command, as
// ours are. A jump host only passes a connection on.
func ask(ctx context.Context, program string, q Question) (*Answer, error) {
	session := []string{q.Host, ":"}
	if q.Jump {
		session = []string{"-W", "host:22", q.Host}
	}
	args := slices.Concat(q.Args, []string{"-v", "-G"}, session)
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // what a Match exec starts ends with it
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = time.Second
	var out, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &stderr
	if err := cmd.Run(); err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return nil, &Refusal{stderr.String(), err}
	}
	a := &Answer{Values: map[string][]string{}, seen: seen{}, read: map[string]bool{}}
	for line := range strings.Lines(out.String()) {
		keyword, value, _ := strings.Cut(strings.TrimRight(line, "\r\n"), " ")
		keyword = strings.ToLower(keyword)
		a.Values[keyword] = append(a.Values[keyword], value)
	}
	if a.Values["hostname"] == nil {
		return nil, &Refusal{stderr.String(), errors.New("unexpected output from ssh")}
	}
	for _, k := range fileLists {
		if v := a.Values[k]; v != nil {
			a.Values[k] = strings.Fields(v[0])
		}
	}
	for line := range strings.Lines(stderr.String()) {
		line = strings.TrimRight(line, "\r\n")
		if file, ok := strings.CutPrefix(line, "debug1: Reading configuration data "); ok {
			file = absolute(file)
			a.seen[file] = fileid.Stat(file).Key()
			a.read[file] = true
		}
		a.exec = a.exec || strings.HasPrefix(line, "debug1: Executing command:")
	}
	return a, nil
}

// reason returns the system's message for an error, as C programs print it.
func reason(err error) string {
	if no, ok := errors.AsType[syscall.Errno](err); ok {
		t := no.Error()
		return strings.ToUpper(t[:1]) + t[1:]
	}
	if errors.Is(err, fs.ErrNotExist) {
		return "No such file or directory"
	}
	return err.Error()
}

func absolute(file string) string {
	if abs, err := filepath.Abs(file); err == nil {
		return abs
	}
	return file
}
