package fleet

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"volant/internal/atomicfile"
	"volant/internal/fileio"
	"volant/internal/throttle"
)

const (
	// firstUpgrades is how many hosts must succeed before any other is upgraded.
	firstUpgrades = 2
	// upgradesPerSuccess bounds the upgrades in progress after that.
	upgradesPerSuccess = 4
	// upgradesStopFor is how long a failure keeps later runs from upgrading agents.
	upgradesStopFor = 24 * time.Hour
	// upgradeFailureFile is in the state directory.
	upgradeFailureFile = "upgrade-failure.json"
)

// UpgradeFailure is why agents are no longer upgraded.
type UpgradeFailure struct {
	Host    string    `json:"host"`
	Release string    `json:"release"` // of the new agent
	Cause   string    `json:"cause"`
	Time    time.Time `json:"time"`
}

// Advice says what has happened, and what the user can do.
func (f *UpgradeFailure) Advice() string {
	return fmt.Sprintf("The upgrade of the agent on %s to %s failed: %s. That host returns to its old agent, and the remaining hosts keep theirs. "+
		"For a day, runs upgrade no agents and refuse the hosts that have an older one. Correct the cause and run `volant agent upgrade`, or leave that host out with --limit.",
		f.Host, f.Release, f.Cause)
}

// Upgrades admits hosts to the upgrade of their agents: a few first, then more as those succeed,
// and none after a failure. It does nothing until an agent needs an upgrade. It is safe for
// concurrent use.
type Upgrades struct {
	StateDir string            // where a failure is remembered; empty: nowhere
	Release  string            // of the new agent
	Retry    bool              // ignore the failures of earlier commands
	Warn     func(text string) // gets the advice once; may be nil

	warned sync.Once

	mu                sync.Mutex // guards what follows
	active, succeeded int
	failure           *UpgradeFailure
	changed           chan struct{} // closed when an upgrade ends; nil if nobody waits
}

// Upgrade is the upgrade of one host. Only the first call of End or Skip counts.
type Upgrade struct {
	all   *Upgrades
	host  string
	first bool // it is one of the firstUpgrades
	ended sync.Once
}

// Begin waits until host may be upgraded. It returns nil if upgrades have stopped or ctx ends.
func (g *Upgrades) Begin(ctx context.Context, host string) *Upgrade {
	defer throttle.Pause(ctx)()
	for g.Stopped() == nil {
		u, changed := g.admit(host)
		if u != nil {
			return u
		}
		if changed == nil { // an upgrade has just failed
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// admit returns an upgrade if there is room for one, and otherwise a channel to wait for.
func (g *Upgrades) admit(host string) (*Upgrade, <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.failure != nil {
		return nil, nil
	}

	first := g.succeeded < firstUpgrades
	room := upgradesPerSuccess * g.succeeded
	if first {
		room = firstUpgrades - g.succeeded
	}
	if g.active < room {
		g.active++
		return &Upgrade{all: g, host: host, first: first}, nil
	}
	if g.changed == nil {
		g.changed = make(chan struct{})
	}
	return nil, g.changed
}

// Stopped returns the failure that has stopped upgrades, or nil. It warns of that once.
func (g *Upgrades) Stopped() *UpgradeFailure {
	g.mu.Lock()
	if g.failure == nil && !g.Retry { // another run may have failed since the last call
		g.failure = g.load()
	}
	failure := g.failure
	g.mu.Unlock()

	if failure != nil && g.Warn != nil {
		g.warned.Do(func() { g.Warn(failure.Advice()) })
	}
	return failure
}

// Resume lets runs upgrade agents again, if upgrades have succeeded here and none has failed.
func (g *Upgrades) Resume() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.succeeded == 0 || g.failure != nil || g.StateDir == "" {
		return nil
	}
	if err := os.Remove(filepath.Join(g.StateDir, upgradeFailureFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// load returns the saved failure, or nil if there is none, it has expired or is of another release.
func (g *Upgrades) load() *UpgradeFailure {
	var b bytes.Buffer
	if g.StateDir == "" || fileio.CopyFile(&b, filepath.Join(g.StateDir, upgradeFailureFile), maxPin) != nil {
		return nil
	}
	f := new(UpgradeFailure)
	if json.Unmarshal(b.Bytes(), f) != nil || f.Release != g.Release || time.Since(f.Time) >= upgradesStopFor {
		return nil
	}
	return f
}

// save is best effort: without the file, the next run also stops after its first hosts.
func (g *Upgrades) save(f *UpgradeFailure) {
	if b, err := json.MarshalIndent(f, "", "  "); err == nil && g.StateDir != "" {
		_ = atomicfile.Replace(filepath.Join(g.StateDir, upgradeFailureFile), append(b, '\n'), 0o600)
	}
}

// End records that the new agent works, or with an error that it does not. u may be nil.
func (u *Upgrade) End(err error) {
	u.finish(func(g *Upgrades) {
		switch {
		case err == nil:
			g.succeeded++
		case g.failure == nil:
			cause := strings.TrimSuffix(strings.Join(strings.Fields(err.Error()), " "), ".")
			g.failure = &UpgradeFailure{Host: u.host, Release: g.Release, Cause: cause, Time: time.Now().UTC()}
			g.save(g.failure)
		}
	})
	if u != nil && err != nil {
		u.all.Stopped() // warns, also if no other host waits
	}
}

// Skip ends an upgrade that has shown nothing about the new agent. u may be nil.
func (u *Upgrade) Skip() { u.finish(func(*Upgrades) {}) }

func (u *Upgrade) finish(record func(*Upgrades)) {
	if u == nil {
		return
	}
	u.ended.Do(func() {
		g := u.all
		g.mu.Lock()
		defer g.mu.Unlock()
		g.active--
		record(g)
		if g.changed != nil {
			close(g.changed)
			g.changed = nil
		}
	})
}

// settleTime is how long the first new agents must keep running before they are confirmed.
const settleTime = 2 * time.Second

// settle gives one of the first new agents time to fail. u may be nil.
func (u *Upgrade) settle(ctx context.Context) {
	if u == nil || !u.first {
		return
	}
	select {
	case <-time.After(settleTime):
	case <-ctx.Done():
	}
}
