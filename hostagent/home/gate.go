package home

import (
	"crypto/ed25519"
	"errors"
	"log/slog"
	"sync"
	"time"

	"volant/hostagent/access"
	"volant/internal/fileid"
)

// ErrNotServed refuses a controller that is not enrolled, or whose lease is over.
var ErrNotServed = errors.New("this key is not authorized on this agent")

// recheckAfter is how long the answer of the host's files about SSH access is valid for
// links that are up.
const recheckAfter = time.Second

// Gate decides which controllers may connect. It reads the list of keys again when it has
// changed.
type Gate struct {
	home Home
	log  *slog.Logger
	// Scope is the agent's logind session, if it has one. Set it before the first use.
	Scope *Scope
	// Unit is the kind of the agent's systemd unit, if it has one. Set it before the first use.
	Unit string

	mu        sync.Mutex // guards what follows
	listStamp fileid.ID  // of the list
	list      []Controller
	// What the host's files say about SSH access, for which account, and when they were
	// checked.
	account       access.Account
	watch         *access.Watch
	host          *access.Host
	hostCheckedAt time.Time
	env           loginWatch
	// The account's files and the day when they last allowed a login.
	accounts [2]fileid.ID
	today    int64
}

// NewGate is the gate of h. log may be nil.
func NewGate(h Home, log *slog.Logger) *Gate { return &Gate{home: h, log: log} }

// Allow reports an error when a controller may not connect. The handshake waits for it, so
// it reads only what has changed.
func (g *Gate) Allow(key ed25519.PublicKey) error { return g.Serves(key, time.Time{}) }

// AllowOverSSH is Allow for a controller that connects through an SSH login of the agent's user.
func (g *Gate) AllowOverSSH(key ed25519.PublicKey) error {
	if g.Scope != nil && g.Scope.AnyLogin {
		return g.check(key, time.Time{}, nil)
	}
	return g.Allow(key)
}

// Serves returns an error if a controller may not use a link that was accepted at up, or may not open a new
// one if up is zero. Links call it while they have sub-tasks.
func (g *Gate) Serves(key ed25519.PublicKey, up time.Time) error {
	return g.check(key, up, g.Scope)
}

// check is Serves for a link that depends on the session scope, which may be nil.
func (g *Gate) check(key ed25519.PublicKey, up time.Time, scope *Scope) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	// Open links continue if the home was removed: sub-tasks do not need it. An uninstall ends the agent
	// before it removes the home.
	if now := fileid.Stat(g.home.Path("keys")).Key(); now != g.listStamp && (up.IsZero() || now != (fileid.ID{})) {
		list, err := g.home.readControllers()
		if err != nil {
			return ErrNotServed
		}
		g.list, g.listStamp, g.hostCheckedAt = list, now, time.Time{}
		if a := g.home.account(); g.watch == nil || a != g.account { // enrollment records the login before the key
			g.account, g.watch = a, access.NewWatch(a)
		}
	}
	now := time.Now()
	for i := range g.list {
		if c := &g.list[i]; c.Key.Equal(key) && now.Before(c.Expires) {
			if err := g.accountAllowed(now.Unix() / 86400); err != nil {
				return err
			}
			if err := g.stillLogsIn(c, scope, up, now); err != nil {
				return err
			}
			g.noteUse(c, now)
			return nil
		}
	}
	return ErrNotServed
}

// stillLogsIn refuses a controller that has to log in over SSH again. The caller
// holds mu.
func (g *Gate) stillLogsIn(c *Controller, scope *Scope, up, now time.Time) error {
	if c.Local {
		return nil
	}
	if up.IsZero() || now.Sub(g.hostCheckedAt) >= recheckAfter {
		g.host, g.hostCheckedAt = g.watch.Host(now), now
	}
	why := g.host.Ended(c.Login, c.Renewed, up, now)
	if why == "" && up.IsZero() && g.env.changed(g.home) { // a run keeps the environment in which it began
		why = "the login environment may have changed"
	}
	if why == "" && up.IsZero() && scope.needsLogin() {
		why = "the agent's login session has ended"
	}
	if why == "" && lostLingering(g.Unit) {
		why = "lingering was disabled, so systemd is about to stop the agent"
	}
	if why == "" {
		return nil
	}
	if g.log != nil {
		g.log.Info("Controller must log in over SSH again", "controller", c.Name, "why", why)
	}
	return errors.New("the controller must log in over SSH again: " + why)
}

// accountAllowed reports an error when the agent's account may not log in today. The caller
// holds mu.
func (g *Gate) accountAllowed(today int64) error {
	now := [2]fileid.ID{fileid.Stat("/etc/passwd").Key(), fileid.Stat("/etc/shadow").Key()}
	if now == g.accounts && today == g.today {
		return nil
	}
	if err := ownLoginAllowed(today); err != nil {
		return err
	}
	g.accounts, g.today = now, today
	return nil
}
