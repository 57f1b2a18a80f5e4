package proc

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"volant/internal/py/shlex"
)

// Launch describes how ansible-core starts a command line on a host: a shell starts in the
// environment of the login, and sets the task's variables for the command alone.
type Launch struct {
	Shell string   // a program, optionally with arguments; empty: /bin/sh
	Login []string // KEY=VALUE
	Vars  []string // the task's environment, KEY=VALUE
}

// Plain reports whether the shell is known to run nothing but the command line.
func (l *Launch) Plain() bool {
	switch l.Shell {
	case "", "/bin/sh", "/usr/bin/sh":
		return true
	case "/bin/dash", "/usr/bin/dash":
		return installed(l.Shell)
	case "/bin/bash", "/usr/bin/bash":
		script, _ := Getenv(l.Login, "BASH_ENV")
		return script == "" && installed(l.Shell)
	}
	return false
}

func installed(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Environ returns the environment that a plain shell gives the command.
func (l *Launch) Environ() []string {
	login := l.Login
	if _, set := Getenv(login, "SHLVL"); !set && strings.HasSuffix(l.Shell, "/bash") {
		login = append(slices.Clip(login), "SHLVL=1") // without it, bash would read ~/.bashrc as if sshd had started it
	}
	if len(l.Vars) == 0 {
		return login
	}
	set := make(map[string]bool, len(l.Vars))
	for _, kv := range l.Vars {
		name, _, _ := strings.Cut(kv, "=")
		set[name] = true
	}
	out := make([]string, 0, len(login)+len(l.Vars))
	for _, kv := range login {
		if name, _, _ := strings.Cut(kv, "="); !set[name] {
			out = append(out, kv)
		}
	}
	return append(out, l.Vars...)
}

// Command returns the process that runs line in the shell. before precedes the task's variables,
// as in "cd /srv && ". Their values may be secret, so they are not arguments: the process's
// standard input must begin with input.
func (l *Launch) Command(before, line string) (argv, environ []string, input []byte) {
	environ = slices.Clip(l.Login)
	var assignments strings.Builder
	for i, kv := range l.Vars {
		name, val, _ := strings.Cut(kv, "=")
		if !isName(name) {
			environ = append(environ, kv)
			continue
		}
		input = fmt.Appendf(input, "_volant%d=%s ", i, strings.ReplaceAll(shlex.Quote(val), "\n", `'"$_volant_nl"'`))
		fmt.Fprintf(&assignments, `%s="$_volant%d" `, name, i)
	}
	line = before + assignments.String() + line
	shell := l.Shell
	if shell == "" {
		shell = "/bin/sh"
	}
	if input != nil {
		input = append(input, '\n')
		line = `IFS= read -r _volant && _volant_nl=$(printf '\n.') && _volant_nl=${_volant_nl%.} && eval "$_volant" && ` + line
		switch program, _, _ := strings.Cut(shell, " "); filepath.Base(program) {
		case "csh", "tcsh", "fish":
			line = "/bin/sh -c " + shlex.Quote(line)
		}
	}
	if IsWord(shell) {
		return []string{shell, "-c", line}, environ, input
	}
	return []string{"/bin/sh", "-c", shell + ` -c "$1"`, "/bin/sh", line}, environ, input
}

// isName reports whether a shell can assign to the variable.
func isName(s string) bool {
	return s != "" && (s[0] < '0' || s[0] > '9') && !strings.ContainsFunc(s, func(r rune) bool { return r != '_' && !alphanumeric(r) })
}

// IsWord reports whether a shell takes s as one word, unchanged.
func IsWord(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return !alphanumeric(r) && !strings.ContainsRune("/._+-:@%,", r) })
}

func alphanumeric(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9'
}

// Umask is this process's umask, which never changes.
var Umask = sync.OnceValue(func() int {
	b, _ := os.ReadFile("/proc/self/status")
	for line := range strings.Lines(string(b)) {
		if v, ok := strings.CutPrefix(line, "Umask:"); ok {
			if n, err := strconv.ParseInt(strings.TrimSpace(v), 8, 32); err == nil {
				return int(n)
			}
		}
	}
	// Before Linux 4.7, and on macOS, only setting it reveals it. That affects all threads, so nothing else may do so.
	umask := syscall.Umask(0o077)
	syscall.Umask(umask)
	return umask
})

// WithUmask returns a command that runs argv with another umask than this process's.
func WithUmask(umask int, argv []string) []string {
	return append([]string{"/bin/sh", "-c", "umask " + strconv.FormatInt(int64(umask), 8) + `; exec "$@"`, "sh"}, argv...)
}
