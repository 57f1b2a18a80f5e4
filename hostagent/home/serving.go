package home

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/limits"
	"volant/internal/fileid"
	"volant/internal/filelock"
	"volant/stage"
)

const lockWait = 10 * time.Second // for the previous agent to release the lock

// Serving describes the agent that serves a home, as recorded in agent.json.
type Serving struct {
	PID      int       `json:"pid"`
	Start    string    `json:"start"` // start time of the process
	Exe      string    `json:"exe"`
	Version  string    `json:"version"`
	Protocol int       `json:"protocol"`
	Port     int       `json:"port"` // 0: no socket
	Listen   string    `json:"listen,omitempty"`
	Agent    []byte    `json:"agent"` // its public key
	Since    time.Time `json:"since"`
	Unit     string    `json:"unit,omitempty"` // kind of systemd unit that restarts it, "system" or "user"
	Boot     string    `json:"boot,omitempty"` // the host's boot ID; empty from earlier releases
	Scope    *Scope    `json:"scope,omitempty"`

	Lock fileid.ID `json:"lock,omitzero"` // the file that it locked; zero from earlier releases

	LingeringOff bool `json:"lingering_off,omitempty"` // when it started

	Limits limits.Limits `json:"limits,omitzero"` // in effect; zero from earlier releases
	// TaskLimits are the resource limits that tasks inherit in a unit; nil from earlier releases.
	TaskLimits []Limit `json:"task_limits,omitempty"`
}

// LockServing takes the lock of the agent that serves the home.
func (h Home) LockServing(ctx context.Context) (*os.File, error) {
	return h.lock(ctx, "lock", lockWait)
}

// lock takes one of the home's locks: "lock" belongs to the serving agent, "enrol.lock" to
// a process that starts one.
func (h Home) lock(ctx context.Context, name string, wait time.Duration) (*os.File, error) {
	f, err := os.OpenFile(h.Path(name), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("locking the agent's home: %w", err)
	}
	deadline := time.Now().Add(wait)
	for {
		err := filelock.TryLock(f)
		if err == nil {
			return f, nil
		}
		if time.Now().After(deadline) || ctx.Err() != nil {
			_ = f.Close()
			return nil, fmt.Errorf("locking the agent's home: another process holds %s: %w", name, err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// SaveServing records that this process serves the home.
func (h Home) SaveServing(s Serving) error {
	if s.Unit != "" {
		s.TaskLimits = inheritedLimits()
	}
	s.Lock = fileid.Stat(h.Path("lock"))
	b, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return fmt.Errorf("recording the agent: %w", err)
	}
	return writeFile(h.Path("agent.json"), b)
}

// lastServing returns the agent that started last, or nil.
func (h Home) lastServing() *Serving {
	s := new(Serving)
	if b, err := os.ReadFile(h.Path("agent.json")); err != nil || json.Unmarshal(b, s) != nil {
		return nil
	}
	return s
}

// Serving returns the agent that serves the home now, or nil.
func (h Home) Serving() *Serving {
	s := h.lastServing()
	if s == nil || !stage.Alive(s.PID, s.Start) {
		return nil
	}
	f, err := os.OpenFile(h.Path("lock"), os.O_RDWR, 0) // NFS locks only what is open for writing
	if errors.Is(err, unix.EROFS) {
		f, err = os.Open(h.Path("lock"))
	}
	if err != nil {
		return nil
	}
	defer f.Close() //nolint:errcheck // nothing was written
	if filelock.TryLock(f) == nil {
		return nil // it released the lock and is exiting
	}
	return s
}

// Displaced returns the agent that still runs after its home was replaced by a copy, as in a move
// to another disk, or nil. It keeps serving over the network until an enrollment ends it.
func Displaced(h Home) *Serving {
	s := h.lastServing()
	if s == nil || s.Lock == (fileid.ID{}) {
		return nil
	}
	lock := fileid.Stat(h.Path("lock"))
	sameLock := lock.Dev == s.Lock.Dev && lock.Ino == s.Lock.Ino
	running := s.Boot == stage.BootID() && stage.Alive(s.PID, s.Start)
	if sameLock || !running {
		return nil
	}
	return s
}

// CheckUser returns an error if the agent runs as another user, as after a change of the login's
// UID. The login can then neither use nor stop it. s may be nil.
func (s *Serving) CheckUser() error {
	if s != nil && errors.Is(unix.Kill(s.PID, 0), unix.EPERM) {
		return fmt.Errorf("the agent runs under another UID than the login; as root, kill process %d and try again", s.PID)
	}
	return nil
}

// Stop ends the serving agent and waits until its lock is free.
func (h Home) Stop(ctx context.Context, s *Serving) error {
	if !stage.Alive(s.PID, s.Start) {
		return nil
	}
	signal := unix.SIGTERM
	if s.Unit != "" { // its unit would start it again: it does so itself, with what is installed now
		signal = unix.SIGUSR2
	}
	if err := unix.Kill(s.PID, signal); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("stopping the agent: %w", err)
	}
	_ = unix.Kill(s.PID, unix.SIGCONT) // a stopped process handles no signal
	if s.Unit != "" {
		return h.waitForSuccessor(ctx, s)
	}
	lock, err := h.LockServing(ctx)
	if err != nil {
		return err
	}
	return lock.Close()
}

// waitForSuccessor waits until another agent than s serves.
func (h Home) waitForSuccessor(ctx context.Context, s *Serving) error {
	for end := time.Now().Add(startTimeout); time.Now().Before(end) && ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		if n := h.Serving(); n != nil && n.PID != s.PID {
			return nil
		}
	}
	return fmt.Errorf("the agent's systemd unit did not start the replacement; see its log in %s", h.Path("log"))
}

// Notify reports the agent's state to systemd, if that started it.
func Notify(state string) {
	path := os.Getenv("NOTIFY_SOCKET")
	if path == "" {
		return
	}
	if path[0] == '@' {
		path = "\x00" + path[1:]
	}
	c, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Net: "unixgram", Name: path})
	if err != nil {
		return
	}
	defer c.Close() //nolint:errcheck // nothing was written
	_, _ = c.Write([]byte(state))
}
