package relay

import (
	"context"
	"crypto/ed25519"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/settings"
	"volant/internal/panics"
	"volant/internal/platform"
	"volant/internal/wait"
)

// The relay cannot see which key a run uses, because links are encrypted end to end. It goes by
// the operating system user at the other end of the local socket, who has that key.

// ServerUser stands for the server's own user, and for root. No account has this name.
const ServerUser = ":server"

// recheckEvery is how often access is enforced without a notification.
const recheckEvery = 30 * time.Second

// Access decides whose runs reach which hosts. Nil allows everything.
type Access struct {
	Settings *settings.Settings
	// User returns the name of a project's user, or "" for other user IDs.
	User func(uid int) string
	// Keys returns the controller keys of all servers.
	Keys func() (*Keys, error)

	hosts atomic.Pointer[map[string]model.EnrolledHost] // by key, for when the database is down
	keys  atomic.Pointer[Keys]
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

// host returns the host of an agent, or nil if it is unknown or cannot be looked up.
func (r *Relay) host(ctx context.Context, key ed25519.PublicKey) *model.EnrolledHost {
	if known := r.Access.hosts.Load(); known != nil {
		if h, ok := (*known)[string(key)]; ok {
			return &h
		}
	}
	h, _ := r.Hosts.DB.EnrolledHost(ctx, key) // nil on an error
	return h
}

func (r *Relay) allows(ctx context.Context, l *link) bool {
	set := r.Access.Settings.Current()
	if l.user == ServerUser || !restricted(set) {
		return true
	}
	// An agent that a run installed serves only those who have logged in over SSH.
	h := r.host(ctx, l.agent)
	return h != nil && (h.ByRun && h.Project == "" || reaches(set, l.user, h.Project))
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

// Recheck applies changed assignments and settings to links and connected agents.
func (r *Relay) Recheck() { wait.Signal(r.recheck) }

// keepAccess enforces access until ctx ends.
func (r *Relay) keepAccess(ctx context.Context) {
	for r.Access != nil && ctx.Err() == nil {
		r.enforce(ctx)
		select {
		case <-r.recheck:
		case <-time.After(recheckEvery):
		case <-ctx.Done():
		}
	}
}

// enforce ends the links that are not allowed any more, and updates the keys of agents.
func (r *Relay) enforce(ctx context.Context) {
	a := r.Access
	if !restricted(a.Settings.Current()) {
		a.hosts.Store(nil)
	} else if hosts, err := r.Hosts.byKey(ctx); err == nil { // the heartbeat reports a database that fails
		a.hosts.Store(&hosts)
	}
	for key := range a.links.Range {
		if l := key.(*link); !r.allows(ctx, l) {
			l.end()
		}
	}
	keys, err := a.Keys()
	if err != nil {
		r.Log.Error("Reading the controller keys for agents failed", "error", err)
		return
	}
	a.keys.Store(keys)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, agent := range r.agents {
		go panics.Log(r.Log, func() { r.sendKeys(ctx, agent) }) // ends within outbound.AnswerWithin, or with ctx
	}
}
