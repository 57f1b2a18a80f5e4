package lockout

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/lockout/gate"
	"volant/internal/atomicfile"
	"volant/stage"
)

// Files in a guard's directory, besides those of package gate. Only root can read them.
const (
	stateFile    = "state.json" // without it there is no guard
	liveFile     = "live.json"
	identityFile = "identity"
)

// guard is the state of one guard.
type guard struct {
	ID        string `json:"id"`
	Run       string `json:"run"`
	Host      string `json:"host"`
	UID       int    `json:"uid"`
	Home      string `json:"home,omitempty"`
	Recipient string `json:"recipient"`
	Program   string `json:"program"`
	// Left is the time to the deadline, as of the time Since in the boot Boot.
	Left  time.Duration `json:"left"`
	Since time.Duration `json:"since"`
	Boot  string        `json:"boot"`
	// Confirmed has, by undo store, the time of the last change from before arming.
	Confirmed map[string]int64 `json:"confirmed,omitempty"`
	// Attempts counts the starts of the revert.
	Attempts int `json:"attempts,omitempty"`
}

func (g *guard) path(name string) string { return filepath.Join(gate.Dir(g.ID), name) }

// uptime reads a clock that setting the time does not move.
func uptime() time.Duration {
	var ts unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts) // Linux has it since 2.6.39
	return time.Duration(ts.Nano())
}

// leftAt returns the time to the deadline. The time during which the host was down does not count.
func (g *guard) leftAt(boot string, now time.Duration) time.Duration {
	if boot != g.Boot {
		return g.Left
	}
	return g.Left - (now - g.Since)
}

func (g *guard) left() time.Duration { return g.leftAt(stage.BootID(), uptime()) }

// setDeadline saves a new deadline. The caller holds the lock.
func (g *guard) setDeadline(left time.Duration) error {
	g.Left, g.Since, g.Boot = left, uptime(), stage.BootID()
	return writeJSON(g.path(stateFile), g)
}

// decided reports whether the guard has decided to revert.
func (g *guard) decided() bool { return exists(g.path(gate.Closed)) }

func load(id string) (*guard, error) {
	g := &guard{ID: id}
	return g, readJSON(g.path(stateFile), g)
}

// lock locks a directory against other processes. Only root can open those that it is used for.
func lock(dir string) (unlock func(), err error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX); err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("locking %s: %w", dir, err)
	}
	return func() { _ = f.Close() }, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func readJSON(path string, v any) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, v)
}

func writeJSON(path string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return write(path, b, 0o600)
}

// write replaces a file durably, whatever the umask.
func write(path string, content []byte, mode os.FileMode) error {
	return atomicfile.Write(path, content, atomicfile.Options{Mode: mode, Anew: true, Sync: true})
}

func syncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // only read
	return f.Sync()
}
