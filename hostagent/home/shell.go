package home

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"volant/internal/fileio"
	"volant/internal/lazyregexp"
)

const (
	shellTimeout  = 10 * time.Second
	maxShellBytes = 4 << 20 // of a startup file, and of what a shell prints
	shellMark     = "VOLANT-SHELL-STATE"
	// shellReport is understood by every shell in startupShells.
	shellReport = "exec /bin/sh -c 'echo " + shellMark + "; umask; pwd; command -p cat /proc/$$/environ'"
)

// startupShells read startup files before they run a command for sshd.
var startupShells = []string{"bash", "zsh", "fish", "csh", "tcsh"}

// interactiveOnly matches a bashrc that is empty, or returns at once in a shell for a command.
var interactiveOnly = lazyregexp.New(`^(\s*#.*\n|\s)*(#.*$|$|\[ -z "\$(PS1|\{PS1-\})" \] && return\n|` +
	`\[\[ \$- != \*i\* \]\] && return\n|case \$- in\s+\*i\*\) *;;\s+\*\) *return *;;\s+esac\n)`)

// shellState is what a shell passes on to a command.
type shellState struct {
	Env   map[string]string `json:"env"`
	Umask int               `json:"umask"`
	Cwd   string            `json:"cwd"`
}

// Startup records what the startup files of the login shell did at the time of a login.
type Startup struct {
	Before shellState `json:"before"` // an estimate, unless the files did nothing
	After  shellState `json:"after"`  // what they made of Before
}

func envMap(environ []string) map[string]string {
	env := map[string]string{}
	for _, kv := range environ {
		if name, value, ok := strings.Cut(kv, "="); ok {
			env[name] = value
		}
	}
	return env
}

// RecordStartup sets l.Startup if l is an SSH login whose shell reads startup files.
func (l *Login) RecordStartup(ctx context.Context) {
	before := shellState{Env: envMap(l.Environ), Umask: l.Umask, Cwd: l.Cwd}
	if before.Env["SSH_CLIENT"] == "" || !slices.Contains(startupShells, filepath.Base(before.Env["SHELL"])) {
		return
	}
	if before.inert() {
		l.Startup = &Startup{Before: before, After: before}
		return
	}
	// The files' effect on a bare environment tells which part of the login is theirs.
	const somePath = "/usr/local/bin:/usr/bin:/bin:/nonexistent"
	bare := shellState{Env: map[string]string{"PATH": somePath}, Cwd: l.Home}
	for _, name := range []string{"HOME", "USER", "LOGNAME", "SHELL", "SSH_CLIENT", "SSH_CONNECTION", "BASH_ENV"} {
		if value, ok := before.Env[name]; ok {
			bare.Env[name] = value
		}
	}
	effect, err := bare.run(ctx)
	if err != nil {
		return
	}
	for name := range effect.Env {
		if _, given := bare.Env[name]; !given {
			delete(before.Env, name)
		}
	}
	if head, tail, ok := strings.Cut(effect.Env["PATH"], somePath); ok {
		before.Env["PATH"] = strings.TrimSuffix(strings.TrimPrefix(before.Env["PATH"], head), tail)
	}
	if effect.Umask != bare.Umask {
		before.Umask = 0o022
	}
	before.Cwd = l.Home
	if after, err := before.run(ctx); err == nil {
		l.Startup = &Startup{Before: before, After: after}
	}
}

// inert reports whether the shell is known to run nothing before a command.
func (s shellState) inert() bool {
	if filepath.Base(s.Env["SHELL"]) != "bash" || s.Env["BASH_ENV"] != "" {
		return false
	}
	for _, path := range []string{"/etc/bash.bashrc", s.Env["HOME"] + "/.bashrc"} {
		info, err := os.Stat(path)
		if err != nil {
			continue
		}
		var text strings.Builder
		if !info.Mode().IsRegular() || fileio.CopyFile(&text, path, maxShellBytes) != nil || !interactiveOnly.MatchString(text.String()) {
			return false
		}
	}
	return true
}

// shellOutput keeps the end of what a shell prints.
type shellOutput []byte

func (o *shellOutput) Write(p []byte) (int, error) {
	*o = append((*o)[max(0, len(*o)-maxShellBytes):], p...)
	return len(p), nil
}

// run starts the shell in state s as sshd does, and returns the state that a command gets.
func (s shellState) run(ctx context.Context) (shellState, error) {
	ctx, cancel := context.WithTimeout(ctx, shellTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", fmt.Sprintf(`umask %03o; exec "$SHELL" -c "$0"`, s.Umask), shellReport)
	for name, value := range s.Env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	var out shellOutput
	cmd.Dir, cmd.Stdout, cmd.SysProcAttr = s.Cwd, &out, &syscall.SysProcAttr{Setsid: true}
	cmd.WaitDelay = 100 * time.Millisecond // a daemon that the files start may keep the output open
	_ = cmd.Run()                          // the report tells whether it worked
	_, report, _ := bytes.Cut(out, []byte(shellMark+"\n"))
	lines := strings.SplitN(string(report), "\n", 3)
	umask, err := strconv.ParseUint(lines[0], 8, 9)
	if err != nil || len(lines) < 3 || !strings.HasSuffix(lines[2], "\x00") {
		return shellState{}, fmt.Errorf("the login shell %s did not run a command", s.Env["SHELL"])
	}
	return shellState{Env: envMap(without(strings.Split(lines[2], "\x00"))), Umask: int(umask), Cwd: lines[1]}, nil
}
