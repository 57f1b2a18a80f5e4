package python

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"volant/controller/project/compat"
	"volant/hostagent/proc"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
)

// rawStr is text for Python that may hold bytes that are not UTF-8: they
// travel as the surrogates of surrogateescape.
type rawStr string

// MarshalJSON writes the text in ASCII.
func (s rawStr) MarshalJSON() ([]byte, error) { return appendJSONString(nil, string(s)), nil }

// lookPath finds a program on the PATH of environ.
func lookPath(name string, environ []string) (string, error) {
	path, ok := proc.Getenv(environ, "PATH")
	if !ok {
		path = proc.DefaultPath
	}
	return proc.Find(name, path)
}

// keyOf names the server that can run the request.
func keyOf(r *Request, s *Startup) key {
	groups, _ := os.Getgroups() // an agent of root changes its own
	return key{r.BaseHash, s.Key + s.Values + fmt.Sprint(groups)}
}

// serverEnviron is the environment of the server itself: the login's, and of the task's what Python
// reads when it starts. Children replace it with their own.
func serverEnviron(r *Request, s *Startup) []string {
	env := slices.Clone(r.Launch.Login)
	for _, kv := range r.Environ {
		if name, _, _ := strings.Cut(kv, "="); atStart(name) || altersStart(name) || slices.Contains(s.Vars, name) {
			env = append(env, kv)
		}
	}
	return append([]string{}, env...)
}

// notFound is the output of a shell that does not find an interpreter or cannot run it.
func notFound(interpreter string, err error) Output {
	rc, why := 126, err.Error()
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, exec.ErrNotFound):
		rc, why = 127, "not found"
	case errors.Is(err, fs.ErrPermission):
		why = "Permission denied"
	case errors.Is(err, syscall.ENOEXEC):
		why = "Exec format error"
	}
	return Output{RC: rc, Stderr: []byte("/bin/sh: 1: " + interpreter + ": " + why + "\n")}
}

// Discovered is the outcome of interpreter discovery.
type Discovered struct {
	Path     string
	Warnings []string // ansible-core's, with %s where the host's name (repr) goes
	Found    bool     // false: none was found and the fallback is used
}

// fallbackInterpreter is used when none is found.
const fallbackInterpreter = "/usr/bin/python3"

// Discover looks for Python as ansible-core does: the first of the
// candidates that the shell's `command -v` finds. mode is auto, auto_silent,
// auto_legacy or auto_legacy_silent.
func Discover(ctx context.Context, b compat.Behavior, mode string, candidates []string, launch proc.Launch) Discovered {
	silent := strings.HasSuffix(mode, "_silent")
	using := func(d Discovered) Discovered {
		if silent {
			return Discovered{Path: d.Path, Found: d.Found}
		}
		d.Warnings = append(d.Warnings, fmt.Sprintf("Host %%s is using the discovered Python interpreter at %s, "+
			"but future installation of another Python interpreter could cause a different interpreter to be discovered. "+
			"See https://docs.ansible.com/ansible-core/%s/reference_appendices/interpreter_discovery.html for more information.", value.Repr(d.Path), b))
		return d
	}
	if p, answered := firstFound(ctx, candidates, launch); p != "" {
		return using(Discovered{Path: p, Found: true})
	} else if !answered {
		const warning = "Unhandled error in Python interpreter discovery for host %s: unexpected output from Python interpreter discovery"
		return using(Discovered{Path: fallbackInterpreter, Warnings: []string{warning}})
	}
	d := Discovered{Path: fallbackInterpreter}
	if !silent {
		quoted := make([]string, len(candidates))
		for i, c := range candidates {
			quoted[i] = value.Repr(c)
		}
		d.Warnings = append(d.Warnings, "No python interpreters found for host %s (tried ["+strings.Join(quoted, ", ")+"]).")
	}
	return d
}

// firstFound returns the path of the first candidate that the shell finds. The task's environment
// has no part in it. answered is false if the shell fails, as ansible-core's does at an unmatched quote.
func firstFound(ctx context.Context, candidates []string, launch proc.Launch) (path string, answered bool) {
	quotes := 0
	for _, c := range candidates {
		quotes += strings.Count(c, "'")
	}
	if quotes%2 != 0 {
		return "", false
	}
	if launch.Plain() {
		for _, c := range candidates {
			if p, err := lookPath(c, launch.Login); err == nil && syscall.Access(p, 1) == nil && strings.HasPrefix(p, "/") {
				return p, true
			}
		}
		return "", true
	}
	const mark = "VOLANT-FOUND" // a profile may print something
	var line strings.Builder
	for _, c := range candidates {
		line.WriteString("; command -v " + shlex.Quote(c))
	}
	launch.Vars = nil
	argv, environ, _ := launch.Command("", "echo "+mark+line.String()+"; echo "+mark)
	out, _, _ := runCommand(ctx, &Request{Environ: environ, Umask: -1}, &command{argv: argv, environ: environ}, nil, nil)
	parts := strings.Split(string(out.Stdout), mark)
	if len(parts) != 3 {
		return "", false
	}
	for p := range strings.Lines(parts[1]) {
		if strings.HasPrefix(p, "/") {
			return strings.TrimSpace(p), true
		}
	}
	return "", true
}
