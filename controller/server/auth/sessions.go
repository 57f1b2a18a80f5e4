package auth

import (
	"context"
	"database/sql"
	"net/http"
	"strings"
	"time"
)

const (
	// idle is how long a session lasts that nobody uses: a long weekend.
	idle         = 4 * day
	sessionLasts = 14 * day
	// Roles follow the groups at each login by OIDC, so there is one each day.
	oidcSession = day
)

// Browsers take a cookie of the first name only over TLS, for this host alone, and from
// nobody else.
const (
	secureCookie = "__Host-volant"
	plainCookie  = "volant"
)

func (a *Access) cookie(r *http.Request, name, value string, lasts time.Duration) *http.Cookie {
	c := &http.Cookie{Name: name, Value: value, Path: "/", HttpOnly: true, SameSite: http.SameSiteLaxMode, MaxAge: int(lasts / time.Second)}
	if a.secure(r) {
		c.Secure = true
	}
	if value == "" {
		c.MaxAge = -1
	}
	return c
}

func (a *Access) cookieName(r *http.Request) string {
	if a.secure(r) {
		return secureCookie
	}
	return plainCookie
}

// Begin logs a person in: the browser gets a new session, and the one that it had ends.
// It works without the database, too.
func (a *Access) Begin(w http.ResponseWriter, r *http.Request, p *Person, how string) {
	ctx := r.Context()
	a.End(w, r)
	now := time.Now()
	lasts := a.o.Session
	if how == ByOIDC {
		lasts = min(lasts, oidcSession)
	}
	secret := newSecret()
	sum := digest(secret)
	address := addressIn(ctx)
	who := *p
	who.Token = ""
	a.known.begin(sum, &login{person: who, session: sum, expires: now.Add(lasts), used: now, written: now, address: address})
	a.later.add(statement{
		query: "INSERT INTO sessions (digest, person, begun, expires, used, address, browser) VALUES ($1, $2, $3, $4, $3, $5, $6) ON CONFLICT DO NOTHING",
		args:  []any{sum, p.ID, now.UnixMilli(), now.Add(lasts).UnixMilli(), address, browserOf(r.UserAgent())},
		// It may have been ended meanwhile.
		wanted: func() bool { return a.known.isUnsaved(sum) }, done: func() { a.known.saved(sum) },
	})
	a.later.add(statement{query: "UPDATE people SET login = $1 WHERE id = $2", args: []any{now.UnixMilli(), p.ID}})
	a.Log(With(ctx, &who), "login", "", how)
	http.SetCookie(w, a.cookie(r, a.cookieName(r), secret, lasts))
}

// How somebody logged in.
const (
	ByPassword = "by password"
	ByOIDC     = "by OIDC"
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
	a.later.add(statement{query: "DELETE FROM sessions WHERE digest = $1", args: []any{sum}, done: func() { a.db.NotifyOthers(topic) }})
	a.later.flush(r.Context())
	a.known.forget(func(string, *login) bool { return false })
	http.SetCookie(w, a.cookie(r, c.Name, "", 0))
}

// Session is a login in a browser.
type Session struct {
	ID      int64
	Begun   time.Time
	Used    time.Time
	Expires time.Time
	Address string
	Browser string
	Current bool // the one of the request
}

// Sessions are those of a person, the one that was used last first.
func (a *Access) Sessions(ctx context.Context, person int64) ([]Session, error) {
	now, here := time.Now(), current(ctx)
	return list(ctx, a.db.Read(), func(r *sql.Rows, s *Session) error {
		var begun, used, expires int64
		var sum string
		err := r.Scan(&s.ID, &sum, &begun, &used, &expires, &s.Address, &s.Browser)
		s.Begun, s.Used, s.Expires, s.Current = timeOf(begun), timeOf(used), timeOf(expires), sum == here
		return err
	}, "SELECT id, digest, begun, used, expires, address, browser FROM sessions WHERE person = $1 AND expires > $2 AND used > $3 ORDER BY used DESC LIMIT 200",
		person, now.UnixMilli(), now.Add(-idle).UnixMilli())
}

// EndSession ends a session of a person; id 0 stands for all but the current one.
func (a *Access) EndSession(ctx context.Context, person, id int64) error {
	return a.change(ctx, person, current(ctx), func(tx *sql.Tx) error {
		name, err := nameOf(ctx, tx, person)
		if err != nil {
			return err
		}
		if id == 0 {
			if err := endSessions(ctx, tx, person, current(ctx)); err != nil {
				return err
			}
			return a.note(ctx, tx, "session ended", name, "all others")
		}
		ended, err := changed(ctx, tx, "DELETE FROM sessions WHERE person = $1 AND id = $2", person, id)
		if err != nil || !ended {
			return err
		}
		return a.note(ctx, tx, "session ended", name, "")
	})
}

// current is the session of a request.
func current(ctx context.Context) string {
	sum, _ := ctx.Value(sessionKey{}).(string)
	return sum
}

// endSessions ends the sessions of a person, but for one.
func endSessions(ctx context.Context, tx *sql.Tx, person int64, but string) error {
	return execute(ctx, tx, "DELETE FROM sessions WHERE person = $1 AND digest <> $2", person, but)
}

// change writes what takes something away from a person. It counts at once: what is
// known here alone goes, too, but for one session.
func (a *Access) change(ctx context.Context, person int64, but string, do func(tx *sql.Tx) error) error {
	gone := func(digest string, l *login) bool { return l.person.ID == person && digest != but }
	a.known.forget(gone) // before, so that it is not written down afterwards
	err := a.db.Write(ctx, do)
	a.revoked(gone)
	return err
}

// browserOf names a browser and its system. What it says of itself is not kept: anybody
// can write anything there.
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
