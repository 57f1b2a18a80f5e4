package workers

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/home"
	"volant/internal/fileid"
	"volant/wire"
	"volant/wire/becomecmd"
)

// recheckAfter is how long a worker with hidden rules is used without asking sudo again, while
// the run changes nothing through another process.
const recheckAfter = time.Second

// checkpoint records when sudo last confirmed a worker's session.
type checkpoint struct {
	session string
	changes uint64 // Pool.changes then, plus the worker's own since
	at      time.Time
}

// Ran records that a sub-task without become has ended with out.
func (p *Pool) Ran(out *wire.Outcome) {
	if mayHaveChanged(out) {
		p.changes.Add(1)
	}
}

// Changes counts the sub-tasks so far that may have changed the host.
func (p *Pool) Changes() uint64 { return p.changes.Load() }

func mayHaveChanged(out *wire.Outcome) bool {
	return !out.ReadOnly && (out.Fault == nil || out.Fault.Started)
}

// get returns a worker whose session is the one that the become command would create now.
func (p *Pool) get(ctx context.Context, o Client, task *wire.Task) (*worker, error) {
	key, login := p.keyOf(o, task.Become), p.cfg.Login()
	now := checkpoint{o.Session, p.changes.Load(), time.Now()}
	var warm *worker
	if !task.NoFastPaths {
		warm = p.takeIdle(key, login)
	}
	// Only the become command knows which variables it passes on, so it is asked when they differ.
	sameInputs := warm != nil && slices.Equal(warm.added, task.Login) && warm.rules.accounts.Stamp() == warm.rules.accountsWas
	if sameInputs && (!warm.hidden ||
		(warm.checked.session == now.session && warm.checked.changes == now.changes && now.at.Sub(warm.checked.at) < recheckAfter)) {
		return warm, nil
	}
	complete := withVariables(login, task.Login)
	stamp := ruleStamp{unknown: "fast_paths is off"}
	if !task.NoFastPaths {
		stamp = p.rules.stamp(becomecmd.ParamsOf(task.Become), complete.Environ)
	}
	if stamp.unknown != "" && task.Mode != wire.ModeRun {
		return nil, errNotAhead
	}
	w, err := p.start(ctx, key, task.Become, complete, stamp)
	if warm != nil {
		if err == nil && stamp.unknown == "" && bytes.Equal(w.digest, warm.digest) {
			w, warm = warm, w // the old one has a warm Python server
			w.rules.accounts, w.rules.accountsWas = stamp.accounts, stamp.accountsWas
		}
		p.drop(warm)
	}
	if err == nil {
		w.checked, w.login, w.added = now, login, task.Login
	}
	return w, err
}

// withVariables returns the login with the variables of Task.Login.
func withVariables(login home.Login, added []wire.EnvVar) home.Login {
	variables := make([]string, len(added))
	for i, v := range added {
		variables[i] = v.Name + "=" + v.Value
	}
	return login.With(variables)
}

// release ends a worker after its sub-task, or keeps it for the next.
func (p *Pool) release(w *worker, o Client, task *wire.Task) {
	switch {
	case w.rules.unknown == "":
		p.put(w)
	case task.Async > 0: // the job uses files that may end with the worker; no sub-task has this key
		w.key = workerKey{controller: o.Controller, session: o.Session}
		p.put(w)
	default:
		p.drop(w)
	}
}

// perLogin reports whether a variable differs between sessions that are otherwise equal.
func perLogin(kv string) bool {
	name, _, _ := strings.Cut(kv, "=")
	return name == "SUDO_COMMAND" || name == "XDG_SESSION_ID" || name == "SSH_CLIENT" || name == "SSH_CONNECTION"
}

// sameLogin reports whether the become command inherits the same from both logins.
func sameLogin(a, b home.Login) bool {
	return a.Umask == b.Umask && a.Cwd == b.Cwd &&
		slices.EqualFunc(a.Environ, b.Environ, func(x, y string) bool { return x == y || perLogin(x) && perLogin(y) })
}

// sessionDigest identifies what this process got from the become command.
func sessionDigest(l home.Login) []byte {
	l.Environ = slices.DeleteFunc(slices.Sorted(slices.Values(l.Environ)), perLogin)
	limits, _ := os.ReadFile("/proc/self/limits")
	sum := sha256.Sum256(fmt.Appendf(limits, "%q %v", l.Environ, []any{l.Umask, l.Cwd, l.Groups, l.Limits, os.Getuid(), os.Getgid(), confinement()}))
	return sum[:]
}

// confinement describes what else the modules that read /etc/security can set for this process.
func confinement() []any {
	priority, _ := unix.Getpriority(unix.PRIO_PROCESS, 0)
	mounts, _ := os.Readlink("/proc/self/ns/mnt")
	label, _ := os.ReadFile("/proc/self/attr/current")
	root := fileid.Stat("/")
	state := []any{priority, mounts, label, root.Dev, root.Ino}
	status, _ := os.ReadFile("/proc/self/status")
	for line := range strings.Lines(string(status)) {
		if strings.HasPrefix(line, "Cap") || strings.HasPrefix(line, "NoNewPrivs") || strings.HasPrefix(line, "Seccomp") {
			state = append(state, line)
		}
	}
	return state
}
