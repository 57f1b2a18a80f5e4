package lockout

import (
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"volant/hostagent/lockout/gate"
	"volant/hostagent/undo/system"
)

// Files in a guard's directory, besides those of package gate. Only root can read them, except timerFile.
const (
	stateFile    = "state.json" // without it there is no guard
	timerFile    = "timer.json" // a copy of the timer for other runs; 0.3.0 did not write it
	liveFile     = "live.json"
	wantedFile   = "wanted.json" // liveFile with what others have added since
	leftFile     = "left.json"   // see leftNetwork
	savedFile    = "saved.json"  // see saved
	identityFile = "identity"
)

// timer is the deadline of a run, and later that of the wait for a login.
type timer struct {
	Run string `json:"run"`
	// Left is the time to the deadline, as of the time Since in the boot Boot.
	Left  time.Duration `json:"left"`
	Since time.Duration `json:"since"`
	Boot  string        `json:"boot"`
}

// leftAt returns the time to the deadline. The time during which the host was down does not count.
func (t *timer) leftAt(boot string, now time.Duration) time.Duration {
	if boot != t.Boot {
		return t.Left
	}
	return t.Left - (now - t.Since)
}

// guard is the state of one guard.
type guard struct {
	*host `json:"-"`
	timer
	ID        string `json:"id"`
	Host      string `json:"host"`
	UID       int    `json:"uid"`
	Home      string `json:"home,omitempty"`
	Recipient string `json:"recipient"`
	Program   string `json:"program"`
	// Groups are those of the login user before the run, the primary one first.
	Groups []uint32 `json:"groups,omitempty"`
	// Armed is the time of arming, in Unix nanoseconds.
	Armed int64 `json:"armed,omitempty"`
	// Confirmed has, by undo store, the time of the last change from before arming. Armed applies to other stores.
	Confirmed map[string]int64 `json:"confirmed,omitempty"`
	// Permissions, Services and Ports are those from before the run. Guards up to 0.4.0 have none.
	Permissions []permission  `json:"permissions,omitempty"`
	Services    []string      `json:"services,omitempty"`
	Ports       []system.Port `json:"ports,omitempty"`
	Connection  connection    `json:"connection,omitzero"`
	// SSHD is from before the run. It is zero unless the host was armed through SSH.
	SSHD sshdState `json:"sshd,omitzero"`
	// Login is the name of UID before the run. Guards up to 0.5.0 have none.
	Login string `json:"login,omitempty"`
	// Wait is wire.LockoutRequest.Wait. It is zero in the state of guards up to 0.5.0. They revert
	// the whole run at once, so a late login must not be told to try again.
	Wait time.Duration `json:"wait,omitempty"`
	// Server is wire.LockoutRequest.Server.
	Server string `json:"server,omitempty"`
	// AuditUID is the login's. See command.
	AuditUID string `json:"audit_uid,omitempty"`
	// Attempts counts the starts of the revert's stages.
	Attempts int `json:"attempts,omitempty"`

	omitted  int      // items that the stores have left out of their replies
	warnings []string // for the reply to arming
}

// file returns the path of a file in the guard's directory.
func (g *guard) file(name string) string { return filepath.Join(g.guardDir(g.ID), name) }

func (g *guard) save() error { return g.writeJSON(g.file(stateFile), g, 0o600) }

// setDeadline saves a new deadline. The caller holds the lock.
func (g *guard) setDeadline(left time.Duration) error {
	g.Left = left
	g.Boot, g.Since = g.clock.uptime()
	_ = g.writeJSON(g.file(timerFile), &g.timer, 0o644) // it only informs other runs
	return g.save()
}

// decided reports whether the guard has decided to revert.
func (g *guard) decided() bool { return exists(g.file(gate.Closed)) }

func (h *host) load(id string) (*guard, error) {
	g := &guard{host: h, ID: id}
	return g, readJSON(g.file(stateFile), g)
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
