package auth

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

const (
	// idle is how long an unused session lasts: a long weekend.
	idle         = 4 * day
	sessionLasts = 14 * day
	// A provider without refresh tokens confirms a user only at a login.
	oidcSession = day
)

// Browsers accept a cookie with the first name only over TLS, from this host and for this host.
const (
	secureCookie = "__Host-volant"
	plainCookie  = "volant"
	pathCookie   = "__Secure-volant" // __Host- requires the path /
)

func (a *Access) cookie(r *http.Request, name, value string, lasts time.Duration) *http.Cookie {
	c := &http.Cookie{Name: name, Value: value, Path: cmp.Or(a.o.BasePath, "/"), HttpOnly: true, Secure: a.secure(r), SameSite: http.SameSiteLaxMode, MaxAge: int(lasts / time.Second)}
	if value == "" {
		c.MaxAge = -1
	}
	return c
}

func (a *Access) cookieName(r *http.Request) string {
	switch {
	case !a.secure(r):
		return plainCookie
	case a.o.BasePath != "":
		return pathCookie
	}
	return secureCookie
}

// Begin logs a user in: the browser gets a new session, which replaces its previous one. It also works without
// the database.
func (a *Access) Begin(w http.ResponseWriter, r *http.Request, p *model.User, how string) {
	ctx := r.Context()
	a.End(w, r)
	now := time.Now()
	lasts := a.o.Session
	if how == ByOIDC {
		lasts = min(lasts, oidcSession)
	}
	if how == ByPassword && p.Provider == model.ProviderLDAP {
		how = ByLDAP
	}
	secret := newSecret()
	sum := digest(secret)
	address := addressIn(ctx)
	who := *p
	who.Token = ""
	s := model.Session{Digest: sum, Started: now, Expires: now.Add(lasts), Address: address, Browser: browserOf(r.UserAgent())}
	a.known.begin(sum, &login{Credential: model.Credential{User: who, Expires: s.Expires, Used: now, Address: address}, session: sum, written: now})
	a.later.add(write{done: func() { a.known.saved(sum) }, do: func(ctx context.Context, tx *store.Tx) error {
		if err := tx.SetUserLogin(ctx, who.ID, now); err != nil || !a.known.isUnsaved(sum) { // it may have ended meanwhile
			return err
		}
		return tx.AddSession(ctx, who.ID, s)
	}})
	a.Log(With(ctx, &who), model.ActionLogin, "", how)
	http.SetCookie(w, a.cookie(r, a.cookieName(r), secret, lasts))
}

// The login methods.
const (
	ByPassword = "by password"
	ByOIDC     = "by OIDC"
	ByLDAP     = "by LDAP"
	ByLink     = "by a link"
)

// End ends the session of a browser, if it has one.
func (a *Access) End(w http.ResponseWriter, r *http.Request) {
	c, err := r.Cookie(a.cookieName(r))
	if err != nil || c.Value == "" {
		return
	}
	sum := digest(c.Value)
	a.known.forget(func(d string, _ *login) bool { return d == sum })
	a.later.add(write{
		do:   func(ctx context.Context, tx *store.Tx) error { return tx.DeleteSession(ctx, sum) },
		done: func() { a.DB.NotifyOthers(topic) },
	})
	a.later.flush(r.Context())
	a.known.forget(func(string, *login) bool { return false })
	http.SetCookie(w, a.cookie(r, c.Name, "", 0))
}

// SessionSecret returns the value of a browser's session cookie, which the database does not have.
// It is "" without a session.
func (a *Access) SessionSecret(r *http.Request) string {
	if c, err := r.Cookie(a.cookieName(r)); err == nil {
		return c.Value
	}
	return ""
}

// Sessions returns a user's sessions, the most recently used first.
func (a *Access) Sessions(ctx context.Context, user int64) ([]model.Session, error) {
	list, err := a.DB.Sessions(ctx, user, idle)
	for i := range list {
		list[i].Current = list[i].Digest == current(ctx)
	}
	return list, err
}

// EndSession ends one of a user's sessions. The ID 0 stands for all but the current one.
func (a *Access) EndSession(ctx context.Context, u *model.User, id int64) error {
	return a.endingSessions(ctx, u.ID, func(tx *store.Tx) error {
		if id == 0 {
			return errors.Join(tx.DeleteUserSessions(ctx, u.ID, current(ctx)), Audit(ctx, tx, "session ended", u.Name, "all others"))
		}
		if ended, err := tx.DeleteUserSession(ctx, u.ID, id); !ended {
			return cmp.Or[error](err, model.NotFoundError("There is no such session."))
		}
		return Audit(ctx, tx, "session ended", u.Name, "")
	})
}

// current returns the session of a request.
func current(ctx context.Context) string {
	sum, _ := ctx.Value(sessionKey{}).(string)
	return sum
}

// endingSessions runs a transaction that ends other sessions of a user. Those that the database
// does not have yet end too.
func (a *Access) endingSessions(ctx context.Context, user int64, do func(*store.Tx) error) error {
	gone := func(digest string, l *login) bool { return l.User.ID == user && digest != current(ctx) }
	a.known.forget(gone) // before, so that they are not stored afterward
	defer a.revoked(gone)
	return a.DB.Update(ctx, do)
}

// browserOf names a browser and its operating system. The raw User-Agent is not stored, because clients control it.
func browserOf(agent string) string {
	find := func(names ...string) string {
		for i := 0; i < len(names); i += 2 {
			if strings.Contains(agent, names[i]) {
				return names[i+1]
			}
		}
		return ""
	}
	browser := find("Edg/", "Edge", "OPR/", "Opera", "Firefox/", "Firefox", "Chrome/", "Chrome", "CriOS/", "Chrome", "FxiOS/", "Firefox", "Safari/", "Safari", "curl/", "curl")
	system := find("Android", "Android", "iPhone", "iPhone", "iPad", "iPad", "Windows", "Windows", "Mac OS X", "macOS", "CrOS", "ChromeOS", "Linux", "Linux")
	switch {
	case browser == "":
		return "another browser"
	case system == "":
		return browser
	}
	return browser + " on " + system
}
