package relay

import (
	"context"
	"crypto/ed25519"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"volant/controller/server/setup/settings"
	"volant/internal/panics"
	"volant/internal/platform"
	"volant/internal/wait"
)

// The relay cannot see which key a run uses, because links are encrypted end to end. It goes by
// the operating system user at the other end of the local socket, who has that key.

// ServerUser stands for the server's own user, and for root. No account has this name.
const ServerUser = ":server"

const (
	// recheckEvery is how often access is enforced without a notification.
	recheckEvery = 30 * time.Second
	// recheckRetry replaces it while the changes of hosts cannot be read.
	recheckRetry = time.Second
	// recheckRest lets the agents that enroll at once share a pass.
	recheckRest = 100 * time.Millisecond
)

// Access decides whose runs reach which hosts. Nil allows everything.
type Access struct {
	Settings *settings.Settings
	// User returns the name of a project's user, or "" for other user IDs.
	User func(uid int) string
	// Keys returns the controller keys of all servers.
	Keys func() (*Keys, error)

	lists atomic.Pointer[keyLists]
	links sync.Map // of *link
}

// link is a connection of a run to an agent.
type link struct {
	user  string
	agent ed25519.PublicKey
	end   func()
}

func restricted(set *settings.Settings) bool {
	for _, p := range set.Projects {
		if p.Access != nil {
			return true
		}
	}
	return false
}

// reaches reports whether a user's runs may reach the hosts that are assigned to a project, or
// to none. The server's own user can read every key, so nothing is kept from it.
func reaches(set *settings.Settings, user, project string) bool {
	if user == ServerUser || !restricted(set) {
		return true
	}
	owner, exists := set.Projects[project]
	open := project == "" || exists && owner.Access == nil
	for name, p := range set.Projects {
		if user != "" && p.User == user && (name == project || open && p.Access == nil) {
			return true
		}
	}
	return false
}

// peerUser returns the user of the process at the other end of a local socket, or "".
func (a *Access) peerUser(c *net.UnixConn) (user string) {
	raw, err := c.SyscallConn()
	if a == nil || err != nil {
		return ""
	}
	_ = raw.Control(func(fd uintptr) { // on an error the user is unknown
		switch uid, err := platform.PeerUID(int(fd)); {
		case err != nil:
		case uid == 0 || uid == os.Geteuid():
			user = ServerUser
		default:
			user = a.User(uid)
		}
	})
	return user
}

func (r *Relay) allows(ctx context.Context, l *link) bool {
	set := r.Access.Settings.Current()
	if l.user == ServerUser || !restricted(set) {
		return true
	}
	// An agent that a run installed serves only those who have logged in over SSH.
	h, known := r.assignment(ctx, l.agent)
	return known && ((h.byRun && h.project == "") || reaches(set, l.user, h.project))
}

// notAllowed is also the answer for a host that does not exist.
const notAllowed = "this host is not enrolled, or is not assigned to this project"

// authorize reports whether a user may reach an agent. The context ends when that changes.
// The caller calls done in either case.
func (r *Relay) authorize(ctx context.Context, user string, key ed25519.PublicKey) (_ context.Context, done func(), ok bool) {
	if r.Access == nil {
		return ctx, func() {}, true
	}
	ctx, cancel := context.WithCancel(ctx)
	l := &link{user, key, cancel}
	r.Access.links.Store(l, nil) // first, so that no change is missed
	return ctx, func() { r.Access.links.Delete(l); cancel() }, r.allows(ctx, l)
}

// Recheck applies changed hosts, keys and settings to links and connected agents.
func (r *Relay) Recheck() { wait.Signal(r.recheck) }

// keepAccess enforces access until ctx ends.
func (r *Relay) keepAccess(ctx context.Context) {
	for ctx.Err() == nil {
		next := recheckEvery
		if err := r.enforce(ctx); err != nil { // the heartbeat reports a database that fails
			next = recheckRetry
		}
		wait.Sleep(ctx, recheckRest)
		select {
		case <-r.recheck:
		case <-time.After(next):
		case <-ctx.Done():
		}
	}
}

// enforce ends the connections of removed hosts and the links that are not allowed any more, and
// sends keys to the agents that may need others. It goes on with the last roster after an error.
func (r *Relay) enforce(ctx context.Context) error {
	outdated, err := r.updateRoster(ctx)
	a := r.Access
	if a == nil {
		return err
	}
	if restricted(a.Settings.Current()) {
		for key := range a.links.Range {
			if l := key.(*link); !r.allows(ctx, l) {
				l.end()
			}
		}
	}
	if r.updateKeyLists() {
		r.mu.Lock()
		outdated = slices.Collect(maps.Values(r.agents))
		r.mu.Unlock()
	}
	for _, agent := range outdated {
		go panics.Log(r.Log, func() { r.sendKeys(ctx, agent) }) // ends within outbound.AnswerWithin, or with ctx
	}
	return err
}
