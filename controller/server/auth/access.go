package auth

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"filippo.io/age"

	"volant/controller/server/auth/directory"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// Options are what the settings of the server say about logins.
type Options struct {
	// OIDC lets users log in with an external account; nil disables it. Local accounts keep working.
	OIDC *OIDC
	// LDAP checks the passwords of users who have no other account here; nil for none.
	LDAP *directory.Config
	// URL is the public address of the server. If it is "", the address of each request is used.
	URL string
	// BasePath is the path of URL, such as /volant, to which cookies are limited.
	BasePath string
	// Proxies selects the peers whose X-Forwarded-For and X-Forwarded-Proto are trusted; nil trusts none.
	Proxies func(netip.Addr) bool
	// Session is how long a login in a browser lasts at most. 0 is two weeks.
	Session time.Duration
	// Policy returns the teams and grants that are in effect. Nil stands for none.
	Policy func() model.Policy
	// RefreshKey returns the key that encrypts the refresh tokens of OIDC users. It is required
	// with OIDC.
	RefreshKey func() (*age.X25519Identity, error)
}

// Access authenticates users and enforces their roles. It is safe for concurrent use.
type Access struct {
	// ErrorPage answers a browser whose request is refused; nil answers with a text.
	ErrorPage func(w http.ResponseWriter, r *http.Request, status int, err error)
	DB        *store.DB

	log      *slog.Logger
	o        Options
	hasher   hasher
	attempts limiter
	known    cache
	later    queue
	provider *Provider
	// unverified has, by subject, the time of the first of the refreshes in a row that could not verify an LDAP user.
	unverified sync.Map
}

// New returns the Access for a server's database.
func New(db *store.DB, log *slog.Logger, o Options) (*Access, error) {
	if o.Session <= 0 {
		o.Session = sessionLasts
	}
	a := &Access{DB: db, log: log, o: o, hasher: newHasher()}
	a.later.db, a.later.log = db, log
	a.known.init(&a.later)
	if o.OIDC != nil {
		p, err := newProvider(a, *o.OIDC)
		if err != nil {
			return nil, err
		}
		a.provider = p
	}
	return a, nil
}

// Policy returns the teams and grants that are in effect.
func (a *Access) Policy() model.Policy {
	if a.o.Policy == nil {
		return model.Policy{}
	}
	return a.o.Policy()
}

// Provider returns the OpenID Connect provider, or nil if none is configured.
func (a *Access) Provider() *Provider { return a.provider }

const (
	keepEvery = time.Minute
	auditDays = 400
	day       = 24 * time.Hour
	// An expired token stays listed for a while, to explain why a program is refused.
	expiredTokens = 30 * day
)

// Run flushes deferred writes and deletes expired data until ctx is canceled.
func (a *Access) Run(ctx context.Context) error {
	every := keepEvery
	if a.DB.Shared() { // other servers wait for the sessions
		every = pause
	}
	t := time.NewTicker(every)
	defer t.Stop()
	revoked, stop := a.DB.Listen(topic)
	defer stop()
	for cleaned := (time.Time{}); ; {
		if time.Since(cleaned) >= time.Hour {
			cleaned = time.Now()
			if err := a.Clean(ctx); err != nil && ctx.Err() == nil {
				a.log.Warn("Deleting old sessions and audit log entries failed", "error", err)
			}
		}
		select {
		case <-ctx.Done():
			a.Flush(context.WithoutCancel(ctx))
			return nil
		case <-revoked:
			a.known.forget(func(string, *login) bool { return false })
		case <-t.C:
			a.Flush(ctx)
		}
	}
}

// Flush stores deferred writes: the last use of sessions and tokens, and what a full disk or a busy database delayed.
func (a *Access) Flush(ctx context.Context) {
	a.known.used()
	a.later.flush(ctx)
}

// Clean deletes expired data.
func (a *Access) Clean(ctx context.Context) error {
	now := time.Now()
	return a.DB.Update(ctx, func(tx *store.Tx) error {
		return errors.Join(
			tx.DeleteExpiredSessions(ctx, idle), tx.DeleteInvalidInvitations(ctx), tx.RevokeOrphanedEnrollments(ctx),
			tx.DeleteTokensExpiredBefore(ctx, now.Add(-expiredTokens)), tx.DeleteAuditEntriesBefore(ctx, now.Add(-auditDays*day)),
		)
	})
}

// newSecret returns a random secret.
func newSecret() string { return rand.Text() + rand.Text()[:14] }

// digest returns the stored form of a secret. Secrets are random, so brute force cannot recover them.
func digest(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}
