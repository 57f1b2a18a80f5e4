package auth

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// open are the paths that need no login, with what is below them. /metrics decides
// itself what it tells whom.
var open = []string{"/static", "/login", "/first", "/invite", "/oidc", "/healthz", "/metrics", "/hooks"}

// rule says what a path needs, with what is below it.
type rule struct {
	path   string
	read   Role // for GET and HEAD
	write  Role // for all else
	report bool // is open to tokens that only send records
	person bool // is for people alone, not for their tokens: who has one cannot make more
}

// rules are looked up in this order.
var rules = []rule{
	{path: "/api/v1/records", read: Viewer, write: Operator, report: true},
	{path: "/api/v1/facts", read: Viewer, write: Operator, report: true},
	{path: "/api/v1/access", read: Administrator, write: Administrator},
	{path: "/api/v1/access", read: Administrator, write: Administrator},
	{path: "/api/v1/servers", read: Viewer, write: Administrator},
	{path: "/servers", read: Viewer, write: Administrator},
	{path: "/account", read: Viewer, write: Viewer, person: true},
	{path: "/logout", read: Viewer, write: Viewer, person: true},
	{path: "/access", read: Administrator, write: Administrator},
	{path: "/", read: Viewer, write: Operator},
}

// below tells whether a path is another one or below it. Paths are compared as
// http.ServeMux does: part by part, each decoded.
func below(path []string, top string) bool {
	if top == "/" {
		return true
	}
	parts := strings.Split(top, "/")[1:]
	if len(path) < len(parts) {
		return false
	}
	for i, p := range parts {
		if path[i] != p {
			return false
		}
	}
	return true
}

func partsOf(u *url.URL) []string {
	parts := strings.Split(strings.TrimPrefix(u.EscapedPath(), "/"), "/")
	for i, p := range parts {
		if text, err := url.PathUnescape(p); err == nil {
			parts[i] = text
		}
	}
	return parts
}

func ruleOf(path []string) rule {
	for _, r := range rules {
		if below(path, r.path) {
			return r
		}
	}
	return rule{path: "/", read: Administrator, write: Administrator}
}

func isOpen(path []string) bool {
	for _, top := range open {
		if below(path, top) {
			return true
		}
	}
	return false
}

