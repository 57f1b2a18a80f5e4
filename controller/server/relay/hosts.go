package relay

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"
	"unicode"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/storage/store"
	"volant/internal/shorten"
	"volant/wire/outbound"
)

// Hosts manages the enrolled hosts in the database.
type Hosts struct {
	DB  *store.DB
	Log *slog.Logger
	// Changed is called after hosts were added, changed or removed.
	Changed func()
	// Projects has the projects and jobs that links and hosts can name. It may be nil if they name none.
	Projects *projects.Manager
	// Reserved returns, in lowercase, the names that have variables or an inventory entry in a project.
	Reserved func(ctx context.Context, project string) (map[string]bool, error)
	Admitter *Admitter        // nil for none
	Now      func() time.Time // the clock

	writing chan struct{}   // has an element while writeBatch runs
	writes  chan agentWrite // the agents that wait for it are the senders

	mu                sync.Mutex
	seen              map[string]time.Time          // by key: what the database does not know yet
	unsaved           map[string]model.EnrolledHost // by key: details that update could not store
	connectionChanges map[string]bool               // by key: see takeConnectionChanges
	updates           counter                       // by key
	groups            groupCache
	numbers           nameNumbers
}

// NewHosts returns the enrolled hosts of a database.
func NewHosts(db *store.DB, log *slog.Logger) *Hosts {
	return &Hosts{
		DB: db, Log: log, Changed: func() {}, Now: time.Now, writing: make(chan struct{}, 1), writes: make(chan agentWrite),
		connectionChanges: map[string]bool{}, seen: map[string]time.Time{}, unsaved: map[string]model.EnrolledHost{},
	}
}

func encoded(key ed25519.PublicKey) string { return base64.StdEncoding.EncodeToString(key) }

// List returns all hosts, by name.
func (h *Hosts) List(ctx context.Context) ([]model.EnrolledHost, error) {
	list, err := h.DB.EnrolledHosts(ctx)
	for i := range list {
		list[i].Seen = h.lastSeen(list[i])
	}
	return list, err
}

// admit decides about an agent that connects. A new one needs an enrollment link.
func (h *Hosts) admit(ctx context.Context, key ed25519.PublicKey, from string, hello outbound.Hello) (w outbound.Welcome, err error) {
	if host, _, err := net.SplitHostPort(from); err == nil {
		from = host
	}
	known, err := h.DB.EnrolledHost(ctx, key)
	if err != nil {
		return w, err
	}
	host := model.EnrolledHost{Agent: key, Seen: h.Now(), Address: from, Release: short(hello.Release), System: short(hello.System), User: hostName(hello.User)}
	isNew := false
	switch err = h.checkReturn(ctx, key, known); {
	case err != nil:
	case known != nil:
		h.markSeen(key)
		h.storeReturn(ctx, known)
		h.update(ctx, *known, host)
		w.Name, err = known.Name, h.resume(ctx, known)
		w.LinkUnused = h.isOtherLink(ctx, hello.Token, known)
	default:
		host.Name = claimedName(hello.Name, from)
		a := &arrival{host: host, hello: hello, numbers: &h.numbers}
		w.Name, err = h.enroll(ctx, a)
		w.Renamed, isNew = a.renamed, !a.repeated
		w.LinkUnused = a.former != nil && h.isOtherLink(ctx, hello.Token, a.former)
	}
	if refused, ok := errors.AsType[refusal](err); ok {
		if refused.Gone { // it was removed, or it enrolled after the backup that was restored
			h.Log.Warn("A host is not enrolled and needs a new enrollment link", "claimed_name", host.Name, "from", from)
		}
		return outbound.Welcome(refused), nil
	}
	if err == nil && isNew {
		h.Log.Info("A host was enrolled", "host", w.Name, "from", from)
		h.Changed()
	}
	return w, err
}

// isOtherLink reports whether token belongs to a valid link that did not enroll the host.
func (h *Hosts) isOtherLink(ctx context.Context, token string, host *model.EnrolledHost) bool {
	if token == "" {
		return false
	}
	link, err := h.DB.ValidEnrollment(ctx, digest(token), nil, h.Now())
	return err == nil && link != nil && link.ID != host.Link
}

const (
	// updateWithin is how long an enrolled host waits for its details to be stored.
	updateWithin = time.Second
	// A host can cause maxUpdates writes in each updateWindow. Later details wait for the next flush.
	maxUpdates   = 3
	updateWindow = time.Minute
)

// update stores a changed address, release or system. If the database is busy, as when a whole
// fleet reconnects, the next flush stores them: rejecting the agent would only add load.
func (h *Hosts) update(ctx context.Context, known, host model.EnrolledHost) {
	stored := known.Address == host.Address && known.Release == host.Release && known.System == host.System
	if !stored && h.updates.add(string(host.Agent), 1, updateWindow) <= maxUpdates {
		ctx, cancel := context.WithTimeout(ctx, updateWithin)
		defer cancel()
		err := h.writeForAgent(ctx, func(ctx context.Context, tx *store.Tx) error { return tx.UpdateEnrolledHost(ctx, host) })
		if stored = err == nil; !stored {
			h.Log.Warn("Updating an enrolled host failed and will be retried", "host", known.Name, "error", err)
		}

		variablesDiffer := known.Address != host.Address || known.System != host.System
		if stored && variablesDiffer {
			h.Changed()
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if stored {
		delete(h.unsaved, string(host.Agent))
		return
	}
	h.unsaved[string(host.Agent)] = host
}

// maxText bounds the texts that a host reports about itself.
const maxText = 200

func short(s string) string {
	s = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return -1
		}
		return r
	}, s)
	return shorten.Text(s, maxText, "")
}

// hostName converts the name that a host reports to an inventory name. Other characters have a meaning in
// patterns, and a host named 127.0.0.1 would get the tasks for localhost.
func hostName(s string) string {
	s = strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._-", r) {
			return r
		}
		return '-'
	}, s)
	if s = strings.Trim(s, "-."); s == "" || s == "all" || s == "localhost" || s == "127.0.0.1" || s == "ungrouped" {
		s = "host"
	}
	return s[:min(len(s), maxText)]
}

// claimedName is hostName for a host that connects from an address. Gates and alerts match names
// before addresses, so a host must not have another's address as its name.
func claimedName(claimed, from string) string {
	name := hostName(claimed)
	if net.ParseIP(name) != nil && name != from {
		return strings.ReplaceAll(name, ".", "-")
	}
	return name
}

// Remove removes a host. Its agent needs a new token to connect again.
func (h *Hosts) Remove(ctx context.Context, name string) (key ed25519.PublicKey, err error) {
	err = h.DB.UpdateEnrolled(ctx, func(tx *store.Tx) (err error) {
		key, err = tx.RemoveEnrolledHost(ctx, name, h.Now())
		return err
	})
	if err == nil && key != nil {
		h.Changed()
	}
	return key, err
}

// absent says why a run cannot be connected to an agent.
func (h *Hosts) absent(ctx context.Context, key ed25519.PublicKey) string {
	host, _ := h.DB.EnrolledHost(ctx, key)                // nil on an error
	if left, _ := h.DB.LeftAt(ctx, key); !left.IsZero() { // zero on an error
		return "this host has left; it announced that on " + left.UTC().Format("2006-01-02 15:04 MST")
	}
	if host == nil {
		return "this host is not enrolled with this server"
	}
	return "this host is not connected to the server; it was last seen on " + h.lastSeen(*host).UTC().Format("2006-01-02 15:04 MST")
}
