package home

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/dbus"
	"volant/hostagent/idle"
	"volant/internal/inotify"
	"volant/internal/lazyregexp"
)

// sessionScope is the cgroup of a login session, as systemd names it, or that of userScope.
var sessionScope = lazyregexp.New(`(?m)/(?:volant-agent-\w+-)?session-([^/\n]+)\.scope(/|$)`)

const (
	// killUserProcessesOn is the value of KillUserProcesses when logind ends a session's
	// processes with it.
	killUserProcessesOn = "b:\x01\x00\x00\x00"
	// logindSessions has a file for each session that logind knows.
	logindSessions = "/run/systemd/sessions"
	// timeToLogIn is how long a controller may need to replace a session that logind dropped.
	timeToLogIn = 5 * time.Second
)

// EndsWithSession reports whether the login that started the agent must stay open, because
// systemd may end the agent without it. That is so without a unit (lingering is not allowed)
// when KillUserProcesses is on. It is assumed where that cannot be found out.
func (s *Serving) EndsWithSession() bool {
	if s.Unit != "" {
		return false
	}
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", s.PID))
	if err != nil || !sessionScope.Match(b) {
		return false
	}
	p, err := dbus.Logins()
	return err != nil || killsAtLogout(p) || stopsAtOnce(p)
}

// killsAtLogout reports whether logind ends this user's processes with their session.
func killsAtLogout(logind dbus.Properties) bool {
	excluded, only := logind.Strings("KillExcludeUsers"), logind.Strings("KillOnlyUsers")
	if len(excluded) == 0 {
		excluded = []string{"root"}
	}
	if me, err := user.Current(); err == nil {
		if slices.Contains(excluded, me.Username) {
			return false
		}
		if len(only) > 0 {
			return slices.Contains(only, me.Username)
		}
	}
	return logind["KillUserProcesses"] == killUserProcessesOn
}

// userScope returns the command that runs an agent under the user's service manager, or nil unless
// logind would kill it with this session. There it lasts until the user's last logout, so the end
// of one run does not kill the tasks of another. The scope is named after this session: when that
// ends, the remaining controllers log in again, as described for Scope.
func userScope() []string {
	session := CurrentScope()
	if session == nil {
		return nil
	}
	if logind, err := dbus.Logins(); err != nil || !killsAtLogout(logind) {
		return nil
	}
	name := "volant-agent-" + rand.Text()[:8] + "-session-" + filepath.Base(session.File)
	// With Delegate, the scope continues when the kernel kills a task for lack of memory.
	return []string{"systemd-run", "--user", "--scope", "--quiet", "--unit=" + name, "--property=Delegate=yes", "--property=TasksMax=infinity", "--"}
}

// losesTasksIfReplaced reports whether the agent has a running sub-task and is outside userScope,
// as those of earlier releases are, although logind kills its session. A controller that reconnects
// to the replacement closes that session. s may be nil.
func (s *Serving) losesTasksIfReplaced(h Home) bool {
	if s == nil {
		return false
	}
	cgroups, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", s.PID)) // it may have exited
	if !strings.Contains(string(cgroups), "/session-") {
		return false
	}
	logind, err := dbus.Logins()
	return err == nil && killsAtLogout(logind) && idle.RunsSubtask(string(h))
}

// stopsAtOnce reports whether logind stops a user without sessions too soon for a new login.
func stopsAtOnce(logind dbus.Properties) bool {
	delay, ok := strings.CutPrefix(logind["UserStopDelayUSec"], "t:")
	return ok && len(delay) == 8 && binary.LittleEndian.Uint64([]byte(delay)) < uint64(timeToLogIn.Microseconds())
}

// Scope is the logind session in which an agent without a unit runs. When logind restarts, it
// drops the sessions that have logged out. UserStopDelaySec later, it stops all processes of a
// user who has no other session. A new login in between prevents that.
type Scope struct {
	File string `json:"file"` // logind's record of the session
	// Held says that the delay is too short for a new login, so each run needs an open one.
	Held bool `json:"held,omitempty"`
	// AnyLogin says that the agent runs in userScope, where any open login of the user keeps it.
	AnyLogin bool `json:"-"`
}

// CurrentScope returns the session of this process, or nil if logind knows none.
func CurrentScope() *Scope {
	cgroups, _ := os.ReadFile("/proc/self/cgroup")
	m := sessionScope.Regexp().FindSubmatch(cgroups)
	if m == nil {
		return nil
	}
	s := &Scope{File: filepath.Join(logindSessions, string(m[1]))}
	if s.dropped() {
		return nil
	}
	p, _ := dbus.Logins() // without an answer, the default delay is assumed
	s.Held = stopsAtOnce(p)
	s.AnyLogin = !strings.HasPrefix(string(m[0]), "/session-")
	return s
}

func (s *Scope) dropped() bool {
	_, err := os.Stat(s.File)
	return errors.Is(err, fs.ErrNotExist)
}

// needsLogin reports whether the agent must move to the session of a new login. s may be nil.
func (s *Scope) needsLogin() bool {
	if s == nil {
		return false
	}
	record, err := os.ReadFile(s.File)
	return errors.Is(err, fs.ErrNotExist) || s.Held && strings.Contains(string(record), "\nSTATE=closing\n")
}

// movesTo reports whether the agent must be replaced by one in the session of this login. A
// restarted logind may number sessions from 1 again, and creates none while the old scope of
// that number exists. The gate then asks for another login. s may be nil.
func (s *Serving) movesTo(login *Login, before Login) bool {
	const maxLogins = 3 // as many as a controller tries
	if s == nil || !s.Scope.needsLogin() {
		return false
	}
	if CurrentScope() == nil && before.Sessionless+1 < maxLogins {
		login.Sessionless = before.Sessionless + 1
		return false
	}
	return true
}

// WaitUntilDropped returns nil when logind has dropped the session. It fails when ctx ends.
func (s *Scope) WaitUntilDropped(ctx context.Context) error {
	events, err := inotify.OpenFile(filepath.Dir(s.File), unix.IN_DELETE)
	if err != nil {
		return fmt.Errorf("watching the login session: %w", err)
	}
	defer events.Close() //nolint:errcheck // only read
	defer context.AfterFunc(ctx, func() { _ = events.SetReadDeadline(time.Now()) })()
	for buf := make([]byte, 4096); !s.dropped(); {
		if _, err := events.Read(buf); err != nil {
			return fmt.Errorf("watching the login session: %w", err)
		}
	}
	return nil
}