// Guard finds out who makes a request, and passes it on with an access.Person if the role
// allows it. On the open paths there may be none.
func (a *Access) Guard(next http.Handler) http.Handler {
	sameSite := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(context.WithValue(r.Context(), addressKey{}, a.addressOf(r)))
		if err := sameSite.Check(r); err != nil {
			a.refuse(w, r, http.StatusForbidden, errors.New("This request was sent by a page of another site.")) //nolint:staticcheck // shown as it is
			return
		}
		path := partsOf(r.URL)
		l, err := a.who(r)
		_, down := a.db.Down()
		switch {
		case err != nil && down && isOpen(path): // /metrics must be able to say so
		case err != nil && !isMistake(err):
			a.log.Error("It cannot be found out who makes a request", "error", err)
			a.refuse(w, r, http.StatusServiceUnavailable, errors.New("The database does not answer. The log of the server says more.")) //nolint:staticcheck // shown as it is
			return
		case l != nil && (l.scope != Report || !isOpen(path)): // which only sends records, and sees what everybody sees
			r = r.WithContext(context.WithValue(With(r.Context(), &l.person), sessionKey{}, l.session))
		}
		if isOpen(path) {
			next.ServeHTTP(w, r)
			return
		}
		if l == nil {
			a.ask(w, r, err)
			return
		}
		if err := allowed(l, ruleOf(path), r.Method); err != nil {
			a.refuse(w, r, http.StatusForbidden, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func isMistake(err error) bool {
	_, ok := errors.AsType[Mistake](err)
	return ok
}

func allowed(l *login, r rule, method string) error {
	p := &l.person
	needs := r.write
	if method == http.MethodGet || method == http.MethodHead {
		needs = r.read
	}
	switch {
	case p.Token != "" && r.person:
		return mistake("This is for people who are logged in, not for tokens.")
	case l.scope == Report && !r.report:
		return mistake("This token only sends records.")
	case !p.Role.May(needs) && p.Token != "":
		return mistake("This needs the role %s, and the token gives the role %s.", needs, p.Role)
	case !p.Role.May(needs):
		return mistake("This needs the role %s, and you have the role %s.", needs, p.Role)
	}
	return nil
}

// who finds the person of a request, nil for nobody. A Mistake says why a token does not
// count.
func (a *Access) who(r *http.Request) (*login, error) {
	ctx := r.Context()
	if header := r.Header.Get("Authorization"); header != "" {
		kind, text, _ := strings.Cut(header, " ")
		text = strings.TrimSpace(text)
		if !strings.EqualFold(kind, "Bearer") || !isToken(text) {
			return nil, mistake("This is no token of this server. Tokens begin with %s and are sent as: Authorization: Bearer TOKEN", tokenPrefix)
		}
		sum := digest(text)
		l, err := a.find(ctx, sum, a.token)
		switch {
		case err != nil:
			return nil, err
		case l == nil:
			return nil, mistake("This token was removed, or is of another server.")
		case !l.expires.IsZero() && !l.expires.After(time.Now()):
			return nil, mistake("This token expired on %s.", l.expires.Format(time.DateOnly))
		case l.person.Role == "":
			return nil, mistake("The person whose token this is has no role any more.")
		}
		a.known.touch(sum, addressIn(ctx))
		return l, nil
	}
	c, err := r.Cookie(a.cookieName(r))
	if err != nil || c.Value == "" {
		return nil, nil //nolint:nilerr // nobody
	}
	sum := digest(c.Value)
	l, err := a.find(ctx, sum, a.session)
	if err != nil || l == nil || l.person.Role == "" || !l.expires.After(time.Now()) || time.Since(l.used) > idle {
		return nil, err
	}
	a.known.touch(sum, addressIn(ctx))
	return l, nil
}

// find looks a login up. Where the database does not answer, what it said last counts.
func (a *Access) find(ctx context.Context, sum string, look func(context.Context, string) (*login, error)) (*login, error) {
	l, fresh, change := a.known.get(sum)
	if !fresh || a.db.Shared() && !l.unsaved { // another server may have ended it just now
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		now, err := look(ctx, sum)
		switch {
		case err != nil && l == nil:
			return nil, err
		case err != nil:
			if _, down := a.db.Down(); !down { // that is logged once
				a.log.Warn("The database does not answer; who was logged in goes on", "error", err)
			}
		case now == nil:
			if l != nil {
				a.known.forget(func(string, *login) bool { return false })
			}
			return nil, nil
		default:
			if l != nil && l.used.After(now.used) { // that waits to be written down
				now.used = l.used
			}
			a.known.put(sum, now, change)
			l = now
		}
	}
	return l, nil
}

func (a *Access) session(ctx context.Context, sum string) (*login, error) {
	l := &login{read: time.Now()}
	l.session = sum
	var expires, used int64
	err := a.db.Read().QueryRowContext(ctx, "SELECT p.id, p.name, p.role, p.unconfirmed, s.expires, s.used, s.address FROM sessions s JOIN people p ON p.id = s.person WHERE s.digest = $1 AND p.removed = 0", sum).
		Scan(&l.person.ID, &l.person.Name, &l.person.Role, &l.person.Unconfirmed, &expires, &used, &l.address)
	l.expires, l.used, l.written = timeOf(expires), timeOf(used), timeOf(used)
	return found(l, err)
}

func (a *Access) token(ctx context.Context, sum string) (*login, error) {
	l := &login{read: time.Now()}
	p := &l.person
	var expires, used int64
	err := a.db.Read().QueryRowContext(ctx, "SELECT p.id, p.name, p.role, p.unconfirmed, t.name, t.scope, t.expires, t.used, t.address FROM tokens t JOIN people p ON p.id = t.person WHERE t.digest = $1 AND p.removed = 0", sum).
		Scan(&p.ID, &p.Name, &p.Role, &p.Unconfirmed, &p.Token, &l.scope, &expires, &used, &l.address)
	if p.Role.May(l.scope.role()) {
		p.Role = l.scope.role()
	}
	l.expires, l.used, l.written = timeOf(expires), timeOf(used), timeOf(used)
	return found(l, err)
}

func found(l *login, err error) (*login, error) {
	if errors.Is(err, sql.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the database: %w", err)
	}
	return l, nil
}

// inBrowser tells whether a person sees the answer, and not a program.
func inBrowser(r *http.Request) bool {
	return r.Header.Get("Authorization") == "" && strings.Contains(r.Header.Get("Accept"), "text/html") && !below(partsOf(r.URL), "/api")
}

// ask sends a browser to the login, and from there back.
func (a *Access) ask(w http.ResponseWriter, r *http.Request, reason error) {
	if !inBrowser(r) {
		w.Header().Set("WWW-Authenticate", `Bearer realm="volant"`)
		if reason == nil {
			reason = mistake("Log in, or send a token: Authorization: Bearer TOKEN")
		}
		problem(w, http.StatusUnauthorized, reason)
		return
	}
	next := r.URL.RequestURI()
	if r.Method != http.MethodGet && r.Method != http.MethodHead { // back to the page with the form
		next = "/"
		if from, err := url.Parse(r.Referer()); err == nil && from.Host == r.Host {
			next = from.RequestURI()
		}
	}
	to := "/login"
	if next = Local(next); next != "/" {
		to += "?next=" + url.QueryEscape(next)
	}
	w.Header().Set("Cache-Control", "no-store")
	http.Redirect(w, r, to, http.StatusSeeOther)
}

func (a *Access) refuse(w http.ResponseWriter, r *http.Request, status int, err error) {
	if a.ErrorPage != nil && inBrowser(r) {
		a.ErrorPage(w, r, status, err)
		return
	}
	problem(w, status, err)
}

// problem answers a program, as RFC 9457 says.
func problem(w http.ResponseWriter, status int, err error) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"title": http.StatusText(status), "status": status, "detail": err.Error()}) // a client that left
}
